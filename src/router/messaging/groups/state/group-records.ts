import { encodeValue, keyIn, recordFields } from '@ringset/protocol/records/declaration.ts'
import { teamRecords } from '@ringset/protocol/records/team-records.ts'
import { parseSession } from '@ringset/protocol/session.ts'
import type { AppliedEntry } from '#state/commands/command.ts'
import type { RouterState } from '#state/router-state.ts'
import type { GroupRef } from './groups.ts'

/* The records that a group's home set writes when the group changes. */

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
 * @returns false if a group with another spelling has reserved it.
 */
export function reserveName(
  { records }: RouterState,
  entry: AppliedEntry,
  group: GroupRef
): boolean {
  const at = ownerOf(group)
  const found = records.get(entry.rows, at, groupNameKey)
  if (found) return recordFields(teamRecords.groupName, found.value)?.name === at.owner
  records.put(entry, at, groupNameKey, permanentContent({ name: at.owner }))
  return true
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
