import { firstWhere } from '@ringset/base/collections'
import type { ListPosition } from '../state/stored-orders.ts'

/** The maximum chunk length. Longer chunks are split, so that an update moves few items. */
const chunkMax = 512

/** The conversations of one user, sorted. */
export class ConversationOrder {
  /** Each conversation's list position, or undefined if the conversation has nothing to show. */
  readonly #positions = new Map<string, ListPosition | undefined>()
  /** The sorted positions, divided into non-empty chunks. */
  readonly #chunks: ListPosition[][] = []
  #size = 0

  /** The number of conversations with a position. */
  get size(): number {
    return this.#size
  }

  has(session: string): boolean {
    return this.#positions.has(session)
  }

  /**
   * Repositions a conversation according to a timestamp.
   * @param atMs the sort timestamp, or undefined to hide the conversation.
   */
  set(session: string, atMs: number | undefined): void {
    const before = this.#positions.get(session)
    if (before !== undefined) this.#remove(before)
    const position = atMs === undefined ? undefined : { atMs, session }
    if (position !== undefined) this.#insert(position)
    this.#positions.set(session, position)
  }

  /** Returns up to `count` positions after `begin`, or from the start if `begin` is undefined. */
  after(begin: ListPosition | undefined, count: number): ListPosition[] {
    const found: ListPosition[] = []
    let [chunk, offset] = begin === undefined ? [0, 0] : this.#following(begin)
    for (; chunk < this.#chunks.length && found.length < count; chunk++) {
      found.push(...this.#chunks[chunk]!.slice(offset, offset + count - found.length))
      offset = 0
    }
    return found
  }

  #insert(position: ListPosition): void {
    const [chunk, offset] = this.#following(position)
    this.#chunks[chunk] ??= []
    const items = this.#chunks[chunk]
    items.splice(offset, 0, position)
    if (items.length > chunkMax) this.#chunks.splice(chunk + 1, 0, items.splice(chunkMax / 2))
    this.#size++
  }

  #remove(position: ListPosition): void {
    const [chunk, offset] = this.#following(position)
    const items = this.#chunks[chunk]!
    items.splice(offset - 1, 1)
    if (items.length === 0) this.#chunks.splice(chunk, 1)
    this.#size--
  }

  /** Returns the chunk for `position`, and the offset of the next position within that chunk. */
  #following(position: ListPosition): [number, number] {
    const isLater = ({ atMs, session }: ListPosition): boolean =>
      atMs < position.atMs || (atMs === position.atMs && session > position.session)
    const chunk = Math.max(firstWhere(this.#chunks, items => isLater(items[0]!)) - 1, 0)
    return [chunk, firstWhere(this.#chunks[chunk] ?? [], isLater)]
  }
}
