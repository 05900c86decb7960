import { getOrInsert } from '@ringset/base/collections'
import { crc32OfString } from '@ringset/base/encoding'
import type { Packet } from '@ringset/protocol/packets'
import { type MessageHop, messageHops } from '@ringset/protocol/server'
import type { Note } from '../follow/journey.ts'

/** Collects what is needed to follow a message. */
export interface TraceRecord {
  readonly hops: MessageHop[]
  readonly notes: Note[]
}

/** The trace of one seed: a hash of all events and, on request, a readable log. */
export class Trace {
  readonly #story: ((line: string) => void) | undefined
  readonly #record: TraceRecord | undefined
  readonly #numbers = new Map<string, number>()
  #hash = 0x811c9dc5

  /** @param story receives the log lines. If omitted, no lines are generated. */
  constructor(story?: (line: string) => void, record?: TraceRecord) {
    this.#record = record
    this.#story = story
  }

  /** A hash of the events and their order, as 8 hex digits. */
  get hash(): string {
    return (this.#hash >>> 0).toString(16).padStart(8, '0')
  }

  /** Adds an event to the hash. */
  event(atMs: number, what: string, subject: number, detail = 0): void {
    const number = getOrInsert(this.#numbers, what, () => crc32OfString(what))
    this.#mix(Math.floor(atMs * 1_000) | 0)
    this.#mix(number)
    this.#mix(subject)
    this.#mix(detail | 0)
  }

  tell(atMs: number, who: string, line: () => string): void {
    this.#story?.(`${(atMs / 1_000).toFixed(4).padStart(9)} ${who.padEnd(8)} ${line()}`)
    this.#record?.notes.push({ atMs, who, text: line() })
  }

  arrived(atMs: number, node: string, from: string, to: string, packet: Packet): void {
    this.#record?.hops.push(...messageHops({ atMs, node, from, to }, packet))
  }

  #mix(value: number): void {
    this.#hash = Math.imul(this.#hash ^ value, 0x01000193)
    this.#hash ^= this.#hash >>> 15
  }
}
