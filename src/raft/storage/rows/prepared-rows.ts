import type { WriteBatch } from '../write-batch.ts'
import type { StoredRows } from './stored-rows.ts'

/** The number of rows per slice, which is about a millisecond of work. */
export const sliceRows = 192
/** The limit on slices, so that a busy process with long event loop turns does not fall behind. */
const slicesMax = 24

/**
 * Adds many rows to a dedicated batch, one slice per event loop turn. Other batches proceed in the
 * meantime.
 */
export class PreparedRows {
  readonly rows: ReadonlyMap<string, Buffer | undefined>
  readonly batch: WriteBatch
  #turn: NodeJS.Immediate

  constructor(rows: PreparedRows['rows'], batch: WriteBatch, stored: StoredRows, done: () => void) {
    this.rows = rows
    this.batch = batch
    const keys = [...rows.keys()]
    const values = [...rows.values()]
    const count = Math.max(sliceRows, Math.ceil(keys.length / slicesMax))
    let next = 0
    const addSlice = (): void => {
      for (const end = Math.min(next + count, keys.length); next < end; next++) {
        stored.stage(batch, keys[next]!, values[next])
      }
      if (next === keys.length) done()
      else this.#turn = setImmediate(addSlice)
    }
    this.#turn = setImmediate(addSlice)
  }

  drop(): void {
    clearImmediate(this.#turn)
  }
}
