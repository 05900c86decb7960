import type { RowPage, RowRange } from '../../replica/store.ts'
import type { Level } from '../level.ts'
import type { PointReads } from '../reads/point-reads.ts'
import { rowDamaged, unseal } from '../seal.ts'
import { isDamage } from '../storage-errors.ts'

/** Number of rows read from the database at once. */
const sliceRows = 256
const noValue = Buffer.alloc(0)

/** The damaged row, or the last row before a damaged part of unknown extent. */
export type Unreadable = { readonly key: string } | { readonly after: string }

interface RangeReadParts {
  readonly level: Level
  readonly reads: Pick<PointReads, 'walk'>
  /** Prefix of the rows' database keys. */
  readonly prefix: Buffer
  /** Whether to continue without the unreadable data. */
  passesOver(error: Error, where: Unreadable): boolean
  /** Whether a row that fails its checksum is returned empty, instead of failing the read. */
  readonly emptiesDamaged: boolean
}

/** A store's in-flight range reads. */
export class RangeReads {
  readonly #database: Pick<RangeReadParts, 'level' | 'reads'>
  readonly #passesOver: RangeReadParts['passesOver']
  readonly #unreadable: (error: Error) => void
  readonly #reading = new Set<Promise<void>>()
  #closed = false

  /** @param unreadable called when rows cannot be read back. It stops the process. */
  constructor(
    { level, reads }: Pick<RangeReadParts, 'level' | 'reads'>,
    passesOver: RangeReadParts['passesOver'],
    unreadable: (error: Error) => void
  ) {
    this.#database = { level, reads }
    this.#passesOver = passesOver
    this.#unreadable = unreadable
  }

  /** @param prefix the prefix of the rows' database keys. */
  read(
    prefix: Buffer,
    range: RowRange,
    done: (page: RowPage) => void,
    emptiesDamaged: boolean
  ): void {
    const parts = { ...this.#database, passesOver: this.#passesOver, prefix, emptiesDamaged }
    const page = range.probes ? probe(parts, range.probes) : readLevelRange(parts, range)
    const reading = page.then(
      page => {
        if (!this.#closed) done(page)
      },
      error => {
        if (!this.#closed) this.#unreadable(error)
      }
    )
    this.#reading.add(reading)
    void reading.then(() => this.#reading.delete(reading))
  }

  /** Cancels all reads, and waits until they no longer use the database. */
  async close(): Promise<void> {
    this.#closed = true
    await Promise.all(this.#reading)
  }
}

/** Reads a page of rows. Throws database errors, and DATA_DAMAGED. */
async function readLevelRange(parts: RangeReadParts, range: RowRange): Promise<RowPage> {
  const { prefix, passesOver } = parts
  const rows: [string, Buffer][] = []
  let bytes = 0
  for await (const slice of slicesOf(parts, range)) {
    for (const [rowKey, sealed] of slice) {
      const key = rowKey.toString('utf8', prefix.length)
      let value = unseal(rowKey, sealed)
      if (value === undefined) {
        const error = rowDamaged(key)
        if (passesOver(error, { key })) continue
        if (!parts.emptiesDamaged) throw error
        value = Buffer.alloc(0)
      }
      bytes += key.length + value.length
      if (rows.length > 0 && bytes > range.maxBytes) {
        await mustBeWhole(parts, range.after, rows.at(-1)![0])
        return { rows, more: true }
      }
      rows.push([key, value])
    }
  }
  return { rows, more: false }
}

/** Finds the first key of each part with one iterator. Throws like `readLevelRange`. */
async function probe(
  { level, reads, prefix }: RangeReadParts,
  parts: NonNullable<RowRange['probes']>
): Promise<RowPage> {
  const rows: [string, Buffer][] = []
  if (parts.length === 0) return { rows, more: false }
  const keyOf = (key: string): Buffer => Buffer.concat([prefix, Buffer.from(key, 'utf8')])
  const [first, end] = [keyOf(parts[0]!.after), keyOf(parts.at(-1)!.before)]
  await using iterator = level.keys({ gte: first, lte: end, fillCache: false })
  const walk = reads.walk({ gte: first, lt: end })
  const seek = async (key: Buffer, count: number): Promise<Buffer | undefined> => {
    walk.skipTo(key)
    await walk.verify(count)
    iterator.seek(key)
    return (await iterator.nextv(count))[0]
  }
  let found: Buffer | undefined = first
  for (const { after, before } of parts) {
    const from = keyOf(`${after}\0`)
    if (found.compare(from) < 0) found = await seek(from, 1)
    if (found === undefined) return { rows, more: false }
    if (found.compare(keyOf(before)) < 0)
      rows.push([found.toString('utf8', prefix.length), noValue])
  }
  // LevelDB reports a table that it has skipped only at the end of an iteration.
  await seek(end, 2)
  return { rows, more: false }
}

/**
 * The rows as stored. LevelDB skips a damaged block and throws in place of the last slice. If the
 * caller accepts the gap, the rest is read row by row.
 */
async function* slicesOf(
  { level, reads, prefix, passesOver }: RangeReadParts,
  { after, before, maxBytes }: RowRange
): AsyncGenerator<[Buffer, Buffer][]> {
  const lt = Buffer.concat([prefix, Buffer.from(before, 'utf8')])
  let gt: Buffer = Buffer.concat([prefix, Buffer.from(after, 'utf8')])
  const walk = reads.walk({ gte: gt, lt })
  for (let size = sliceRows; ; size = 1) {
    const iterator = level.iterator({ gt, lt, fillCache: false, highWaterMarkBytes: maxBytes })
    try {
      for (;;) {
        if (size > 1) await walk.verify(size, maxBytes)
        const slice = await iterator.nextv(size)
        walk.returned(slice)
        if (slice.length === 0) return
        yield slice
        gt = slice.at(-1)![0]
      }
    } catch (error) {
      if (size === 1 && isDamage(error)) return
      const last = gt.toString('utf8', prefix.length)
      if (!passesOver(error as Error, { after: last })) throw error
    } finally {
      await iterator.close()
    }
  }
}

/**
 * Verifies that no block was skipped, by rereading the keys up to `last`. LevelDB reports an
 * unreadable block only at the end of an iteration.
 */
async function mustBeWhole(
  { level, prefix, passesOver }: RangeReadParts,
  after: string,
  last: string
): Promise<void> {
  const gt = Buffer.concat([prefix, Buffer.from(after, 'utf8')])
  const lte = Buffer.concat([prefix, Buffer.from(last, 'utf8')])
  try {
    await level.keys({ gt, lte, fillCache: false }).all()
  } catch (error) {
    if (!passesOver(error as Error, { after })) throw error
  }
}
