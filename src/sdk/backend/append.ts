import { randomUUID } from 'node:crypto'
import { defaultWindow } from '../../protocol/message-order.ts'
import { hardLimits } from '../../protocol/packets/layouts.ts'
import { p2pSession } from '../../protocol/session.ts'
import type { BackendMessage } from '../../roles/route/ordered-appends.ts'
import * as rules from '../client/arguments.ts'
import { sentTypes, typeOf } from '../client/message-types.ts'
import { idOfKey } from '../client/sending/message-key.ts'

/** A message that a backend sends on behalf of a user. */
export interface AppendOptions {
  /** The sender, a member of the session. */
  readonly uid: string
  /** The other user. Alternative: `session`. */
  readonly to?: string
  readonly session?: string
  /** A string is encoded as UTF-8. */
  readonly body: string | Uint8Array
  /** Default: `text` for a string, `bytes` for a Uint8Array. */
  readonly type?: 'text' | 'bytes' | 'url'
  /**
   * Idempotency key: repeated calls with the same key, from any process, append one message.
   * The router remembers the last 255 keys of a user in a session.
   */
  readonly key?: string
  /**
   * Alternative to `key`, for ids that one process counts. The pair identifies the message in its
   * session. Increase `clientMsgId` with each message of a device: the router remembers the newest
   * 64. Without a key or a pair, each call sends a new message.
   */
  readonly deviceId?: string
  readonly clientMsgId?: number
}

const appendFields = rules.fields({
  uid: rules.uid,
  to: rules.optional(rules.uid),
  session: rules.optional(rules.session),
  body: rules.body,
  type: rules.optional(rules.oneOf(sentTypes)),
  key: rules.optional(rules.key),
  deviceId: rules.optional(rules.text(hardLimits.deviceIdBytes)),
  clientMsgId: rules.optional(rules.integer(0))
})

/**
 * Gives each message its identity. Messages without one get ids of a device that is unique to this
 * process.
 */
export class AppendIdentity {
  readonly #deviceId = randomUUID()
  #lastId = 0

  /** Throws INVALID_ARGUMENT, BAD_UID, BAD_SESSION, BODY_TOO_LARGE. */
  message(options: AppendOptions): BackendMessage {
    const checked = appendFields(options, 'append')
    const { uid, to, session, body, key, deviceId, clientMsgId } = checked
    const type = typeOf(checked.type, options.body)
    if ((to === undefined) === (session === undefined)) {
      throw rules.invalid('append.to', 'given if, and only if, `session` is not', to)
    }
    const place = { session: session ?? p2pSession(uid, to!), uid, type, body }
    if (key !== undefined) {
      if (deviceId === undefined && clientMsgId === undefined) {
        return { ...place, deviceId: this.#deviceId, clientMsgId: idOfKey(key) }
      }
      throw rules.invalid('append.key', 'given without `deviceId` and `clientMsgId`', key)
    }
    if (deviceId !== undefined && clientMsgId !== undefined) {
      // The application may repeat calls that have ended.
      return { ...place, deviceId, clientMsgId, minWindow: defaultWindow }
    }
    if (deviceId === undefined && clientMsgId === undefined) {
      return { ...place, deviceId: this.#deviceId, clientMsgId: ++this.#lastId }
    }
    const missing = deviceId === undefined ? 'deviceId' : 'clientMsgId'
    throw rules.invalid(
      `append.${missing}`,
      'given together with the other part of the pair',
      undefined
    )
  }
}
