import { Heap } from '@ringset/base/collections'
import {
  compare,
  queryKeys,
  replacedKey,
  type SearchPosition,
  type SearchQuery
} from '@ringset/protocol/features'
import { prices } from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import type { ReadSteps } from '#kernel/leader/requests/handler.ts'
import {
  type Candidate,
  type CandidateSource,
  type Stop,
  skewMaxMs,
  startOf,
  usualSkewMs
} from './candidates.ts'
import type { Document, Postings } from './index/postings.ts'
import type { Scope, Segment } from './index/scope.ts'
import type { SearchIndex } from './index/search-index.ts'
import { LostSegment } from './index/segment-store.ts'
import type { Reach } from './reach.ts'

/** The price of a look-up in one segment. */
const lookupPrice = 64
/** The heads that are handled in one step. */
const headsPerStep = 16

/** A segment that is not opened yet, or the next match in an opened one. */
interface Head {
  readonly place: SearchPosition
  readonly scope: Scope
  readonly segment: Segment
  /** Whether the segment is only needed here if a clock was far off. */
  readonly isEarly?: boolean
  /** The matching documents, and the index of the one at `place`. */
  readonly matches?: { readonly numbers: readonly number[]; readonly at: number }
}

export interface IndexQuery {
  readonly query: SearchQuery
  readonly after: SearchPosition | undefined
  /** When to stop waiting for builds. */
  readonly untilMs: number
}

/**
 * Merges the matches of all segments by time. A segment is opened, and built if necessary, only
 * when the merge reaches its newest message.
 *
 * Until a segment is built, only the time of each run's last message is known, and wrong clocks can
 * make an earlier message newer. So while a request has time, it builds `skewMaxMs` ahead. If a
 * later build still finds a message that a search has passed over, that search is partial.
 */
export class IndexedCandidates implements CandidateSource {
  readonly #host: Host
  readonly #index: SearchIndex
  readonly #reach: Reach
  readonly #request: IndexQuery
  readonly #keys: readonly number[]
  readonly #heads = new Heap<Head>((a, b) => compare(a.place, b.place))
  readonly #scopes = new Map<string, Scope>()
  readonly #seen = new Set<Segment>()
  #isStarted = false
  #hasPlanned = false

  constructor(host: Host, index: SearchIndex, reach: Reach, request: IndexQuery) {
    this.#host = host
    this.#index = index
    this.#reach = reach
    this.#request = request
    this.#keys = queryKeys(request.query)
  }

  /** No remaining candidate is newer than this time. Undefined if none remains. */
  get remainingMs(): number | undefined {
    return this.#heads.peek()?.place.atMs
  }

  *next(): ReadSteps<Candidate | Stop> {
    if (!this.#isStarted) yield* this.#addScopes()
    this.#isStarted = true
    for (let count = 1; ; count++) {
      const head = this.#heads.pop()
      if (head === undefined) return 'end'
      const result = yield* this.#take(head)
      if (typeof result === 'string') this.#heads.push(head)
      if (result !== undefined) return result
      if (count % headsPerStep > 0) continue
      // The number of steps depends on matches that the user must not learn about.
      this.#host.work.bytes -= prices.step
      yield
    }
  }

  finish(end: SearchPosition | undefined): boolean {
    const { after } = this.#request
    while (end !== undefined && this.#hasPlanned && this.#heads.peek() !== undefined) {
      const { scope, segment, place, matches } = this.#heads.pop()!
      if (segment.built !== undefined) {
        // It was built in the background during this request.
        if (matches === undefined && place.atMs > end.atMs) return false
      } else if (scope.segments.has(segment)) scope.notePassed(segment, end.atMs)
      else this.#addSegments(scope)
    }
    const nowMs = this.#host.env.nowMs()
    return !after || ![...this.#scopes.values()].some(scope => scope.isInDoubt(after.atMs, nowMs))
  }

  *#take(head: Head): ReadSteps<Candidate | Stop | undefined> {
    const { scope, segment, matches } = head
    if (scope.isDropped) return 'late'
    try {
      if (matches !== undefined) {
        this.#pushMatch(head, matches.numbers, matches.at + 1)
        return this.#candidateAt(head.place as Document)
      }
      if (segment.built !== undefined && scope.segments.has(segment)) {
        this.#open(head)
        return undefined
      }
    } catch (error) {
      if (!(error instanceof LostSegment)) throw error
      scope.forget(segment)
      return this.#host.env.nowMs() < this.#request.untilMs ? yield* this.#follow(scope) : 'late'
    }
    if (scope.segments.has(segment)) {
      const { untilMs } = this.#request
      const isSkipped = head.isEarly && this.#host.env.nowMs() >= untilMs
      const outcome = isSkipped ? 'late' : yield* this.#index.build(scope, segment, untilMs)
      if (outcome !== 'done') {
        if (!head.isEarly) return outcome
        this.#heads.push({ place: startOf(lastMsOf(segment) + usualSkewMs), scope, segment })
        return undefined
      }
    }
    return yield* this.#follow(scope)
  }

  /** Adds whatever has replaced a segment. */
  *#follow(scope: Scope): ReadSteps<Stop | undefined> {
    if (scope.isDropped) return 'late'
    this.#addSegments(scope)
    if (scope.user !== undefined) yield* this.#addScopes()
    return undefined
  }

