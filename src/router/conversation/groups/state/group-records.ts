import type { ErrorCode } from '@ringset/base'
import { parseSession } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import { encodeValue, keyIn, recordFields, teamRecords } from '@ringset/protocol/records'
import type { RouterState } from '#conversation/router-state.ts'
import type { AppliedEntry } from '#kernel/state/commands/command.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import { getMessage } from '#kernel/state/sessions/timelines.ts'
import type { GroupRef } from './groups.ts'

/* The records that a group's home set writes when the group changes. */

export const creators = ['user', 'backend'] as const
export type Creator = (typeof creators)[number]

export const groupNameKey = keyIn(teamRecords.groupName)
/**
 * The number of description characters that the directory stores. JSON may need six bytes for a
 * character, and a record is limited to 4 KiB.
 */
const descriptionLength = 512

export const permanentContent = (value: object) => ({
  value: encodeValue(value),
  dueAtMs: 0,
  isTask: false
})

const ownerOf = ({ slot, session }: GroupRef) => ({ slot, owner: parseSession(session).routingKey })

/**
 * Reserves the name of a new group.
 * @param creator undefined for a command that does not tell.
 * @returns false if a group with another spelling has reserved it.
 */
export function reserveName(
  { records }: RouterState,
  entry: AppliedEntry,
  group: GroupRef,
  creator: Creator | undefined
): boolean {
  const at = ownerOf(group)
  const found = records.get(entry.rows, at, groupNameKey)
  if (found && recordFields(teamRecords.groupName, found.value)?.name !== at.owner) return false
  if (found && creator === undefined) return true
  const reservation = { name: at.owner, ...(creator && { creator }) }
  records.put(entry, at, groupNameKey, permanentContent(reservation))
  return true
}

/** A back end takes GROUP_EXISTS for its own earlier success, so it must get another code. */
export const nameTakenRefusal = (caller: Creator | undefined): ErrorCode =>
  caller === 'backend' ? 'GROUP_NAME_TAKEN' : 'GROUP_EXISTS'

/**
 * Whether a user created this group. If that is not recorded, the group's first event tells, as
 * long as the routers keep it.
 * @param actor the user in whose name the asking back end acts, or empty.
 */
export function isCreatedByUser(
  { records }: RouterState,
  { rows }: { readonly rows: RowReader },
  group: GroupRef,
  actor: string
): boolean {
  const found = records.get(rows, ownerOf(group), groupNameKey)
  const creator = found && recordFields(teamRecords.groupName, found.value)?.creator
  if (creator !== undefined) return creator === 'user'
  const first = getMessage(rows, group.slot, group.session, 1)
  return first !== undefined && !['', actor].includes(decodeMessage(first).from)
}

/** Syncs the group's entry in the open group directory. */
export function updateListing(
  { groups, records }: RouterState,
  entry: AppliedEntry,
  group: GroupRef
): void {
  const at = ownerOf(group)
  const key = keyIn(teamRecords.openGroup, at.owner)
  const { settings, dissolved } = groups.info(entry.rows, group)
  if (settings.joining === 'open' && settings.status === 'active' && !dissolved) {
    const description = settings.description.slice(0, descriptionLength)
    records.put(entry, at, key, permanentContent({ title: settings.title, description }))
  } else if (records.get(entry.rows, at, key)) records.put(entry, at, key, undefined)
}

const labelsKey = keyIn(teamRecords.groupLabels)

/** Undefined if the group has never had labels. */
export function labelsOf({ records }: RouterState, rows: RowReader, group: GroupRef) {
  const found = records.get(rows, ownerOf(group), labelsKey)
  if (found === undefined) return undefined
  const { labels = [], labelChanges = 0 } = recordFields(teamRecords.groupLabels, found.value) ?? {}
  return { labels, labelChanges }
}

/** Replaces a group's labels and their index entries. Returns whether they have changed. */
export function setLabels(
  state: RouterState,
  entry: AppliedEntry,
  group: GroupRef,
  wanted: readonly string[]
): boolean {
  const at = ownerOf(group)
  const { labels: before = [], labelChanges = 0 } = labelsOf(state, entry.rows, group) ?? {}
  const labels = [...new Set(wanted)].sort()
  const changed = new Set(before).symmetricDifference(new Set(labels))
  for (const label of changed) {
    const key = keyIn(teamRecords.labelledGroup, `${label} ${at.owner}`)
    state.records.put(entry, at, key, labels.includes(label) ? permanentContent({}) : undefined)
  }
  if (changed.size === 0) return false
  state.records.put(
    entry,
    at,
    labelsKey,
    permanentContent({ labels, labelChanges: labelChanges + 1 })
  )
  return true
}
