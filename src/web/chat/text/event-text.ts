import type { GroupEvent, RetentionItem } from '@ringset/sdk/client'
import { locale, t } from '../language/language.ts'
import { groupChoiceTexts } from './group-choices.ts'

const maxNames = 4

/** Formats a list of names, such as "ann, bob and 7 others". */
export function namesText(names: readonly string[], count = names.length): string {
  const shown = names.slice(0, count > maxNames ? maxNames - 1 : maxNames)
  return t.common.names(shown, count - shown.length)
}

/** Wraps a name so that its text direction does not affect the surrounding sentence. */
export function isolated(name: string): string {
  return /[^\0-\u058f\u2026\u2e80-\ud7ff]/.test(name) ? `\u2068${name}\u2069` : name
}

/** Returns the label used for a user within a sentence. */
type LabelOf = (uid: string) => string

/**
 * Describes a group change to the user `uid`. A `join` may have several users.
 * @param backEnd the actor to show for a change that no user made.
 */
export function eventText(
  given: GroupEvent,
  uid: string,
  labelOf: LabelOf,
  backEnd: string
): string {
  if (given.action === 'join' && given.uids.length > 1) {
    return t.groupEvents.joinedTogether(usersText(given.uids, uid, labelOf, t.common.you))
  }
  // Use neutral wording: a demotion also produces this event, so the user may not have chosen to
  // leave.
  if (given.action === 'leave' && given.from === uid && given.owner !== '')
    return t.groupEvents.ownEnd
  // An import keeps a group archived until its history is complete.
  if (
    given.action === 'update' &&
    given.from === '' &&
    given.settings.status === 'active' &&
    changesOf(given).length === 1
  )
    return t.groupEvents.ready
  // If a back end created the group, attribute the creation to the owner.
  const event = given.action === 'create' ? { ...given, from: given.from || given.owner } : given
  const actor = event.from === uid ? t.common.you : labelOf(event.from) || isolated(backEnd)
  return t.groupEvents.sentence(actor, predicateOf(event, uid, labelOf))
}

/** Formats a list of users, with `uid` first and labelled `you`. */
function usersText(uids: readonly string[], uid: string, labelOf: LabelOf, you: string): string {
  const names = uids
    .filter(other => other !== uid)
    .slice(0, maxNames)
    .map(labelOf)
  return namesText(uids.includes(uid) ? [you, ...names] : names, uids.length)
}

function predicateOf(event: GroupEvent, uid: string, labelOf: LabelOf): string {
  const texts = t.groupEvents
  const others = event.uids.filter(uid => uid !== event.from)
  const users = usersText(others, uid, labelOf, texts.you)
  switch (event.action) {
    case 'create':
      return texts.created(users)
    case 'update':
      return texts.changed(changesOf(event))
    case 'add':
      return texts.added(users)
    case 'join':
      return texts.joined
    case 'leave':
      return event.owner === '' ? texts.leftLast : texts.left
    case 'remove':
      return texts.removed(users)
    case 'role':
      return texts.roles[event.role](users)
    case 'mute':
      return event.untilMs === 0 ? texts.unmuted(users) : texts.muted(users)
    case 'dissolve':
      return texts.dissolved
    case 'request':
      return texts.requested
    case 'decline':
      return users ? texts.declined(users) : texts.withdrew
  }
}

function changesOf({ settings }: GroupEvent): string[] {
  const { title, description } = settings
  const texts = t.groupEvents
  return [
    title !== undefined && texts.title(title),
    description !== undefined && texts.description,
    ...groupChoiceTexts().map(([name, { events }]) => events[settings[name] ?? ''])
  ].filter(text => typeof text === 'string')
}

const unitsMs = { day: 86_400_000, hour: 3_600_000, minute: 60_000, second: 1_000 }

/** Formats a duration in the largest unit that divides it: "90 days". */
export function lifetimeText(ms: number): string {
  const [unit, unitMs] = Object.entries(unitsMs).find(([, one]) => ms % one === 0) ?? [
    'second',
    1_000
  ]
  return (ms / unitMs).toLocaleString(locale.value, { style: 'unit', unit, unitDisplay: 'long' })
}

export function retentionText(
  { from, policy }: RetentionItem,
  uid: string,
  labelOf: LabelOf
): string {
  const who = from === uid ? t.common.you : labelOf(from) || t.retention.server
  const limits = limitTexts(policy)
  return limits.length === 0 ? t.retention.turnedOff(who) : t.retention.set(who, limits)
}

/** Describes a policy's limits. The list is empty if messages never expire. */
export function limitTexts({ maxAgeMs, maxCount }: RetentionItem['policy']): string[] {
  return [
    maxAgeMs > 0 && lifetimeText(maxAgeMs),
    maxCount > 0 && t.retention.newerOnes(maxCount)
  ].filter(text => text !== false)
}
