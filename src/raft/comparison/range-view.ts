import type { HeldRows } from '../replica/held-rows.ts'
import type { ReplicaStore, RowPage } from '../replica/store.ts'
import type { KeyRange } from './comparison-api.ts'
import { type Row, sizeOf } from './comparison-codec.ts'

/** The rows of some ranges as of one log index, or the beginning of them. */
export interface RangeView {
  readonly rows: Row[]
  /** Set if the ranges are too large. The rows are then complete only up to this key. */
  readonly cut: string | undefined
}

type HeldRow = readonly [key: string, value: Buffer | undefined]

/** Sorts after every key that is valid text, because it is a noncharacter. */
export const endOfKeys = '\u{10ffff}'
/** The most held rows that one view encodes, which is about two milliseconds of work. */
const heldRowsMax = 512

/**
 * Reads ranges as of the last applied entry, while later entries are being applied. The store reads
 * its rows as they are now, and the changes that it does not have yet are copied now. So nothing
 * waits for a write, and no snapshot stays open.
 * @param ranges at least one. They must be in key order, and must not overlap.
 */
export function viewRanges(
  source: { readonly store: ReplicaStore; readonly rows: HeldRows },
  ranges: readonly KeyRange[],
  maxBytes: number,
  done: (view: RangeView) => void
): void {
  const keys = source.rows.heldKeys(key => isWithin(ranges, key)).sort(compareKeys)
  const held = keys.slice(0, heldRowsMax).map((key): HeldRow => [key, source.rows.get(key)])
  const cut = keys.length > heldRowsMax ? held.at(-1)![0] : undefined
  const read = cut === undefined ? ranges : rangesThrough(ranges, cut)
  const pages: RowPage[] = []
  let open = read.length
  for (const [at, { after, through }] of read.entries()) {
    source.store.readRange({ after, before: `${through}\0`, maxBytes }, page => {
      pages[at] = page
      if (--open > 0) return
      const partial = pages.findIndex(({ more }) => more)
      const stored = (partial < 0 ? pages : pages.slice(0, partial + 1)).flatMap(({ rows }) => rows)
      done(merged(stored, held, partial < 0 ? cut : stored.at(-1)![0], maxBytes))
    })
  }
}

/** The parts of sorted ranges up to and including a key. */
export function rangesThrough(ranges: readonly KeyRange[], key: string): KeyRange[] {
  return ranges
    .filter(({ after }) => compareKeys(after, key) < 0)
    .map(range => (compareKeys(range.through, key) > 0 ? { ...range, through: key } : range))
}

/** The parts of sorted ranges after a key. */
export function rangesAfter(ranges: readonly KeyRange[], key: string): KeyRange[] {
  return ranges
    .filter(({ through }) => compareKeys(through, key) > 0)
    .map(range => (compareKeys(range.after, key) < 0 ? { ...range, after: key } : range))
}

/** A binary search, because it runs for every held row. */
function isWithin(ranges: readonly KeyRange[], key: string): boolean {
  for (let low = 0, high = ranges.length; low < high;) {
    const middle = (low + high) >> 1
    if (compareKeys(key, ranges[middle]!.after) <= 0) high = middle
    else if (compareKeys(key, ranges[middle]!.through) > 0) low = middle + 1
    else return true
  }
  return false
}

/** Applies the held changes to the stored rows, up to the key `cut` or about `maxBytes`. */
function merged(
  stored: RowPage['rows'],
  held: readonly HeldRow[],
  cut: string | undefined,
  maxBytes: number
): RangeView {
  const rows: Row[] = []
  let sizeBytes = 0
  for (let s = 0, h = 0; s < stored.length || h < held.length;) {
    const order = !held[h] ? -1 : !stored[s] ? 1 : compareKeys(stored[s]![0], held[h]![0])
    if (order === 0) s++
    const [key, value] = order < 0 ? stored[s++]! : held[h++]!
    if (cut !== undefined && compareKeys(key, cut) > 0) break
    if (value === undefined) continue
    sizeBytes += sizeOf({ key, value })
    if (sizeBytes > maxBytes && rows.length > 0) return { rows, cut: rows.at(-1)!.key }
    rows.push({ key, value })
  }
  return { rows, cut }
}

/** The order of the store, by UTF-8 bytes. JavaScript's own order differs above U+D7FF. */
export function compareKeys(a: string, b: string): number {
  const length = Math.min(a.length, b.length)
  for (let at = 0; at < length; at++) {
    if (a.charCodeAt(at) !== b.charCodeAt(at)) return a.codePointAt(at)! - b.codePointAt(at)!
  }
  return a.length - b.length
}
