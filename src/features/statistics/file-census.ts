import { RingsetError } from '@ringset/base'
import { partitionOf } from '@ringset/protocol/features'
import type { PayloadOf } from '@ringset/protocol/packets'
import { fileRecords, keyIn } from '@ringset/protocol/records'
import type { RoutingTable } from '@ringset/routing-table'
import { compareAndSet, conflict, type Records } from '@ringset/services/records'
import { statisticsRecords } from './records.ts'

/** The leader of this owner's set runs the census. No user request depends on it. */
export const censusOwner = '#file-census'
/** The number of pages read sequentially per step. */
const pagesPerStep = 50

export type ScanRecords = (
  setId: string,
  request: PayloadOf<'RECORDS_SCAN'>
) => Promise<PayloadOf<'RECORDS_SCAN_OK'>>

/** A pass through the records of all sets. */
interface Pass {
  readonly layout: number
  readonly splits: number
  /** The sets that remain to be scanned. `after` is the page cursor within the first set. */
  readonly setIds: string[]
  after: string
}

const splitsOf = (table: RoutingTable): number => table.splits?.length ?? 0

/**
 * Routers count the files of a user whenever the user's file usage is written. The census rewrites
 * usage records that predate the statistics, or their user's tenant. It runs once after the
 * upgrade, and once after each split (ADR 391).
 */
export class FileCensus {
  readonly #records: Records
  readonly #scan: ScanRecords
  #countedSplits = -1
  #pass: Pass | undefined

  constructor(records: Records, scan: ScanRecords) {
    this.#records = records
    this.#scan = scan
  }

  /** Whether the routers' totals include all files, as of the last `refresh`. */
  isComplete(table: RoutingTable): boolean {
    return this.#countedSplits >= splitsOf(table)
  }

  /** Checks whether another process has completed the census. Rejects with a set's errors. */
  async refresh(table: RoutingTable): Promise<void> {
    if (this.isComplete(table)) return
    const result = await this.#records.collection(statisticsRecords.fileCensus).get(censusOwner)
    this.#countedSplits = result?.value ?? -1
  }

  /** Does the next part of the work. After a rejection, the next step retries the failed page. */
  async step(table: RoutingTable): Promise<void> {
    const sets = this.#records.requireSets()
    const [layout, splits] = [sets.layout, splitsOf(table)]
    // Restart if the layout changed, because a slot may have moved to a set that was already read.
    if (this.#pass?.layout !== layout || this.#pass.splits !== splits) {
      this.#pass = { layout, splits, setIds: sets.ids(), after: '' }
    }
    const pass = this.#pass
    const key = keyIn(fileRecords.usage)
    for (let pages = 0; pages < pagesPerStep && pass.setIds.length > 0; pages++) {
      const { records, next } = await this.#scan(pass.setIds[0]!, { key, after: pass.after })
      for (const { owner } of records) await this.#count(owner, partitionOf(owner, table))
      pass.after = next
      if (next === '') pass.setIds.shift()
    }
    if (pass.setIds.length > 0 || this.#records.requireSets().layout !== layout) return
    await this.#records.collection(statisticsRecords.fileCensus).put(censusOwner, '', splits)
    this.#countedSplits = splits
  }

  async #count(uid: string, partition: string): Promise<void> {
    const usages = this.#records.collection(fileRecords.usage)
    const counted = this.#records.collection(fileRecords.countedFiles)
    const isCounted = async () => (await counted.get(uid))?.value.partition === partition
    await compareAndSet(async () => {
      const usage = (await isCounted()) ? undefined : await usages.get(uid)
      if (usage === undefined) return true
      if (!(await usages.put(uid, '', usage.value, { version: usage.version }))) return conflict
      if (await isCounted()) return true
      throw new RingsetError(
        'ROUTER_BEHIND',
        'a set has not yet applied the addition of a new tenant'
      )
    })
  }
}
