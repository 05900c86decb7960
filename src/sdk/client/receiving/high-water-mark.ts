import type { LogPosition, PayloadOf } from '@ringset/protocol/packets'

/** The stored form of a device's high-water mark. */
export interface StoredMark {
  readonly position: LogPosition
  /** A cluster wall-clock time. The device has no message that was stored later. */
  readonly atMs: number
}

/** Serializes a mark as text, for stores and for the positions of HTTP clients. */
export function markText({ position: { slotEpoch, index, branch }, atMs }: StoredMark): string {
  return [slotEpoch, index, branch ?? 0, atMs].map(value => value.toString(36)).join('/')
}

/** Parses a mark; undefined unless the text is a result of `markText`. */
export function markOf(text = ''): StoredMark | undefined {
  if (!/^([\da-z]{1,10}\/){3}[\da-z]{1,10}$/.test(text)) return undefined
  const [slotEpoch = 0, index = 0, branch, atMs = 0] = text.split('/').map(n => parseInt(n, 36))
  return { position: { slotEpoch, index, branch: branch || undefined }, atMs }
}

/**
 * The furthest position in its set's log from which a device may have messages. The device presents
 * it when it connects. If the log does not contain it, the set was started from stale data
 * directories, and the device's cursors may refer to other messages now (ADR 246).
 */
export class HighWaterMark {
  #position: LogPosition | undefined
  #atMs = 0

  constructor(stored?: StoredMark) {
    this.#position = stored?.position
    this.#atMs = stored?.atMs ?? 0
  }

  /** The mark; undefined before the first connection of a new device. */
  get value(): StoredMark | undefined {
    return this.#position && { position: this.#position, atMs: this.#atMs }
  }

  /** Replaces the mark on connecting, since the set has now either verified or rejected it. */
  connected({ position, serverTimeMs }: PayloadOf<'CONNECTED'>): void {
    this.#position = position
    this.#atMs = Math.floor(serverTimeMs)
  }

  pushed({ pages, mark }: PayloadOf<'PUSH'>): void {
    for (const { messages } of pages) this.#raiseTime(messages.at(-1)?.atMs ?? 0)
    const position = this.#position
    if (position && mark && mark.index > position.index) {
      this.#position = { slotEpoch: position.slotEpoch, index: mark.index, branch: mark.branch }
    }
  }

  answered({ position, serverTimeMs }: PayloadOf<'PONG'>): void {
    this.#raiseTime(serverTimeMs)
    // After a move, another set may answer before the gateway closes the connection.
    const own = this.#position
    if (own && position?.slotEpoch === own.slotEpoch && position.index > own.index) {
      this.#position = position
    }
  }

  #raiseTime(atMs: number): void {
    this.#atMs = Math.max(this.#atMs, Math.floor(atMs))
  }
}
