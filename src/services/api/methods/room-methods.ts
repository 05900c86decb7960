import { type Methods, oneOf } from '../method.ts'
import { some } from './group-methods.ts'

export const roomMethods = {
  sendRoomMessage: {
    callers: [],
    reveals: 'anything',
    names: { room: 'name', from: 'actor' },
    retry: 'prompt',
    paging: 'none',
    example: { request: ({ group, uid, text }) => ({ room: group, from: uid, text }) },
    audit: { of: 'people', title: ({ from, room }) => `Send to room ${room} as ${from}` },
    async run({ room, from, text, data }, { asBackend, idempotency }) {
      const body = oneOf<string | Uint8Array>({ text, data })
      return await asBackend().publish({ room, uid: from, body, key: idempotency?.contentId })
    }
  },
  getRoom: {
    callers: [],
    reveals: 'anything',
    names: { room: 'name' },
    retry: 'safe',
    paging: 'whole',
    example: { request: ({ group }) => ({ room: group }) },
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
    callers: [],
    reveals: 'anything',
    names: { room: 'name', ban: 'restricted', unban: 'restricted' },
    retry: 'revokes',
    paging: 'whole',
    example: {
      after: 'inviteAccount',
      request: ({ group, name }) => ({ room: group, ban: [name] })
    },
    audit: {
      of: 'all',
      title: ({ room, ban, unban }) =>
        `Change room ${room}${ban.length > 0 ? `, ban ${some(ban)}` : ''}${unban.length > 0 ? `, unban ${some(unban)}` : ''}`
    },
    run: ({ room, exact: _, ...change }, { asBackend }) => asBackend().configureRoom(room, change)
  }
} satisfies Partial<Methods>
