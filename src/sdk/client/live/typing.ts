import { groupLimits } from '@ringset/protocol/packets'

/** A user counts as typing for this long after each signal. */
export const typingMs = 5_000
/** While the user types, one signal is sent per interval. */
const intervalMs = 3_000
/** The names of the signals. */
export const typingSignals = { begin: 'typing', end: 'typing-end' } as const

/** Tracks who is typing in one conversation, and sends this user's typing signals. */
export class Typing {
  uids: readonly string[] = []
  readonly #timers = new Map<string, ReturnType<typeof setTimeout>>()
  readonly #send: (name: string) => void
  readonly #onChange: () => void
  #sentAtMs = Number.NEGATIVE_INFINITY

  constructor(send: (name: string) => void, onChange: () => void) {
    this.#send = send
    this.#onChange = onChange
  }

  set(isTyping: boolean): void {
    const sinceMs = performance.now() - this.#sentAtMs
    if (isTyping ? sinceMs < intervalMs : sinceMs >= typingMs) return
    this.#sentAtMs = isTyping ? performance.now() : Number.NEGATIVE_INFINITY
    this.#send(isTyping ? typingSignals.begin : typingSignals.end)
  }

  /** Call when the user sends a message, which clears the typing indicator without a signal. */
  sent(): void {
    this.#sentAtMs = Number.NEGATIVE_INFINITY
  }

  received(uid: string, name: string): void {
    if (name === typingSignals.end) this.remove(uid)
    if (name !== typingSignals.begin) return
    const timer = this.#timers.get(uid)
    if (timer === undefined && this.#timers.size >= groupLimits.signalMembers) return
    clearTimeout(timer)
    this.#timers.set(
      uid,
      setTimeout(() => this.remove(uid), typingMs)
    )
    if (timer === undefined) this.#changed()
  }

  remove(uid: string): void {
    clearTimeout(this.#timers.get(uid))
    if (this.#timers.delete(uid)) this.#changed()
  }

  close(): void {
    this.set(false)
    for (const uid of this.uids) this.remove(uid)
  }

  #changed(): void {
    this.uids = [...this.#timers.keys()]
    this.#onChange()
  }
}
