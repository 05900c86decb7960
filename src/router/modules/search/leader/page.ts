import {
  compare,
  placeText,
  type SearchPosition,
  type SearchQuery
} from '@ringset/protocol/features'
import { isContent, type Message, messageBytes, type PayloadOf } from '@ringset/protocol/packets'
import type { RowWork } from '#kernel/state/rows/row-work.ts'

/** The price of a unit of `SearchQuery.takeWork`. */
const textCostShare = 1 / 8
/** A part of a page ends after this much work: about 2,000 short messages. */
const workBytesMax = 384 * 1024

export interface PageOptions {
  readonly query: SearchQuery
  readonly after: SearchPosition | undefined
  readonly limit: number
  readonly limitBytes: number
}

interface Result extends SearchPosition {
  readonly message: Message
}

/**
 * One response of a search. It has two parts, the routers' messages and then the archive's, each of
 * which is examined newest first.
 */
export class Page {
  readonly options: PageOptions
  /** Messages after this position are left to the next page. Undefined if there are none. */
  end: SearchPosition | undefined
  /** Whether an archived message could not be examined. */
  isPartial = false
  readonly #work: RowWork
  readonly #examined = new Set<string>()
  readonly #results: Result[] = []
  #part = { results: 0, sizeBytes: 0, startBytes: Number.NaN }

  constructor(options: PageOptions, work: RowWork) {
    this.options = options
    this.#work = work
  }

  get isPartFull(): boolean {
    const { results, sizeBytes, startBytes } = this.#part
    const isCostly = this.#work.ofRequest - startBytes >= workBytesMax
    return isCostly || sizeBytes >= this.options.limitBytes || results >= this.options.limit
  }

  beginPart(): void {
    this.#part = { results: 0, sizeBytes: 0, startBytes: Number.NaN }
  }

  /** Whether a position belongs to this page. */
  covers(place: SearchPosition): boolean {
    const { after } = this.options
    return (!after || compare(after, place) < 0) && (!this.end || compare(place, this.end) <= 0)
  }

  endAt(place: SearchPosition): void {
    if (this.end === undefined || compare(place, this.end) < 0) this.end = place
  }

  /** Adds a message if it matches. @param show returns the message as the user sees it. */
  examine(place: SearchPosition, show: () => Message): void {
    const { size } = this.#examined
    if (this.#examined.add(`${place.msgid}/${place.session}`).size === size) return
    // Opening the sessions does not count, so that every page makes progress.
    this.#part.startBytes ||= this.#work.ofRequest
    const { query } = this.options
    const message = show()
    const matches = isContent(message) && query.finds(message)
    this.#work.bytes += query.takeWork() * textCostShare
    if (!matches) return
    this.#results.push({ atMs: place.atMs, session: place.session, msgid: place.msgid, message })
    this.#part.results++
    this.#part.sizeBytes += messageBytes(message)
  }

  answer(): PayloadOf<'SEARCH_OK'> {
    const { limit, limitBytes } = this.options
    const found = this.#results.filter(result => this.covers(result)).sort(compare)
    let count = 0
    for (let bytes = 0; count < Math.min(found.length, limit) && bytes < limitBytes; count++) {
      bytes += messageBytes(found[count]!.message)
    }
    const end = count < found.length ? found[count - 1] : this.end
    return {
      results: found.slice(0, count).map(({ session, message }) => ({ session, message })),
      next: end ? placeText(end) : '',
      isPartial: this.isPartial,
      costBytes: Math.ceil(this.#work.ofRequest)
    }
  }
}
