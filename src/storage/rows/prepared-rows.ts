import type { WriteBatch } from '../write-batch.ts'
import type { StoredRows } from './stored-rows.ts'

/** About a millisecond of work. */
export const sliceRows = 96
/** A busy process has long turns, and must not fall behind its changes. */
const slicesMax = 24

/** Adds many rows to a batch of their own, a slice in each turn. Other batches pass meanwhile. */
export class PreparedRows {
  readonly rows: ReadonlyMap<string, Buffer | undefined>
  readonly batch: WriteBatch
  #turn: NodeJS.Immediate

  constructor(rows: PreparedRows['rows'], batch: WriteBatch, stored: StoredRows, done: () => void) {
    this.rows = rows
    this.batch = batch
    const entries = rows.entries()
    const addSlice = (): void => {
      for (let left = Math.max(sliceRows, rows.size / slicesMax); left > 0; left--) {
        const { value: row } = entries.next()
        if (row === undefined) {
          done()
          return
        }
        stored.stage(batch, row[0], row[1])
      }
      this.#turn = setImmediate(addSlice)
    }
    this.#turn = setImmediate(addSlice)
  }

  drop(): void {
    clearImmediate(this.#turn)
    this.batch.drop().catch(() => {})
  }
}
