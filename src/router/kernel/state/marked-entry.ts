/*
 * Applies an entry in a set with rows that are marked as damaged (src/raft/damage/damage.ts).
 *
 * A command may fail on such a row after it has changed others in place. So the entry runs as a
 * trial, whose writes and events are held back. If a part of it fails, the trial and all caches are
 * dropped, and the entry runs again without that part. A part is a command, or an item of a channel
 * batch, which carries the messages of many conversations.
 *
 * Invariant: a refused command or item changes no rows and triggers no listener.
 */

import type { RingsetError } from '@ringset/base'
import type { LiveRow, Rows } from '@ringset/raft'

/** The parts of one entry that are refused. Each is identified by a position in the entry. */
export class Refusals {
  /** The errors for which parts were refused. */
  readonly errors: RingsetError[] = []
  /** Set if the entry has failed outside its commands, so that all of them are refused. */
  isWhole = false
  /** The position after each refused command, by its first position. */
  readonly commands = new Map<number, number>()
  readonly #items = new Set<number>()
  /** The item that is being applied, if any. */
  #item: number | undefined

  /** Returns whether an item may be applied. If so, a failure before `endItem` refuses only it. */
  beginItem(position: number): boolean {
    if (this.#items.has(position)) return false
    this.#item = position
    return true
  }

  endItem(): void {
    this.#item = undefined
  }

  /** Refuses the item that has failed. Returns false if the failure was not in an item. */
  refuseItem(): boolean {
    if (this.#item === undefined) return false
    this.#items.add(this.#item)
    return true
  }
}

/** Rows whose changes take effect only in `commit`. */
export class TrialRows implements Rows {
  readonly #stored: Rows
  readonly #latest = new Map<string, Buffer | undefined>()
  readonly #changes: (() => void)[] = []

  constructor(stored: Rows) {
    this.#stored = stored
  }

  get(key: string): Buffer | undefined {
    return this.#latest.has(key) ? this.#latest.get(key) : this.#stored.get(key)
  }

  /** Encodes a live row at once, because a later trial may change it and then fail. */
  put(key: string, value: Buffer | LiveRow): void {
    const row = 'encode' in value ? value.encode() : value
    this.#latest.set(key, row)
    this.#changes.push(() => (row ? this.#stored.put(key, row) : this.#stored.delete(key)))
  }

  add(key: string, value: Buffer): void {
    this.#latest.set(key, value)
    this.#changes.push(() => this.#stored.add(key, value))
  }

  delete(key: string): void {
    this.#latest.set(key, undefined)
    this.#changes.push(() => this.#stored.delete(key))
  }

  commit(): void {
    for (const change of this.#changes) change()
  }
}

/** Returns a listener that adds its calls to `events` instead of making them. */
export function heldBack<T extends object>(listener: T, events: (() => void)[]): T {
  type Listen = (...facts: unknown[]) => void
  const held: Record<string, Listen> = {}
  for (const [event, listen] of Object.entries<Listen>({ ...listener } as Record<string, Listen>)) {
    held[event] = (...facts) => void events.push(() => listen(...facts))
  }
  return held as T
}
