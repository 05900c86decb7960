import { appendFile, mkdir, readdir, rm, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { type Clock, type Log, reasonOf, timeUnits } from '@ringset/base'
import { syncFolder } from '@ringset/control/machine'
import type { Difference } from '@ringset/raft'

export interface KeptRowsPorts {
  readonly log: Log
  readonly clock: Pick<Clock, 'wallMs'>
  readonly disk: { readonly spareBytes: number }
}

/**
 * The rows can contain messages and accounts, which retention and erasure do not reach here.
 * @limit Cluster: time for which differing rows are kept (ms) → their file is deleted
 */
const keptMs = 30 * 86_400_000

/**
 * The rows on which the replicas of a group disagreed, as this node found them while it was the
 * leader. Each pass has one file of JSON lines, with every replica's version of each row.
 */
export class KeptRows {
  readonly #ports: () => KeptRowsPorts
  readonly #folder: string
  #prunedMs = Number.NEGATIVE_INFINITY

  constructor(nodeFolder: string, ports: () => KeptRowsPorts) {
    this.#ports = ports
    this.#folder = join(nodeFolder, 'differing-rows')
  }

  /** Resolves to whether the rows are durable. Never rejects. */
  async keep(group: string, { pass, index, rows }: Difference): Promise<boolean> {
    const { log, disk } = this.#ports()
    const path = join(this.#folder, `${group}-${pass}.jsonl`)
    const lines = rows.map(({ key, values, outvoted }) => {
      const versions = [...values].map(([id, value]) => [id, value?.toString('base64') ?? null])
      return `${JSON.stringify({ index, key, outvoted, values: Object.fromEntries(versions) })}\n`
    })
    const text = lines.join('')
    try {
      if (text.length > disk.spareBytes) throw new Error('the disk is nearly full')
      await mkdir(this.#folder, { recursive: true, mode: 0o700 })
      await appendFile(path, text, { mode: 0o600, flush: true })
      for (const folder of [this.#folder, dirname(this.#folder)]) syncFolder(folder)
      return true
    } catch (error) {
      log.error('differing_rows_not_kept', { path, reason: reasonOf(error) })
      return false
    }
  }

  /** Deletes expired files, at most once an hour. Never rejects. */
  async prune(): Promise<void> {
    const { log, clock } = this.#ports()
    const wallMs = clock.wallMs()
    if (Math.abs(wallMs - this.#prunedMs) < timeUnits.h) return
    this.#prunedMs = wallMs
    try {
      for (const name of await readdir(this.#folder)) {
        const path = join(this.#folder, name)
        if (wallMs - (await stat(path)).mtimeMs > keptMs) await rm(path)
      }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return
      log.warn('differing_rows_not_pruned', { reason: reasonOf(error) })
    }
  }
}
