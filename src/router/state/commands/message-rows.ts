import {
  isAmendment,
  type MessageHeader,
  messageKinds
} from '@ringset/protocol/packets/message-header.ts'
import { isGroup, parseSession } from '@ringset/protocol/session.ts'
import type { Attempt } from '@ringset/raft'
import { type SlotSpace, slotOfKey } from '@ringset/routing-table/slot-of.ts'
import { shardOf } from '../../messaging/groups/state/groups.ts'
import { isLimited } from '../../messaging/retention/state/retention.ts'
import { readLogged } from '../../messaging/revocations/state/logged-text.ts'
import type { RouterState } from '../router-state.ts'
import type { RowReader } from '../rows/row-table.ts'
import { hasSenderRows } from '../sessions/recent-senders.ts'
import type { SessionRow } from '../sessions/sessions.ts'
import { readMessage, type SessionRef } from '../sessions/timelines.ts'

/** The context of a router's `ReadPlan`. */
export interface Planning {
  readonly state: RouterState
  readonly rows: RowReader
  readonly space: SlotSpace
  readonly attempt: Attempt
}

/** A message that will be applied. */
export interface PlannedMessage extends SessionRef {
  /** A bitmask in which bit i is set if member i belongs to this set. */
  readonly localMembers: number
  /** Returns the sender's uid. */
  from(): string
  /** Returns the message's sender keys for `Dedup.get`. Absent for a copy. */
  senders?(): readonly string[]
  /** Whether the message has an idempotency key instead of a sequential id. */
  readonly isKeyed?: boolean
  /**
   * The header may name an earlier message, whose rows can be uncached even in a session that is in
   * use.
   */
  readonly header?: MessageHeader | undefined
}

/**
 * Prefetches the rows needed to apply a message. If the session's row is not cached, assumes that
 * the session exists and requests all other rows too, so that one round of reads is enough.
 */
export function planMessage(planning: Planning, message: PlannedMessage): void {
  const { state, rows, attempt } = planning
  const { slot, session } = message
  const row = attempt(() => state.sessions.get(rows, slot, session))
  if (message.senders !== undefined) {
    // The state of other senders is nearly always in the session's row.
    const isLikely = message.isKeyed || isGroup(session)
    if (row === undefined ? isLikely : hasSenderRows(row.senders)) {
      for (const sender of message.senders())
        attempt(() => state.dedup.stored(rows, message, sender))
    }
    attempt(() => state.eras.get(rows, slot))
    attempt(() => state.journal.settings.ofGroup(rows).enabled && state.journal.head(rows, slot))
  }
  planRetention(planning, message)
  planTarget(planning, message, row)
  if (isGroup(session)) planGroup(planning, message)
  else planIndexes(planning, message, row)
}

/** Prefetches the rows for an amendment's target message, or for a reply's thread. */
function planTarget(
  { state, rows, attempt }: Planning,
  message: PlannedMessage,
  row: SessionRow | undefined
): void {
  const { header } = message
  const msgid = header?.thread?.root ?? header?.target
  if (header === undefined || !msgid) return
  const { amendments, groups } = state
  const earlier = attempt(() => readMessage(rows, message, header.target || msgid))
  if (isAmendment(header.kind)) {
    attempt(() => amendments.ofMessage(rows, message, header.target))
    attempt(() => amendments.ofSession(rows, message))
  }
  const isEdit = header.kind === messageKinds.edit
  if (earlier && message.senders && (isEdit || header.kind === messageKinds.recall)) {
    const kind = isEdit ? 'edit' : 'recall'
    attempt(() => readLogged(state, rows, message, { kind, message: earlier }))
  }
  if (header.thread === undefined && header.kind !== messageKinds.recall) return
  const from = message.from()
  const uids = [from, earlier?.from ?? from, ...header.mentions]
  groups.threads.plan(attempt, rows, message, { root: msgid, msgid: (row?.latest ?? 0) + 1, uids })
}

function planRetention({ state, rows, space, attempt }: Planning, message: PlannedMessage): void {
  const { retention, storedBytes, tenantBytes } = state
  const policy = attempt(() => retention.ofSlot(rows, message.slot))
  if (policy !== undefined && (policy.hasOwnPolicies || isLimited(policy))) {
    attempt(() => retention.ofSession(rows, message))
    if (policy.hasOwnPolicies) attempt(() => retention.timers.of(rows, message))
    if (policy.maxCount > 0) attempt(() => retention.base(rows, message))
  }
  attempt(() => tenantBytes.isCounting(rows) && tenantBytes.of(rows, message.slot))
  if (!attempt(() => storedBytes.isCounting(rows))) return
  const from = message.from()
  attempt(() => storedBytes.of(rows, slotOfKey(from, space), from))
}

function planGroup({ state, rows, attempt }: Planning, message: PlannedMessage): void {
  const { copies, groups } = state
  const from = message.from()
  const info = attempt(() => groups.info(rows, message))
  if (info === undefined) attempt(() => groups.shard(rows, message, shardOf(from)))
  else attempt(() => groups.member(rows, message, from))
  attempt(() => groups.activity(rows, message, from))
  attempt(() => copies.isNeeded(rows, message))
}

/**
 * Prefetches the members' indexes, in which a new session is inserted and an existing session is
 * repositioned.
 */
function planIndexes(
  { state, rows, space, attempt }: Planning,
  { session, localMembers }: PlannedMessage,
  row: SessionRow | undefined
): void {
  const { orders, presence, users } = state
  const arriving = row === undefined ? 0 : localMembers & ~row.localMembers
  if (arriving === 0 && !attempt(() => orders.isUsed(rows))) return
  const id = parseSession(session)
  if (id.type !== 'p2p') return
  for (const [i, uid] of id.members.entries()) {
    if ((localMembers & (1 << i)) === 0) continue
    const user = { slot: slotOfKey(uid, space), uid }
    if ((arriving & (1 << i)) !== 0) {
      users.planAdd(attempt, rows, user.slot, uid)
      // For a user's first conversation, the statistics need to know if the user is connected.
      const mayBeFirst = !attempt(() => users.counts(rows, user.slot, uid).sessionCount)
      if (mayBeFirst) attempt(() => presence.routes(rows, user.slot, uid))
    }
    orders.plan(attempt, rows, user, session)
  }
}
