import type { Background } from '@ringset/base/collections'
import type { WriteBatch } from '../write-batch.ts'
import type { StoredRows } from './stored-rows.ts'

/** Up to this many rows are added to a batch at once, which is about a millisecond of work. */
export const unpreparedRowsMax = 192
const rowsPerStep = 16

/** Adds many rows to a dedicated batch, in the background. Other batches proceed meanwhile. */
export class PreparedRows {
  readonly rows: ReadonlyMap<string, Buffer | undefined>
  readonly batch: WriteBatch
  #isDropped = false

  constructor(rows: PreparedRows['rows'], batch: WriteBatch) {
    this.rows = rows
    this.batch = batch
  }

  /** Calls `done` when the batch is complete, unless it was dropped. */
  start(stored: StoredRows, background: Background, done: () => void): void {
    const entries = this.rows.entries()
    background.run('checkpoint', () => {
      if (this.#isDropped) return false
      for (let i = 0; i < rowsPerStep; i++) {
        const { value: row } = entries.next()
        if (row === undefined) {
          done()
          return false
        }
        stored.stage(this.batch, row[0], row[1])
      }
      return true
    })
  }

  drop(): void {
    this.#isDropped = true
  }
}
