import type { HeldRows } from '../replica/held-rows.ts'
import type { ReplicaStore, RowPage } from '../replica/store.ts'
import { type Question, type Row, sizeOf } from './comparison-codec.ts'

/** The rows of a range as of one log index, or the beginning of them. */
export interface RangeView {
  readonly rows: Row[]
  /** Set if the range is too large. The rows are then complete only up to this key. */
  readonly cut: string | undefined
}

type Range = Pick<Question, 'after' | 'through'>
type HeldRow = readonly [key: string, value: Buffer | undefined]

/** Sorts after every key that is valid text, because it is a noncharacter. */
export const endOfKeys = '\u{10ffff}'
/** The most held rows that one view encodes, which is about two milliseconds of work. */
const heldRowsMax = 512

/**
 * Reads a range as of the last applied entry, while later entries are being applied. The store
 * reads its rows as they are now, and the changes that it does not have yet are copied now. So
 * nothing waits for a write, and no snapshot stays open.
 */
export function viewRange(
  source: { readonly store: ReplicaStore; readonly rows: HeldRows },
  { after, through = endOfKeys }: Range,
  maxBytes: number,
  done: (view: RangeView) => void
): void {
  const isWithin = (key: string): boolean =>
    compareKeys(key, after) > 0 && compareKeys(key, through) <= 0
  const keys = source.rows.heldKeys(isWithin).sort(compareKeys)
  const held = keys.slice(0, heldRowsMax).map((key): HeldRow => [key, source.rows.get(key)])
  const cut = keys.length > heldRowsMax ? held.at(-1)![0] : undefined
  source.store.readRange({ after, before: `${cut ?? through}\0`, maxBytes }, page =>
    done(merged(page, held, page.more ? page.rows.at(-1)![0] : cut, maxBytes))
  )
}

/** Applies the held changes to the stored rows, up to the key `cut` or about `maxBytes`. */
function merged(
  { rows: stored }: RowPage,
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
