import { RingsetError } from '@ringset/base/errors.ts'
import { transferEndpoint } from '@ringset/protocol/endpoint.ts'
import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import { type Packet, packet } from '@ringset/protocol/packets/packet.ts'
import { checkUid, p2pSession, parseSession, peerOf } from '@ringset/protocol/session.ts'
import type { RouterParts } from '#leader/admission.ts'
import type { Command } from '#leader/requests/handler.ts'
import { writeCommand } from '#state/commands.ts'
import { readStateFor, sessionRowOf, userOf } from './user-views.ts'

/** Validates a request and returns its routing key. Throws if the request is invalid. */
export function checkedKey({ kind, payload }: Packet<'SETTINGS' | 'RESTRICT'>): string {
  const { uid } = payload
  checkUid(uid)
  const parts = parseSession(payload.session)
  const peer = peerOf(parts, uid)
  if (parts.type === 'p2p' && peer === undefined) throw new RingsetError('FORBIDDEN')
  const isBlock = kind === 'SETTINGS' ? payload.patch.blocked : payload.blocked
  if (isBlock === true && (peer === undefined || peer === uid)) {
    throw new RingsetError('BAD_PACKET', 'users cannot block themselves')
  }
  return kind === 'SETTINGS' ? uid : (peer ?? parts.routingKey)
}

export function privacyCommand(
  parts: RouterParts,
  { payload, slot, slotEpoch }: Packet<'PRIVACY'>
): Command {
  const { uid, notify } = payload
  const command = { slot, slotEpoch, ...payload }
  if (notify === undefined) return writer => writeCommand(writer, 'privacy', command)
  const homeSlot = sessionRowOf(parts, p2pSession(uid, uid)).slot
  return writer => writeCommand(writer, 'privacyWithLevel', { ...command, homeSlot, notify })
}

export function restrictCommand({ payload, slot, slotEpoch }: Packet<'RESTRICT'>): Command {
  return writer => writeCommand(writer, 'restrict', { slot, slotEpoch, ...payload })
}

/** Throws NOT_MEMBER. */
export function settingsCommand(
  parts: RouterParts,
  { payload, slot, slotEpoch }: Packet<'SETTINGS'>
): Command {
  const { uid, session, patch } = payload
  const state = readStateFor(parts, uid, session)
  if (state === undefined) throw new RingsetError('NOT_MEMBER')
  const clearedTo = patch.clearedTo && Math.min(patch.clearedTo, state.latest)
  const homeSlot = sessionRowOf(parts, session).slot
  const { notify } = patch
  const muted = notify === undefined ? patch.muted : notify !== 'all'
  const command = { slot, slotEpoch, ...payload, homeSlot, patch: { ...patch, muted, clearedTo } }
  const hasTask = patch.blocked !== undefined || patch.clearedTo !== undefined
  if (notify === 'all' || notify === 'nothing')
    return writer => writeCommand(writer, 'settingsWithLevel', { ...command, notify, hasTask })
  const name = hasTask ? 'settingsWithTask' : 'settings'
  return writer => writeCommand(writer, name, command)
}

/** Reports a block, or its end, to the gateways of the peer, who may be watching the user. */
export function announceBlock(
  parts: RouterParts,
  { uid, session, blocked }: PayloadOf<'RESTRICT'>
): void {
  const { env, machine, rows } = parts
  const peer = userOf(parts, peerOf(parseSession(session), uid)!)
  // A later request may have overtaken this one.
  if (machine.settings.isBlocked(rows, peer, session, uid) !== blocked) return
  for (const route of machine.presence.routes(rows, peer.slot, peer.uid)) {
    const { transferId, transferBootId, connId } = route
    const unwatch = packet('UNWATCH', {
      transferBootId,
      connIds: [connId],
      uid,
      ...(!blocked && { isLifted: true })
    })
    env.send(transferEndpoint(transferId), unwatch)
  }
}
