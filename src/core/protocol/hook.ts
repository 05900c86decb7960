import { RingsetError } from '#base/errors.ts'
import { messageTypes } from './content/message-check.ts'

/** What a user wants to send. Hooks see only the kinds that carry the user's own words. */
export interface HookedMessage {
  readonly kind: 'message' | 'edit' | 'reaction' | 'room'
  /** The id of the session, or the name of the room. */
  readonly place: string
  readonly uid: string
  /** Empty in a room. */
  readonly deviceId: string
  /** With `place`, `uid` and `deviceId`, the same in each retry. */
  readonly clientMsgId: number
  /** The msgid that an edit or a reaction refers to; otherwise 0. */
  readonly target: number
  readonly type: number
  readonly body: Buffer
  /** Set if the body is not a message, but another text of the user. */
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

/** A text that other users see outside the text of a message. */
export interface FieldText {
  /** Undefined for a text that stands for a message, such as that of a call. */
  readonly field?: HookedField | undefined
  readonly uid: string
  /** The session. For a profile it is that of the user with the same user. */
  readonly place: string
  readonly text: string
}

/**
 * A field, such as a title or a name, has the form of a message. A hook that knows only messages
 * therefore examines it too.
 */
export function messageOfField({ text, ...about }: FieldText): HookedMessage {
  const content = { type: messageTypes.text, body: Buffer.from(text) }
  return { kind: 'message', ...about, deviceId: '', clientMsgId: 0, target: 0, ...content }
}

/** The content that replaces that of the user. */
export interface Rewrite {
  readonly type: number
  readonly body: Buffer
  readonly mentions: readonly string[]
  /** The ids of the files that the new body names. */
  readonly files?: readonly string[] | undefined
}

/** An error refuses the message. */
export type HookVerdict = 'allow' | Rewrite | RingsetError

/** The port through which a logic asks the hook of the configuration: see docs/build/hooks.md. */
export interface Hook {
  /** Limit of the calls in progress at one logic. */
  readonly concurrency: number
  wants(kind: HookedMessage['kind'] | 'field', uid: string): boolean
  /** Calls `done` once, as a later input of the logic, at the latest when its time is up. */
  ask(message: HookedMessage, done: (verdict: HookVerdict) => void): void
}

/** One user may have this share of the calls of the hook that are in progress. */
const userShare = 0.25
const retryAfterMs = 100

/** The calls in progress. The policy for failures does not apply, or a flood would pass. */
export class HookCalls {
  readonly #byUser = new Map<string, number>()
  #count = 0

  get isIdle(): boolean {
    return this.#count === 0
  }

  /** Returns RATE_LIMITED, or counts a call until `leave`. */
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
