import { randomUUID } from 'node:crypto'
import { isFinalRefusal, RingsetError } from '../../../base/errors.ts'
import { messageTypes } from '../../../protocol/content/message-check.ts'
import type { GroupRole } from '../../../protocol/packets/group-layouts.ts'
import type { MessageHeader } from '../../../protocol/packets/message-header.ts'
import { groupSession, isGroup, namesOfSession, parseSession } from '../../../protocol/session.ts'
import type { BotPorts } from './bots.ts'

// Routers exempt back ends from several rules. These checks apply them to bots (ADR 197).

/** Rejects with the refusal that a user would get for such a message, such as NOT_AUTHOR. */
export async function checkAsUser(
  { request }: BotPorts,
  uid: string,
  session: string,
  header?: MessageHeader
): Promise<void> {
  const parts = parseSession(session)
  if (parts.type === 'p2p' && !parts.members.includes(uid)) throw new RingsetError('FORBIDDEN')
  const message = { type: messageTypes.text, header, body: Buffer.alloc(0) }
  await request(parts.routingKey, 'APPEND_CHECK', {
    session,
    uid,
    deviceId: randomUUID(),
    clientMsgId: 1,
    ...message
  })
}

/** Applies the quotas of users for storage and for new conversations. */
export async function checkQuotas(ports: BotPorts, uid: string, session: string): Promise<void> {
  const { backend, request } = ports
  const { usedBytes, quotaBytes } = await backend.storage(uid)
  if (quotaBytes > 0 && usedBytes >= quotaBytes) throw new RingsetError('STORAGE_QUOTA_EXCEEDED')
  if (isGroup(session)) return
  if (!namesOfSession(session).includes(uid)) throw new RingsetError('FORBIDDEN')
  if ((await backend.latest([session]))[0]!.msgid > 0) return
  // A conversation with an unknown uid would keep that name from being invited.
  const peer = namesOfSession(session).find(name => name !== uid) ?? uid
  const { unknown } = await request(peer, 'MAY_ADD', { by: uid, uids: [peer] })
  if (unknown?.length) throw new RingsetError('USER_UNKNOWN')
  await request(uid, 'QUOTA', { uid, session })
}

/** The role of a present member. Undefined for others, and for a group that does not exist. */
export async function roleIn(
  { request }: BotPorts,
  group: string,
  uid: string
): Promise<GroupRole | undefined> {
  try {
    const { state, role } = await request(group, 'GROUP_INFO', {
      uid,
      session: groupSession(group),
      invite: ''
    })
    return state === 'member' ? role : undefined
  } catch (error) {
    if (isFinalRefusal(error)) return undefined
    throw error
  }
}
