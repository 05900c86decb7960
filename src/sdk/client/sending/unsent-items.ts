import { RingsetError } from '@ringset/base'
import { Link, LinkedSet } from '@ringset/base/collections'
import type { Message } from '@ringset/protocol/packets'
import type { Sent } from '../api.ts'
import { Outgoing, type SendResult } from './outbox.ts'

/**
 * The maximum number of failed messages that a client keeps. The oldest ones are dropped first.
 * @limit SDK and chat page: failed messages that are kept → the oldest message is dropped
 */
export const failedMax = 1_000
/** Empty lists are kept for reuse for up to this many sessions. */
const keptSessions = 1_000

/** A message that conversations show. */
export class OwnMessage extends Outgoing {
  /**
   * Resolves the promise returned by `send`. A message from an earlier run has none, and may have
   * been sent.
   */
  resolve: ((sent: Sent) => void) | undefined
  reject: ((error: RingsetError) => void) | undefined
  stopWatching: (() => void) | undefined
  /** See `KeyedCalls.begin`. */
  ownAfterMs = Number.POSITIVE_INFINITY
  // `UnsentItems` maintains the following fields.
  readonly unsentLink: Link<OwnMessage> = new Link(this)
  result: SendResult | undefined
  /** See `Unsent.outlastsFailure`. */
  outlastsFailure: boolean | undefined
  /** See `SendOptions.keep`. */
  isKept = true
  /** Created lazily, when a conversation asks for it. */
  item: UnsentItem | undefined
}

/** One of the user's own messages that is not yet in its conversation's loaded range. */
export interface UnsentItem {
  readonly key: string
  readonly outgoing: OwnMessage
  /** Undefined while the message is pending. */
  readonly result: SendResult | undefined
}

/**
 * The user's own waiting, failed or just-sent messages, which conversations show after the stored
 * messages.
 */
export class UnsentItems {
  readonly #sessions = new Map<string, LinkedSet<OwnMessage>>()
  readonly #failed = new Set<OwnMessage>()
  readonly #onFailedRemoved: (outgoing: OwnMessage) => void
  #waiting = 0

  constructor(onFailedRemoved: (outgoing: OwnMessage) => void) {
    this.#onFailedRemoved = onFailedRemoved
  }

  get failed(): OwnMessage[] {
    return [...this.#failed]
  }

  get counts(): { readonly waiting: number; readonly failed: number } {
    return { waiting: this.#waiting, failed: this.#failed.size }
  }

  of(session: string): UnsentItem[] {
    return this.#messagesOf(session).map(itemOf)
  }

  add(outgoing: OwnMessage): void {
    const { session } = outgoing
    const messages = this.#sessions.get(session) ?? new LinkedSet<OwnMessage>()
    messages.add(outgoing.unsentLink)
    this.#sessions.set(session, messages)
    this.#waiting++
  }

  /** @param isShown if true, a sent message remains until its conversation has received it. */
  settle(outgoing: OwnMessage, result: SendResult, isShown: boolean): void {
    // The message may have arrived before its acknowledgement.
    if (!outgoing.unsentLink.isListed) return
    const hasFailed = result instanceof RingsetError
    if (hasFailed ? !outgoing.isKept : !isShown) {
      this.remove(outgoing)
      return
    }
    this.#waiting--
    outgoing.result = result
    outgoing.item = undefined
    if (hasFailed) this.#failed.add(outgoing)
    if (this.#failed.size > failedMax) this.remove(this.#failed.values().next().value!)
  }

  /** Removes the item of the user's own stored message, and returns its key. */
  claim(session: string, { deviceId, clientMsgId }: Message, ownId: string): string | undefined {
    if (deviceId !== ownId) return undefined
    const outgoing = this.#sessions.get(session)?.find(own => own.clientMsgId === clientMsgId)
    if (outgoing === undefined) return undefined
    this.remove(outgoing)
    return itemOf(outgoing).key
  }

  /** Removes the sent messages up to a msgid. */
  removeSent(session: string, to: number): void {
    for (const outgoing of this.#messagesOf(session)) {
      const { result } = outgoing
      if (result && !(result instanceof RingsetError) && result.msgid <= to) this.remove(outgoing)
    }
  }

  remove(outgoing: OwnMessage): void {
    const messages = this.#sessions.get(outgoing.session)
    if (!messages?.delete(outgoing.unsentLink)) return
    if (outgoing.result === undefined) this.#waiting--
    if (messages.isEmpty && this.#sessions.size > keptSessions)
      this.#sessions.delete(outgoing.session)
    if (this.#failed.delete(outgoing)) this.#onFailedRemoved(outgoing)
  }

  #messagesOf(session: string): OwnMessage[] {
    return this.#sessions.get(session)?.toArray() ?? []
  }
}

function itemOf(outgoing: OwnMessage): UnsentItem {
  // The timestamp works as a key, because it is unique among a client's messages.
  const key = (!outgoing.isKept && outgoing.key) || `unsent ${outgoing.atMs}`
  outgoing.item ??= { key, outgoing, result: outgoing.result }
  return outgoing.item
}
