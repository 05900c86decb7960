import { signal } from '@preact/signals'
import type { Feature, Profile } from '@ringset/sdk/client'
import { isolated } from '../../text/event-text.ts'
import { foldedName, type People } from './people.ts'

/** Of the user of this tab. Like the texts of the language, names are needed everywhere. */
export const people = signal<People | undefined>(undefined)

/** Undefined while it is loaded; null if the user has none. */
export function profileOf(uid: string): Profile | null | undefined {
  return people.value && uid !== '' ? people.value.profileOf(uid) : null
}

/** The display name. Any user can choose any name, so show `distinguishingHandle` with it. */
export function nameOf(uid: string): string {
  const profile = profileOf(uid)
  return profile === undefined ? '…' : (profile?.name ?? uid)
}

/** `@handle`; empty if the name says the same. */
export function handleOf(uid: string): string {
  const profile = profileOf(uid)
  return profile && profile.handle !== profile.name ? `@${profile.handle}` : ''
}

/**
 * The handle, only where the name could mislead: another known user has the same name, or the
 * handle has no word of it. Chinese names are exempt from the latter, since handles are in pinyin.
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

/** A user within a sentence: "Ann Lee", or "Ann Lee (@eve)" if the name could mislead. */
export function labelOf(uid: string): string {
  const name = isolated(nameOf(uid))
  const handle = distinguishingHandle(uid)
  return handle === '' ? name : `${name} (${isolated(handle)})`
}

/** The texts by which a user is found in a list. It loads no profile. */
export function searchedNames(uid: string): string[] {
  const profile = people.value?.known(uid)
  if (!profile) return [uid]
  return [profile.name, profile.handle, `@${profile.handle}`]
}

/** What follows the `@` in a mention of a user. It loads no profile. */
export function mentionOf(uid: string): string {
  return people.value?.known(uid)?.handle ?? uid
}

/** The users by what may follow the `@` in a mention: a handle, or else a uid. */
export function mentionNames(uids: readonly string[]): Map<string, string> {
  return new Map([
    ...uids.map(uid => [uid, uid] as const),
    ...uids.map(uid => [mentionOf(uid), uid] as const)
  ])
}

/** In a longer list, a `PeopleSearch` has to find the other users. */
export const loadedMax = 1_000

/** Loads the profiles of a list that is searched. */
export function loadNames(uids: readonly string[]): void {
  for (const uid of uids.slice(0, loadedMax)) profileOf(uid)
}

/** What may follow the `@` in a mention of all members. */
export const namesOfAll = ['all', 'channel', 'here', 'everyone', '所有人', '全体成员']

/** What the page calls itself, and the changes that no person has made. */
export function teamName(): string {
  return people.value?.teamName.value || 'ringset'
}

/** Whether the cluster has a feature on. While that is unknown, as offline, the page offers it. */
export function hasFeature(name: Feature): boolean {
  return people.value?.own.value?.features?.includes(name) ?? true
}

/** Whether the user of this tab is a guest. The page then omits what the cluster would refuse. */
export function isGuest(): boolean {
  return people.value?.own.value?.isGuest === true
}
