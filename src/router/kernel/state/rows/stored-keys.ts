import type { RowPage, RowRange } from '@ringset/raft'
import { type SlotSpace, slotOfKey } from '@ringset/routing-table'
import { groupPrefix, slotPrefix, slotRowName } from './row-keys.ts'
import type { RowCatalog, SlotRowKind } from './row-kind.ts'

type ReadRows = (range: RowRange, done: (page: RowPage) => void) => void

/** A scan that has encountered rows of other slots reads at least this much at a time. */
const skippingBytes = 32 * 1024

/**
 * Maps row keys to the keys used in the store. A split rewrites no rows: a name's row stays under
 * the prefix of the name's original slot forever. All other code uses keys that begin with the
 * current slot, and this class translates them.
 */
export class StoredKeys {
  readonly #catalog: RowCatalog
  #slotCount = 0
  /** The keys of the original slots sort below this string. */
  #originalEnd = groupPrefix

  constructor(catalog: RowCatalog) {
    this.#catalog = catalog
  }

  /** Sets the number of original slots. Must be called before translating a split slot's keys. */
  useSlotCount(slotCount: number): void {
    if (slotCount === this.#slotCount || slotCount === 0) return
    this.#slotCount = slotCount
    this.#originalEnd = slotPrefix(slotCount)
  }

  /** The key under which a row is stored. */
  of(key: string): string {
    if (key < this.#originalEnd || key >= groupPrefix) return key
    const { slot, kind } = slotRowName(key)
    return this.#prefixOf(slot, this.#catalog.slotRows(kind).kind) + key.slice(4)
  }

  /**
   * Reads a page of a range within one slot, with only the rows that belong to that slot in
   * `space`. Any other range is read as it is stored.
   */
  read(range: RowRange, space: SlotSpace, read: ReadRows, done: (page: RowPage) => void): void {
    const prefix = range.after.slice(0, 4)
    if (space.splits === undefined || range.after >= groupPrefix || !isWithin(range, prefix)) {
      read(range, done)
      return
    }
    const slot = Number.parseInt(prefix, 16)
    const pieces = this.#piecesOf(slot, range)
    const rows: [string, Buffer][] = []
    let sizeBytes = 0
    const readFrom = (piece: RowRange): void =>
      read(piece, page => {
        let after = piece.after
        for (const [key, value] of page.rows) {
          const next = this.#skipAfter(key, slot, space)
          after = next ?? key
          if (next !== undefined) continue
          rows.push([prefix + key.slice(4), value])
          sizeBytes += key.length + value.length
          if (sizeBytes >= range.maxBytes && piece.maxBytes > range.maxBytes) {
            return done({ rows, more: true })
          }
        }
        const maxBytes = Math.max(range.maxBytes, skippingBytes)
        const isOpen = page.more && after < piece.before
        const next = isOpen ? { ...piece, after, maxBytes } : pieces.shift()
        if (next === undefined || (rows.length > 0 && 2 * sizeBytes >= range.maxBytes)) {
          done({ rows, more: next !== undefined })
        } else readFrom(next)
      })
    readFrom(pieces.shift() ?? range)
  }

  #prefixOf(slot: number, kind: SlotRowKind): string {
    return slotPrefix(kind.of === 'slot' ? slot : slot % this.#slotCount)
  }

  /** Splits a range wherever consecutive row kinds are stored under different slot prefixes. */
  #piecesOf(slot: number, { after, before, maxBytes }: RowRange): RowRange[] {
    const [from, to] = [after.slice(4), before.slice(4)]
    const pieces: RowRange[] = []
    for (const kind of this.#catalog.slotKinds()) {
      const [first, end] = [`/${kind.name}/`, `/${kind.name}0`]
      if (end <= from || first >= to) continue
      const prefix = this.#prefixOf(slot, kind)
      const joined = pieces.at(-1)?.after.startsWith(prefix) ? pieces.pop() : undefined
      pieces.push({
        after: joined?.after ?? prefix + later(from, first),
        before: prefix + earlier(to, end),
        maxBytes
      })
    }
    return pieces
  }

  /** The key after which a scan continues if a row belongs to another slot; otherwise undefined. */
  #skipAfter(key: string, slot: number, space: SlotSpace): string | undefined {
    const { kind, id } = slotRowName(key)
    const { of } = this.#catalog.slotRows(kind).kind
    if (of === 'slot' || slotOfKey(of.nameOf(id), space) === slot) return undefined
    return key.slice(0, key.length - id.length) + (of.endOf?.(id) ?? id)
  }
}

const isWithin = ({ before }: RowRange, prefix: string): boolean =>
  prefix.length === 4 && before.startsWith(prefix)
const earlier = (a: string, b: string): string => [a, b].sort()[0]!
const later = (a: string, b: string): string => [a, b].sort()[1]!
