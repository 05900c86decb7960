import { RingsetError } from '@ringset/base'
import { checkUid, p2pSession, parseSession, peerOf, transferEndpoint } from '@ringset/protocol'
import { type Packet, type PayloadOf, packet } from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import { readStateFor, sessionRowOf, userOf } from '#conversation/messages/leader/user-views.ts'
import type { WriteCommand } from '#kernel/leader/requests/handler.ts'
import { settingsCommands } from '../state/settings-commands.ts'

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
  host: Host,
  { payload, slot, slotEpoch }: Packet<'PRIVACY'>
): WriteCommand {
  const { uid, notify } = payload
  const command = { slot, slotEpoch, ...payload }
  if (notify === undefined) return writer => settingsCommands.privacy.write(writer, command)
  const homeSlot = sessionRowOf(host, p2pSession(uid, uid)).slot
  return writer => settingsCommands.privacyWithLevel.write(writer, { ...command, homeSlot, notify })
}

export function restrictCommand({ payload, slot, slotEpoch }: Packet<'RESTRICT'>): WriteCommand {
  return writer => settingsCommands.restrict.write(writer, { slot, slotEpoch, ...payload })
}

/** Throws NOT_MEMBER. */
export function settingsCommand(
  host: Host,
  { payload, slot, slotEpoch }: Packet<'SETTINGS'>
): WriteCommand {
  const { uid, session, patch } = payload
  const state = readStateFor(host, uid, session)
  if (state === undefined) throw new RingsetError('NOT_MEMBER')
  const clearedTo = patch.clearedTo && Math.min(patch.clearedTo, state.latest)
  const homeSlot = sessionRowOf(host, session).slot
  const { notify } = patch
  const muted = notify === undefined ? patch.muted : notify !== 'all'
  const command = { slot, slotEpoch, ...payload, homeSlot, patch: { ...patch, muted, clearedTo } }
  const hasTask = patch.blocked !== undefined || patch.clearedTo !== undefined
  if (notify === 'all' || notify === 'nothing')
    return writer =>
      settingsCommands.settingsWithLevel.write(writer, { ...command, notify, hasTask })
  const name = hasTask ? 'settingsWithTask' : 'settings'
  return writer => settingsCommands[name].write(writer, command)
}

/** Reports a block, or its end, to the gateways of the peer, who may be watching the user. */
export function announceBlock(host: Host, { uid, session, blocked }: PayloadOf<'RESTRICT'>): void {
  const { env, machine, rows } = host
  const peer = userOf(host, peerOf(parseSession(session), uid)!)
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
