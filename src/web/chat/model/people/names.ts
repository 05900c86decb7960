import { signal } from '@preact/signals'
import { namesOfAll } from '@ringset/base/input'
import type { Feature, Profile } from '@ringset/sdk/client'
import { isolated } from '../../text/event-text.ts'
import { foldedName, type People } from './people.ts'

/**
 * The profile cache for this tab's user. It is global because, like UI strings, names are needed
 * everywhere.
 */
export const people = signal<People | undefined>(undefined)

/** Returns a user's profile: undefined while loading, or null if the user has none. */
export function profileOf(uid: string): Profile | null | undefined {
  return people.value && uid !== '' ? people.value.profileOf(uid) : null
}

/** The display name. Any user can choose any name, so show `distinguishingHandle` with it. */
export function nameOf(uid: string): string {
  const profile = profileOf(uid)
  return profile === undefined ? '…' : (profile?.name ?? uid)
}

/** Returns `@handle`, or an empty string if the handle equals the name. */
export function handleOf(uid: string): string {
  const profile = profileOf(uid)
  return profile && profile.handle !== profile.name ? `@${profile.handle}` : ''
}

/**
 * Returns the handle only if the name could mislead: another known user has the same name, or the
 * handle shares no word with it. Chinese names are exempt from the latter, since handles are in
 * pinyin.
 */
export function distinguishingHandle(uid: string): string {
  const handle = handleOf(uid)
  const name = foldedName(nameOf(uid))
  if (people.value?.sharedNames.value.has(name)) return handle
  const isImplied = name
    .split(' ')
    .some(word => word.length > 1 && foldedName(handle).includes(word))
  return isImplied || /^\p{sc=Han}+$/u.test(name) ? '' : handle
}

/** Names a user in a sentence: "Ann Lee", or "Ann Lee (@eve)" if the name could mislead. */
export function labelOf(uid: string): string {
  const name = isolated(nameOf(uid))
  const handle = distinguishingHandle(uid)
  return handle === '' ? name : `${name} (${isolated(handle)})`
}

/** The strings that a list search matches against a user. Does not load the profile. */
export function searchedNames(uid: string): string[] {
  const profile = people.value?.known(uid)
  if (!profile) return [uid]
  return [profile.name, profile.handle, `@${profile.handle}`]
}

/** Returns the name to put after `@` to mention a user. Does not load the profile. */
export function mentionOf(uid: string): string {
  return people.value?.known(uid)?.handle ?? uid
}

/** Maps mention names (the handle, or else the uid) to users. */
export function mentionNames(uids: readonly string[]): Map<string, string> {
  const names = [
    ...uids.map(uid => [uid, uid] as const),
    ...uids.map(uid => [mentionOf(uid), uid] as const)
  ]
  // Older handles, and uids, can be such a name.
  return new Map(names.filter(([name]) => !namesOfAll.includes(name.toLowerCase())))
}

/** The maximum profiles loaded for a list. Users beyond this are found with a `PeopleSearch`. */
export const loadedMax = 1_000

/** Loads the profiles of a list that is searched. */
export function loadNames(uids: readonly string[]): void {
  for (const uid of uids.slice(0, loadedMax)) profileOf(uid)
}

/** The name used for the page itself, and as the actor of system changes. */
export function teamName(): string {
  return people.value?.teamName.value || 'ringset'
}

/**
 * Whether a cluster feature is enabled. If that is unknown, such as when offline, the page offers
 * it.
 */
export function hasFeature(name: Feature): boolean {
  return people.value?.own.value?.features?.includes(name) ?? true
}

/** Whether the user of this tab is a guest. The page then omits what the cluster would refuse. */
export function isGuest(): boolean {
  return people.value?.own.value?.isGuest === true
}
