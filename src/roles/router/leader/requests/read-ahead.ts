import type { RouterParts } from '../admission.ts'

/**
 * Reads the rows of sessions that are not cached before their messages need them, so that the event
 * loop does not wait for the disk. One read is in progress, and the next one collects keys.
 */
export class ReadAhead {
  hasWork = false
  readonly #parts: RouterParts
  #keys: string[] = []
  #started = 0
  #finished = 0

  constructor(parts: RouterParts) {
    this.#parts = parts
  }

  /** Returns the number of the read that brings the row; 0 if it is cached. */
  add(slot: number, session: string): number {
    const before = this.#keys.length
    this.#parts.machine.sessions.addUncached(slot, session, this.#keys)
    if (this.#keys.length === before) return 0
    this.hasWork = true
    return this.#started + 1
  }

  hasFinished(read: number): boolean {
    return read <= this.#finished
  }

  submit(): void {
    if (this.#finished < this.#started) return
    this.hasWork = false
    if (this.#keys.length === 0) return
    const keys = this.#keys
    this.#keys = []
    this.#started++
    const finish = (): void => void this.#finished++
    if (!this.#parts.replica.readAhead(keys, finish)) finish()
  }

  onLeadership(): void {
    this.#keys = []
  }
}
