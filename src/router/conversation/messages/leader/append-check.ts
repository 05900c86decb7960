import type { ErrorCode } from '@ringset/base'
import { ByteWriter } from '@ringset/base/encoding'
import { firstKeyId, isBreak, isGroup } from '@ringset/protocol'
import { isRecalled } from '@ringset/protocol/content'
import { isAmendment, type Message, messageKinds, type PayloadOf } from '@ringset/protocol/packets'
import { featureLevels, hasLevel } from '@ringset/routing-table'
import { isTooSoon } from '#conversation/groups/state/group-rules.ts'
import type { Host } from '#conversation/host.ts'
import { contentRefusal } from '#conversation/threads/state/thread-rules.ts'
import type { SessionRoute } from '#kernel/leader/session-routes.ts'
import type { ArchivedTarget } from '#kernel/state/commands/append-layout.ts'
import { keyHolder, retryIdsMax } from '#kernel/state/sessions/kept-keys.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'
import { reviewAmendment } from '../state/amendment-rules.ts'
import { rulesOf } from '../state/session-rules.ts'

type Sent = PayloadOf<'APPEND_CHECK'>
type Answer = PayloadOf<'APPEND_CHECK_OK'> | ErrorCode

const noBlocks = [false, false] as const

/**
 * Whether `uid` has blocked the other member, and whether that member has blocked `uid`. The home
 * slot belongs to one of the two members, and stores the blocks of both. A block is acknowledged
 * after it is applied, so the leader's state is current enough for this check.
 */
export function blocksAtHome(
  { machine, rows }: Host,
  { slot, members, memberSlots }: SessionRoute,
  { session, uid }: Pick<Sent, 'session' | 'uid'>
): readonly [boolean, boolean] {
  const position = memberSlots.indexOf(slot)
  if (position < 0) return noBlocks
  const user = { slot, uid: members[position]! }
  const peer = members[1 - position]!
  const own = machine.settings.blocks(rows, user, peer)
  const other = machine.settings.isBlocked(rows, user, session, peer)
  if (!own && !other) return noBlocks
  return user.uid === uid ? [own, other] : [other, own]
}

export function hasDeactivated({ machine, rows }: Host, uids: readonly string[]): boolean {
  return uids.some(uid => machine.records.deactivated.includes(rows, uid))
}

/** The `keysMax` of a command whose id is a retry id; undefined if the cluster keeps none yet. */
function retryIdLimit({ env }: Host): number | undefined {
  return hasLevel(env.table().table, featureLevels.retryIds) ? retryIdsMax : undefined
}

/** The most ids that the sender may have in `KeptKeys`; undefined if this one is not kept. */
export function keysMaxOf(host: Host, { hasKey, clientMsgId }: Sent): number | undefined {
  if (hasKey === undefined || clientMsgId < firstKeyId) return undefined
  return hasKey ? host.limits.idempotencyKeys : retryIdLimit(host)
}

/** The changes that end somebody's access, which the quota of keys must not block. */
const revoking: readonly PayloadOf<'GROUP_CHANGE'>['change']['action'][] = [
  'remove',
  'leave',
  'mute',
  'dissolve',
  'delete'
]

/** Like `keysMaxOf`, for the change of a group. */
export function changeKeysMax(host: Host, { digest, change }: PayloadOf<'GROUP_CHANGE'>): number {
  const ofRetryId = digest === 0 ? retryIdLimit(host) : undefined
  return (
    ofRetryId ?? (revoking.includes(change.action) ? retryIdsMax - 1 : host.limits.idempotencyKeys)
  )
}

/** Dry-runs the `append` command for a user's message, skipping the ordering check. */
export function checkAppend(
  host: Host,
  route: SessionRoute,
  sent: Sent,
  editWindowMs: number,
  archived?: ArchivedTarget
): Answer {
  const { machine, rows, env } = host
  const { session, uid, clientMsgId, header } = sent
  const row = machine.sessions.get(rows, route.slot, session)
  const keysMax = keysMaxOf(host, sent)
  const earlier =
    machine.dedup.find(machine.dedup.get(rows, row, senderOf(sent)), clientMsgId) ??
    (keysMax ? machine.keptKeys.find(rows, row, keyHolder(uid, keysMax), clientMsgId) : undefined)
  if (earlier === 'expired') return 'DUPLICATE_EXPIRED'
  if (earlier !== undefined) return retry(earlier, readMessage(rows, row, earlier), sent)

  const kind = header?.kind ?? messageKinds.content
  const atMs = env.wallMs()
  const at = { groups: machine.groups, rows, group: row }
  const refusal = rulesOf(session).postRefusal(at, uid, kind, atMs)
  if (refusal !== undefined) return refusal
  if (isGroup(session) && isTooSoon(at, uid, kind, atMs)) return 'SLOW_MODE'
  if (blocksAtHome(host, route, sent)[0]) return 'USER_BLOCKED'
  if (kind !== messageKinds.recall && hasDeactivated(host, route.members)) return 'USER_DEACTIVATED'
  const message = { ...sent, msgid: 0, from: uid, atMs }
  if (header === undefined) return {}
  if (!isAmendment(kind)) return contentRefusal(at, message, false, archived?.target) ?? {}
  const verdict = reviewAmendment(
    machine,
    rows,
    row,
    message,
    { isBackEnd: false, editWindowMs },
    archived
  )
  return typeof verdict === 'string' ? verdict : {}
}

/** Returns the key under which the sender's message ids are stored; see `Dedup.get`. */
export function senderOf({
  uid,
  deviceId,
  clientMsgId
}: Pick<Sent, 'uid' | 'deviceId' | 'clientMsgId'>): string {
  const writer = new ByteWriter(256)
  writer.string(uid)
  writer.string(clientMsgId < firstKeyId ? deviceId : '')
  return writer.finish().toString('latin1')
}

function retry(msgid: number, first: Message | undefined, sent: Sent): Answer {
  if (first === undefined || isBreak(first)) return { stored: { msgid, atMs: 0 } }
  const { atMs, type, body, header } = first
  if (isRecalled(first) || header?.kind === messageKinds.hidden) return { stored: { msgid, atMs } }
  if (header?.rewritten === true) return { stored: { msgid, atMs, rewritten: { type, body } } }
  const isSame =
    type === sent.type &&
    body.equals(sent.body) &&
    (header?.kind ?? 0) === (sent.header?.kind ?? 0) &&
    (header?.target ?? 0) === (sent.header?.target ?? 0)
  return isSame ? { stored: { msgid, atMs } } : 'MESSAGE_ID_REUSED'
}
