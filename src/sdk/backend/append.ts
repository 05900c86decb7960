import * as rules from '@ringset/core/protocol/arguments.ts'
import { contentHeader, encodeBody } from '@ringset/core/protocol/content/content.ts'
import type { Body } from '@ringset/core/protocol/content/content-types.ts'
import { sentTypes } from '@ringset/core/protocol/content/message-types.ts'
import { firstKeyId } from '@ringset/core/protocol/message-key.ts'
import { defaultWindow } from '@ringset/core/protocol/message-order.ts'
import { hardLimits } from '@ringset/core/protocol/packets/layouts.ts'
import { plainHeader } from '@ringset/core/protocol/packets/message-header.ts'
import type { BackendMessage } from '@ringset/core/roles/route'
import { sessionOf } from '../client/client-arguments.ts'
import { encodeAmendment } from '../client/conversations/amendments.ts'
import { idOfKey } from '../client/sending/message-key.ts'
import { freshDeviceId } from './fresh-ids.ts'

/** A conversation, as one of its members names it. It has one of `to`, `group` and `session`. */
export interface MemberPlace {
  /**
   * The user on whose behalf the back end acts. In a group it may be empty for a notice, its edits,
   * and a recall.
   */
  readonly uid: string
  /** The other user. */
  readonly to?: string
  /** The name of a group. */
  readonly group?: string
  readonly session?: string
}

/** `uid` must be the sender of the message. There is no edit window. */
export interface EditOptions extends RecallOptions {
  readonly body: Body
}

/** A back end may recall the message of any user, at any time. */
export interface RecallOptions extends MemberPlace {
  readonly msgid: number
  /** As in `AppendOptions`. */
  readonly key?: string | undefined
}

/** `uid` must be a member of the conversation. */
export interface ReactionOptions extends RecallOptions {
  readonly emoji: string
}

/** A message that a backend sends on behalf of a user. */
export interface AppendOptions extends MemberPlace {
  /** A string is encoded as UTF-8. */
  readonly body: Body
  /** Default: `text` for a string, `bytes` for a Uint8Array. Not for structured content. */
  readonly type?: 'text' | 'bytes' | 'url'
  /** Sends a system notice: see `Message.isNotice`. */
  readonly notice?: boolean
  /** The notice completes an earlier one, and does not count as unread. */
  readonly uncounted?: boolean
  /**
   * The user has not just written the message, so it does not mark the earlier ones as read.
   */
  readonly deferred?: boolean
  /**
   * Idempotency key: calls with the same key, from any process, append one message. The router
   * remembers the keys of a user in a session for `limits.idempotencyWindowMs` (by default a day),
   * and always the last 255.
   */
  readonly key?: string
  /**
   * Alternative to `key`, for ids that one process counts. The pair identifies the message in its
   * session. Increase `clientMsgId` with each message of a device: the router remembers the newest
   * 64. Without a key or a pair, each call sends a new message.
   */
  readonly deviceId?: string
  readonly clientMsgId?: number
  /** Keeps a `clientMsgId` of 2^52 or more as long as a `key`. The server API uses this. */
  readonly hasKey?: boolean
}

/** For values that another function checks. */
const later: rules.Rule<unknown> = value => value
const placeFields = {
  uid: (value: unknown, name: string) => (value === '' ? value : rules.uid(value, name)),
  key: rules.optional(rules.key),
  to: rules.optional(rules.uid),
  group: later,
  session: rules.optional(rules.session)
}
const reactionFields = rules.fields({ ...placeFields, uid: rules.uid, msgid: later, emoji: later })
const targetFields = rules.fields({ ...placeFields, msgid: later })
const amendFields = {
  react: reactionFields,
  unreact: reactionFields,
  edit: rules.fields({ ...placeFields, msgid: later, body: later }),
  recall: targetFields,
  pin: targetFields,
  unpin: targetFields
}
const appendFields = rules.fields({
  ...placeFields,
  body: later,
  type: rules.optional(rules.oneOf(sentTypes)),
  notice: rules.optional(rules.flag),
  uncounted: rules.optional(rules.flag),
  deferred: rules.optional(rules.flag),
  hasKey: rules.optional(rules.flag),
  deviceId: rules.optional(rules.text(hardLimits.deviceIdBytes)),
  clientMsgId: rules.optional(rules.integer(0))
})

function sessionAt(uid: string, place: { readonly to?: unknown }, call: string): string {
  if (place.to !== undefined) rules.uid(uid, `${call}.uid`)
  return sessionOf(uid, place, `${call}.to`)
}

/** The largest difference between two successive message ids. */
const idStepMax = 1_000_000_000

/**
 * Gives each message its identity. Messages without one get ids of a device that is unique to this
 * process.
 *
 * The copies of a process that are restored from a snapshot of its memory have one device, and the
 * same random numbers. A router would take a message with an equal id for a retry, so the ids rise
 * in steps that come from the nanoseconds of the clock.
 */
export class AppendIdentity {
  #deviceId = freshDeviceId()
  #lastId = 0

  /** Begins a new device. */
  renew(): void {
    this.#deviceId = freshDeviceId()
    this.#lastId = 0
  }

  #ids(key: string | undefined): Pick<BackendMessage, 'deviceId' | 'clientMsgId' | 'hasKey'> {
    if (key !== undefined) {
      return { deviceId: this.#deviceId, clientMsgId: idOfKey(key), hasKey: true }
    }
    if (this.#lastId + idStepMax >= firstKeyId) this.renew()
    this.#lastId += 1 + process.hrtime()[1]
    return { deviceId: this.#deviceId, clientMsgId: this.#lastId }
  }

  /** Throws like `message`. */
  amendment(
    kind: keyof typeof amendFields,
    options: RecallOptions & { body?: Body; emoji?: string }
  ): BackendMessage {
    const { uid, msgid, key, ...place } = amendFields[kind](options, kind)
    const amendment = encodeAmendment(
      kind,
      sessionAt(uid, place, kind),
      msgid,
      options.emoji ?? options.body
    )
    return { ...amendment, uid, ...this.#ids(key) }
  }

  /** Throws INVALID_ARGUMENT, BAD_UID, BAD_SESSION, BODY_TOO_LARGE. */
  message(options: AppendOptions): BackendMessage {
    const checked = appendFields(options, 'append')
    const { uid, key, deviceId, clientMsgId } = checked
    const encoded = encodeBody(checked.body, 'append.body', checked.type)
    if (checked.notice !== true) rules.uid(uid, 'append.uid')
    const session = sessionAt(uid, checked, 'append')
    const plain = contentHeader(session, encoded)
    const { notice, uncounted, deferred } = checked
    const marks = (notice || uncounted || deferred) && {
      ...(notice && { notice }),
      ...(uncounted && { uncounted }),
      ...(deferred && { deferred })
    }
    const header = marks ? { ...(plain ?? plainHeader), ...marks } : plain
    const place = { session, uid, ...encoded, header }
    if (deviceId === undefined && clientMsgId === undefined) return { ...place, ...this.#ids(key) }
    if (key !== undefined) {
      throw rules.invalid('append.key', 'given without `deviceId` and `clientMsgId`', key)
    }
    if (deviceId !== undefined && clientMsgId !== undefined) {
      // The application may retry calls that have ended.
      return { ...place, deviceId, clientMsgId, hasKey: checked.hasKey, minWindow: defaultWindow }
    }
    const missing = deviceId === undefined ? 'deviceId' : 'clientMsgId'
    throw rules.invalid(
      `append.${missing}`,
      'given as a pair (`deviceId` and `clientMsgId`)',
      undefined
    )
  }
}
