import { isGroup, parseSession } from '@ringset/protocol'
import { isAmendment, messageKinds } from '@ringset/protocol/packets'
import { slotOfKey } from '@ringset/routing-table'
import { shardOf } from '#conversation/groups/state/groups.ts'
import { isLimited } from '#conversation/retention/state/retention.ts'
import { inheritedPolicyOf } from '#conversation/retention/state/schedule.ts'
import { SessionHome } from '#conversation/retention/state/tenant-bytes.ts'
import { readLogged } from '#conversation/revocations/state/logged-text.ts'
import type { RouterState } from '#conversation/router-state.ts'
import type { PlannedMessage, Planning } from '#kernel/state/commands/command.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'

/** Prefetches the rows that `appendRules` and `messageEffects` read for a message. */
export function planEffects(
  planning: Planning<RouterState>,
  message: PlannedMessage,
  row: SessionRow | undefined
): void {
  if (message.senders !== undefined) planning.state.hooks.planMessage?.(planning, message.slot)
  planRetention(planning, message)
  planTarget(planning, message, row)
  if (isGroup(message.session)) planGroup(planning, message)
  else planIndexes(planning, message, row)
}

/** Prefetches the rows for an amendment's target message, or for a reply's thread. */
function planTarget(
  { state, rows, attempt }: Planning<RouterState>,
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

function planRetention(
  { state, rows, space, attempt }: Planning<RouterState>,
  message: PlannedMessage
): void {
  const { retention, storedBytes, tenantBytes } = state
  const policy = attempt(() => retention.ofSlot(rows, message.slot))
  const inherited = attempt(() => inheritedPolicyOf(state, rows, message))
  if (policy && inherited && (policy.hasOwnPolicies || isLimited(inherited))) {
    attempt(() => retention.ofSession(rows, message))
    if (policy.hasOwnPolicies) attempt(() => retention.timers.of(rows, message))
    if (inherited.maxCount > 0) attempt(() => retention.base(rows, message))
  }
  attempt(() => tenantBytes.isCounting(rows) && tenantBytes.plan(rows, new SessionHome(message)))
  if (!attempt(() => storedBytes.isCounting(rows))) return
  const from = message.from()
  attempt(() => storedBytes.of(rows, slotOfKey(from, space), from))
}

function planGroup({ state, rows, attempt }: Planning<RouterState>, message: PlannedMessage): void {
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
  { state, rows, space, attempt }: Planning<RouterState>,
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