  *#addScopes(): ReadSteps {
    for (const scope of this.#reach.scopes(this.#scopes)) {
      this.#scopes.set(scope.key, scope)
      this.#addSegments(scope)
      yield
    }
  }

  #addSegments(scope: Scope): void {
    const source = scope.user === undefined ? this.#reach.open(scope.key) : undefined
    const afterMs = this.#request.after?.atMs ?? Number.POSITIVE_INFINITY
    for (const segment of scope.segments) {
      if (this.#seen.has(segment)) continue
      this.#seen.add(segment)
      const layout = segment.built?.postings.layout
      if (layout !== undefined && layout.oldestMs > afterMs) continue
      if (source !== undefined && !segment.runs.some(run => source.mayNeed(run))) continue
      if (layout !== undefined) {
        this.#heads.push({ place: startOf(layout.newestMs), scope, segment })
        continue
      }
      this.#hasPlanned = true
      const lastMs = lastMsOf(segment)
      // The previous page may have come from another leader.
      if (this.#request.after && lastMs + usualSkewMs < afterMs) scope.notePassed(segment, afterMs)
      this.#heads.push({ place: startOf(lastMs + skewMaxMs), scope, segment, isEarly: true })
    }
  }

  #open(head: Head): void {
    const { scope, segment } = head
    const { postings, stored } = segment.built!
    this.#index.store.use(stored)
    this.#host.work.bytes += lookupPrice
    let numbers = postings.withAll(this.#keys)
    if (scope.user === undefined && this.#reach.open(scope.key)!.hasLeft) {
      numbers = numbers.concat(postings.withAll([replacedKey])).sort((a, b) => a - b)
    }
    this.#pushMatch(head, numbers, firstAfter(postings, numbers, this.#request.after))
  }

  #pushMatch({ scope, segment }: Head, numbers: readonly number[], at: number): void {
    if (at === numbers.length) return
    const place = segment.built!.postings.document(numbers[at]!)
    this.#heads.push({ place, scope, segment, matches: { numbers, at } })
  }

  /** A match that the user may not read costs nothing, so that no response depends on it. */
  #candidateAt(document: Document): Candidate | undefined {
    const { work } = this.#host
    const { bytes } = work
    const source = this.#reach.open(document.session)
    const stored = source?.maySee(document) ? source.read(document.msgid) : undefined
    if (stored !== undefined) return { place: source!.placeOf(stored), source: source!, stored }
    work.bytes = bytes
    return undefined
  }
}

const lastMsOf = (planned: Segment): number => planned.runs[0]!.newestMs

/** Returns the index of the first of these documents that follows a position. */
function firstAfter(
  postings: Postings,
  numbers: readonly number[],
  after: SearchPosition | undefined
): number {
  let low = 0
  for (let high = numbers.length; after !== undefined && low < high;) {
    const middle = (low + high) >>> 1
    if (compare(after, postings.document(numbers[middle]!)) < 0) high = middle
    else low = middle + 1
  }
  return low
}
