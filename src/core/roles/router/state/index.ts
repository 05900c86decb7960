/** The interface of the stored state of a router, for backups and the checks of the simulation. */

export { canBeStoredAgain } from './commands/recovery-commands.ts'
export { readEntryHeader } from './commands.ts'
export { erasedBy, voided } from './conversations/amendments.ts'
export { decodeEra, encodeEra, eraKey, isEraKey } from './eras.ts'
export { isPresent, latestFor, type Member } from './groups/member.ts'
export type { SlotState } from './ownership.ts'
export { PairParticipant } from './participants/pair-participant.ts'
export { readStateOf } from './participants/participant.ts'
export { decodeRecord, duePrefix, recordSeparator } from './records/records.ts'
export { stubOf } from './retention/disappearance.ts'
export { baseFields, baseRows } from './retention/retention.ts'
export { erasesReactions, isSenderTombstone } from './retention/tombstones.ts'
export { RouterMachine } from './router-machine.ts'
export { RouterState } from './router-state.ts'
export { groupPrefix, slotPrefix, slotRowKey, slotRowName, sortable } from './rows/row-keys.ts'
export type { RowReader } from './rows/row-table.ts'
export { isContact } from './sessions/read-cursors.ts'
export type { SessionRow } from './sessions/sessions.ts'
export {
  getMessage,
  kindInHeader,
  messageIn,
  messagesOf,
  msgidsOf,
  readMessage,
  timelineRows
} from './sessions/timelines.ts'
export { sameConnection } from './users/presence.ts'
