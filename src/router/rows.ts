/** The router's stored rows and commands, for backups, recovery and the simulation. */

export { erasedBy, voided } from './messaging/conversations/state/amendments.ts'
export { erasuresIn } from './messaging/erasure/state/erasures.ts'
export { isPresent, latestFor, type Member } from './messaging/groups/state/member.ts'
export { decodeRecord, duePrefix, recordSeparator } from './messaging/records/state/records.ts'
export { stubOf } from './messaging/retention/state/disappearance.ts'
export { baseFields, baseRows } from './messaging/retention/state/retention.ts'
export { erasesReactions, isSenderTombstone } from './messaging/retention/state/tombstones.ts'
export { revocationLogRow } from './messaging/revocations/state/revocation-log.ts'
export { beginEntry, finishEntry, writeCommand } from './state/commands.ts'
export { decodeEra, encodeEra, eraKey, isEraKey } from './state/eras.ts'
export type { SlotState } from './state/ownership.ts'
export { PairParticipant } from './state/participants/pair-participant.ts'
export { readStateOf } from './state/participants/participant.ts'
export { RouterMachine } from './state/router-machine.ts'
export { RouterState } from './state/router-state.ts'
export {
  groupPrefix,
  type SlotRowName,
  slotPrefix,
  slotRowKey,
  slotRowName
} from './state/rows/row-keys.ts'
export { isCopied } from './state/rows/row-kind.ts'
export type { RowReader } from './state/rows/row-table.ts'
export { membersIn } from './state/sessions/members.ts'
export { isContact } from './state/sessions/read-cursors.ts'
export type { SessionRow } from './state/sessions/sessions.ts'
export {
  getMessage,
  messageIn,
  messagesOf,
  msgidsOf,
  readMessage,
  timelineKey,
  timelineRow,
  timelineRows
} from './state/sessions/timelines.ts'
export { sameConnection } from './state/users/presence.ts'
