import { RingsetError } from '@ringset/base'
import { messageTypes } from './content/message-check.ts'

/** What a user wants to send. Hooks see only the kinds that carry user-written content. */
export interface HookedMessage {
  readonly kind: 'message' | 'edit' | 'reaction' | 'room'
  /** The id of the session, or the name of the room. */
  readonly place: string
  readonly uid: string
  /** The sender's device id. Empty for a room message. */
  readonly deviceId: string
  /** Together with `place`, `uid` and `deviceId`, identifies the message across retries. */
  readonly clientMsgId: number
  /** The msgid that an edit or a reaction refers to; otherwise 0. */
  readonly target: number
  readonly type: number
  readonly body: Buffer
  /** Set if the body is other user-supplied text rather than a message. */
  readonly field?: HookedField | undefined
}

export type HookedField =
  | `group.${'title' | 'description'}`
  | `profile.${'name' | 'handle' | 'status'}`
  | 'file.name'
  | `preview.${'title' | 'description' | 'url'}`
  | 'forwarded.from'
  | 'customType'
  | 'bot.commands'

/** User-supplied text that others see outside a message body. */
export interface FieldText {
  /** Undefined for text that is treated as a message, such as a call's text. */
  readonly field?: HookedField | undefined
  readonly uid: string
  /** The session. For a profile, this is the user's self-conversation. */
  readonly place: string
  readonly text: string
}

/**
 * Wraps a field, such as a title or name, as a message, so that hooks that only handle messages
 * check it too.
 */
export function messageOfField({ text, ...about }: FieldText): HookedMessage {
  const content = { type: messageTypes.text, body: Buffer.from(text) }
  return { kind: 'message', ...about, deviceId: '', clientMsgId: 0, target: 0, ...content }
}

/** Replacement content returned by a hook. */
export interface Rewrite {
  readonly type: number
  readonly body: Buffer
  readonly mentions: readonly string[]
  /** The ids of the files that the new body references. */
  readonly files?: readonly string[] | undefined
}

/** A hook's decision. An error means that the message is rejected. */
export type HookVerdict = 'allow' | Rewrite | RingsetError

/** The port through which a logic calls the configured hook: see docs/build/hooks.md. */
export interface Hook {
  /** Maximum concurrent hook calls per logic. */
  readonly concurrency: number
  wants(kind: HookedMessage['kind'] | 'field', uid: string): boolean
  /**
   * Runs the hook. Calls `done` exactly once within the timeout, as a separate input to the logic.
   */
  ask(message: HookedMessage, done: (verdict: HookVerdict) => void): void
}

/** The fraction of concurrent hook calls that one user may occupy. */
const userShare = 0.25
const retryAfterMs = 100

/**
 * Limits concurrent hook calls. The failure policy does not apply to calls over the limit, because
 * a flood of messages could otherwise bypass the hook.
 */
export class HookCalls {
  readonly #byUser = new Map<string, number>()
  #count = 0

  get isIdle(): boolean {
    return this.#count === 0
  }

  /** Counts a call until `leave` is called, or returns RATE_LIMITED if a limit is reached. */
  enter(uid: string, concurrency: number): RingsetError | undefined {
    const own = this.#byUser.get(uid) ?? 0
    if (own >= concurrency * userShare || this.#count >= concurrency) {
      return new RingsetError('RATE_LIMITED', undefined, { retryAfterMs })
    }
    this.#count++
    this.#byUser.set(uid, own + 1)
    return undefined
  }

  leave(uid: string): void {
    this.#count--
    const left = this.#byUser.get(uid)! - 1
    if (left === 0) this.#byUser.delete(uid)
    else this.#byUser.set(uid, left)
  }
}
