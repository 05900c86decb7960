/** The router's stored rows and commands, for backups, recovery and the simulation. */

export { isPresent, latestFor, type Member } from './conversation/groups/state/member.ts'
export { erasedBy, voided } from './conversation/messages/state/amendments.ts'
export { PairParticipant } from './conversation/messages/state/pair-participant.ts'
export { readStateOf } from './conversation/messages/state/participant.ts'
export { decodeRecord, duePrefix, recordSeparator } from './conversation/records/state/records.ts'
export { stubOf } from './conversation/retention/state/disappearance.ts'
export { baseFields, baseRows } from './conversation/retention/state/retention.ts'
export { erasesReactions, isSenderTombstone } from './conversation/retention/state/tombstones.ts'
export { revocationLogRow } from './conversation/revocations/state/revocation-log.ts'
export type { RouterState } from './conversation/router-state.ts'
export { sameConnection } from './conversation/users/state/presence.ts'
export { beginEntry, finishEntry } from './kernel/state/entries.ts'
export { decodeEra, encodeEra, eraKey, isEraKey } from './kernel/state/eras.ts'
export type { SlotState } from './kernel/state/ownership.ts'
export type { BrokenRow } from './kernel/state/row-audit.ts'
export {
  groupPrefix,
  type SlotRowName,
  slotPrefix,
  slotRowKey,
  slotRowName
} from './kernel/state/rows/row-keys.ts'
export { isCopied } from './kernel/state/rows/row-kind.ts'
export type { RowReader } from './kernel/state/rows/row-table.ts'
export { membersIn } from './kernel/state/sessions/members.ts'
export { isContact } from './kernel/state/sessions/read-cursors.ts'
export type { SessionRow } from './kernel/state/sessions/sessions.ts'
export {
  getMessage,
  messageIn,
  messagesOf,
  msgidsOf,
  readMessage,
  timelineKey,
  timelineRow,
  timelineRows
} from './kernel/state/sessions/timelines.ts'
export { erasuresIn } from './modules/erasure/state/erasures.ts'
export { createRowAudit, RouterMachine, writeCommand } from './router-machine.ts'
