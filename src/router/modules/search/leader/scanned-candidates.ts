import { Heap } from '@ringset/base/collections'
import { compare, type SearchPosition } from '@ringset/protocol/features'
import { isContent } from '@ringset/protocol/packets'
import type { ReadSteps } from '#kernel/leader/requests/handler.ts'
import { type Candidate, type CandidateSource, type Stop, startOf } from './candidates.ts'
import type { Entry } from './index/scope.ts'
import type { Reach } from './reach.ts'

const entriesPerStep = 256

/** A session that is not opened yet, or its next message. */
interface Head {
  readonly place: SearchPosition
  readonly entry: Entry
  readonly isOpen: boolean
}

/**
 * Proposes every readable message, for a search that the index has no room for. A session is opened
 * only when the scan reaches its time.
 */
export class ScannedCandidates implements CandidateSource {
  readonly #reach: Reach
  readonly #after: SearchPosition | undefined
  readonly #heads = new Heap<Head>((a, b) => compare(a.place, b.place))
  #isStarted = false
  #hasPassedOver = false

  constructor(reach: Reach, after: SearchPosition | undefined) {
    this.#reach = reach
    this.#after = after
  }

  /** The next page searches each session by time, which fails where times are out of order. */
  finish(end: SearchPosition | undefined): boolean {
    for (let head = end && this.#heads.pop(); head !== undefined; head = this.#heads.pop()) {
      if (!head.isOpen) continue
      const resumed = this.#reach.open(head.entry.session)!.following(end)
      if ((resumed?.msgid ?? 0) < head.place.msgid) return false
    }
    return !this.#hasPassedOver
  }

  *next(): ReadSteps<Candidate | Stop> {
    if (!this.#isStarted) yield* this.#start()
    for (let head = this.#heads.pop(); head !== undefined; head = this.#heads.pop()) {
      const { place, entry, isOpen } = head
      const source = this.#reach.open(entry.session)
      if (source === undefined) continue
      const next = source.following(isOpen ? place : this.#after)
      if (next !== undefined) this.#heads.push({ place: source.placeOf(next), entry, isOpen: true })
      // Read the message again, because it may have been recalled since.
      const stored = isOpen ? source.read(place.msgid) : undefined
      if (stored !== undefined) {
        if (!this.#after || compare(this.#after, place) < 0) return { place, source, stored }
        this.#hasPassedOver ||= isContent(stored)
      }
      yield
    }
    return 'end'
  }

  *#start(): ReadSteps {
    this.#isStarted = true
    const sessions = new Set<string>()
    for (const scope of this.#reach.scopes()) {
      for (const entry of scope.entries.values()) {
        if (scope.long.has(entry.session) || sessions.has(entry.session)) continue
        if (sessions.add(entry.session).size % entriesPerStep === 0) yield
        this.#heads.push({ place: startOf(entry.newestMs), entry, isOpen: false })
      }
    }
  }
}
