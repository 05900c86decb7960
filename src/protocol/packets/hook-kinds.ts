import { optional, record, struct, u8, uint } from '@ringset/base/encoding'
import { request } from './kind.ts'
import { body, deviceId, hasKey, messageHeader, rewrittenBody, session, uid } from './layouts.ts'
import { roomPublication } from './room-kinds.ts'

const fromLogics = { clients: false, gateways: false, users: false, waits: true } as const

/**
 * Read-only checks that a logic makes before running a hook. The response is the error that the
 * message would get, or else says whether an earlier attempt has `stored` it.
 */
export const hookKinds = {
  ...request(
    'APPEND_CHECK',
    238,
    struct({
      session,
      uid,
      deviceId,
      clientMsgId: uint(),
      type: u8(),
      header: messageHeader,
      body,
      hasKey
    }),
    struct({
      stored: optional(record({ msgid: uint(), atMs: uint(), rewritten: optional(rewrittenBody) }))
    }),
    { ...fromLogics, effect: 'none', routing: 'session' }
  ),
  ...request(
    'ROOM_CHECK',
    240,
    struct(roomPublication),
    struct({ stored: optional(record({ id: uint(), atMs: uint() })) }),
    { ...fromLogics, effect: 'none', routing: 'room' }
  )
} as const
