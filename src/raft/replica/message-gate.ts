import type { RaftMessage, ReplicaId } from '../types.ts'

/** The maximum number of held messages. Any more are dropped, which Raft tolerates. */
const heldMax = 256

/**
 * Sends a replica's messages. It holds all messages while a write that they depend on is not
 * durable yet, and holds appends without entries until the next tick.
 */
export class MessageGate {
  readonly #send: (message: RaftMessage) => void
  #closed = false
  #held: RaftMessage[] = []
  /**
   * The held appends without entries, by follower. They carry the commit index or verify the
   * follower's log. The next append with entries does both, so holding them saves the follower one
   * pass of its event loop per log entry.
   */
  readonly #empty = new Map<ReplicaId, RaftMessage>()

  constructor(send: (message: RaftMessage) => void) {
    this.#send = send
  }

  sendAll(messages: readonly RaftMessage[]): void {
    for (const message of messages) this.send(message)
  }

  send(message: RaftMessage): void {
    if (message.type === 'append') {
      if (message.entries.length === 0) {
        this.#empty.set(message.to, message)
        return
      }
      this.#empty.delete(message.to)
    } else if (message.type === 'timeoutNow') {
      // Release the held commit index before a hand-over. Followers need it to apply the latest
      // membership, by which the votes are counted.
      this.tick()
    }
    this.#pass(message)
  }

  /** Whether a message is held until the next tick. */
  get waiting(): boolean {
    return this.#empty.size > 0
  }

  tick(): void {
    if (this.#empty.size === 0) return
    for (const message of this.#empty.values()) this.#pass(message)
    this.#empty.clear()
  }

  close(): void {
    this.#closed = true
  }

  open(): void {
    this.#closed = false
    const held = this.#held
    this.#held = []
    for (const message of held) this.#send(message)
  }

  #pass(message: RaftMessage): void {
    if (!this.#closed) this.#send(message)
    else if (this.#held.length < heldMax) this.#held.push(message)
  }
}
