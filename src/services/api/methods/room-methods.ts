import { type Methods, oneOf } from '../method.ts'
import { some } from './group-methods.ts'

export const roomMethods = {
  sendRoomMessage: {
    audit: { of: 'people', title: ({ from, room }) => `Send to room ${room} as ${from}` },
    names: ({ room, from }) => [room, from],
    async run({ room, from, text, data }, { asBackend, idempotency }) {
      const body = oneOf<string | Uint8Array>({ text, data })
      return await asBackend().publish({ room, uid: from, body, key: idempotency?.contentId })
    }
  },
  getRoom: {
    names: ({ room }) => [room],
    async run({ room }, { asBackend }) {
      const info = await asBackend().roomInfo(room)
      const messages = info.messages.map(({ id, from, atMs, type, text, body }) => {
        const isText = type === 'text' || type === 'url'
        return {
          id,
          from,
          atMs,
          text: isText ? text : '',
          data: isText ? undefined : Buffer.from(body)
        }
      })
      return { settings: info, listeners: info.listeners, gateways: info.gateways, messages }
    }
  },
  updateRoom: {
    audit: {
      of: 'all',
      title: ({ room, ban, unban }) =>
        `Change room ${room}${ban.length > 0 ? `, ban ${some(ban)}` : ''}${unban.length > 0 ? `, unban ${some(unban)}` : ''}`
    },
    // Check ownership only of the room, because a tenant may ban any user from its own rooms.
    names: ({ room }) => [room],
    // A longer list is refused anyway.
    targets: ({ ban }) => ban,
    run: ({ room, exact: _, ...change }, { asBackend }) => asBackend().configureRoom(room, change)
  }
} satisfies Partial<Methods>
