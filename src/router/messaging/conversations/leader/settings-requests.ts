import type { ByteWriter } from '@ringset/base/bytes.ts'
import { RingsetError } from '@ringset/base/errors.ts'
import { transferEndpoint } from '@ringset/protocol/endpoint.ts'
import type { KindName, PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import { type Packet, packet } from '@ringset/protocol/packets/packet.ts'
import { checkUid, p2pSession, parseSession, peerOf } from '@ringset/protocol/session.ts'
import type { RouterParts } from '#leader/admission.ts'
import { writeCommand } from '#state/commands.ts'
import { privacyOf, readStateFor, sessionRowOf, userOf } from './user-views.ts'

/* The steps of the requests that change settings. `Requests` admits and proposes them. */

export type SettingsRequest = Packet<'SETTINGS'> | Packet<'PRIVACY'> | Packet<'RESTRICT'>

export function isSettingsRequest(request: Packet): request is SettingsRequest {
  return request.kind === 'SETTINGS' || request.kind === 'PRIVACY' || request.kind === 'RESTRICT'
}

/** Validates a request and returns its routing key. Throws if the request is invalid. */
export function checkedKey({ kind, payload }: SettingsRequest): string {
  const { uid } = payload
  checkUid(uid)
  if (kind === 'PRIVACY') return uid
  const parts = parseSession(payload.session)
  const peer = peerOf(parts, uid)
  if (parts.type === 'p2p' && peer === undefined) throw new RingsetError('FORBIDDEN')
  const isBlock = kind === 'SETTINGS' ? payload.patch.blocked : payload.blocked
  if (isBlock === true && (peer === undefined || peer === uid)) {
    throw new RingsetError('BAD_PACKET', 'users cannot block themselves')
  }
  return kind === 'SETTINGS' ? uid : (peer ?? parts.routingKey)
}

/** Writes the command of an admitted request. Throws NOT_MEMBER. */
export function commandOf(
  parts: RouterParts,
  { kind, payload, slot, slotEpoch }: SettingsRequest
): (writer: ByteWriter) => void {
  const owned = { slot, slotEpoch }
  if (kind === 'PRIVACY') {
    const { uid, notify } = payload
    const command = { ...owned, ...payload }
    if (notify === undefined) return writer => writeCommand(writer, 'privacy', command)
    const homeSlot = sessionRowOf(parts, p2pSession(uid, uid)).slot
    return writer => writeCommand(writer, 'privacyWithLevel', { ...command, homeSlot, notify })
  }
  if (kind === 'RESTRICT')
    return writer => writeCommand(writer, 'restrict', { ...owned, ...payload })
  const { uid, session, patch } = payload
  const state = readStateFor(parts, uid, session)
  if (state === undefined) throw new RingsetError('NOT_MEMBER')
  const clearedTo = patch.clearedTo && Math.min(patch.clearedTo, state.latest)
  const homeSlot = sessionRowOf(parts, session).slot
  const { notify } = patch
  const muted = notify === undefined ? patch.muted : notify !== 'all'
  const command = { ...owned, ...payload, homeSlot, patch: { ...patch, muted, clearedTo } }
  const hasTask = patch.blocked !== undefined || patch.clearedTo !== undefined
  if (notify === 'all' || notify === 'nothing')
    return writer => writeCommand(writer, 'settingsWithLevel', { ...command, notify, hasTask })
  const name = hasTask ? 'settingsWithTask' : 'settings'
  return writer => writeCommand(writer, name, command)
}

/** Builds the response after the command is applied, or undefined if the slot has moved away. */
export function answerOf(
  parts: RouterParts,
  { kind, payload }: SettingsRequest
): PayloadOf<KindName> | undefined {
  if (kind === 'PRIVACY') return privacyOf(parts, payload.uid)
  if (kind === 'SETTINGS') return readStateFor(parts, payload.uid, payload.session)
  if (payload.blocked) hidePresence(parts, payload)
  return {}
}

/** Shows the user as offline to a blocked user, who may already be watching their presence. */
function hidePresence(parts: RouterParts, { uid, session }: PayloadOf<'RESTRICT'>): void {
  const { env, machine, rows } = parts
  const peer = userOf(parts, peerOf(parseSession(session), uid)!)
  // The user may have been unblocked since the request was sent.
  if (!machine.settings.isBlocked(rows, peer, session, uid)) return
  for (const route of machine.presence.routes(rows, peer.slot, peer.uid)) {
    const { transferId, transferBootId, connId } = route
    const unwatch = packet('UNWATCH', { transferBootId, connIds: [connId], uid })
    env.send(transferEndpoint(transferId), unwatch)
  }
}
