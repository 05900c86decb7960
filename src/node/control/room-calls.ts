import { randomInt } from 'node:crypto'
import { RingsetError } from '../../base/errors.ts'
import { type RoomSettings, roomLimits } from '../../protocol/packets/room-kinds.ts'
import { checkRoom } from '../../protocol/room.ts'
import { checkUid } from '../../protocol/session.ts'
import type { ControlCalls } from '../../services/control/control-source.ts'
import type { NodeParts } from '../node-parts.ts'
import type { RouteHandler } from './route-handler.ts'

/** The calls of the control interface for rooms. */
export function roomCalls(
  { keeper }: NodeParts,
  routes: RouteHandler
): Pick<ControlCalls, 'readRoom' | 'changeRoom'> {
  return {
    readRoom: async ({ room }) => {
      checkRoom(room)
      const read = await routes.call(room, 'ROOM_READ', { room })
      const { listeners, gateways, messages } = read
      const view = keeper.view()
      const set = view.owner(view.slotOf(room))?.setId ?? ''
      return { set, listeners, gateways, kept: messages.length, settings: shown(read.settings) }
    },
    changeRoom: async change => {
      const { room, keep = 0, ban, unban } = change
      const { keptMessages, bannedUsers } = roomLimits
      checkRoom(room)
      if (keep > keptMessages) {
        throw new RingsetError('USAGE', `a room keeps at most ${keptMessages} messages`)
      }
      if (Math.max(ban.length, unban.length) > bannedUsers) {
        throw new RingsetError('TOO_MANY_ROOM_BANS')
      }
      for (const uid of [...ban, ...unban]) checkUid(uid)
      const request = { ...change, ban: [...ban], unban: [...unban], nonce: randomInt(2 ** 48 - 1) }
      return { settings: shown(await routes.call(room, 'ROOM_CHANGE', request)) }
    }
  }
}

function shown({ keep, readOnly, banned }: RoomSettings) {
  return { keep, readOnly, banned }
}
