import { createHmac } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { open, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import type { Log } from '@ringset/base'
import type { Current } from '@ringset/net'
import {
  oldestLevel,
  type RoutingTable,
  type TableKeeper,
  type TableView
} from '@ringset/routing-table'
import { decodeTable } from '@ringset/routing-table/codec'

/**
 * Minimum interval between writes. Slot moves create many tables per second, and each replaced file
 * causes disk syncs.
 */
const restMs = 1_000
const macBytes = 32
export const tableFileName = 'table.bin'

/**
 * Stores the newest table on disk, with a delay of up to a second, so that a restarted node can
 * route requests without the arbiters. This is only a cache: an older file is valid, and a damaged
 * file is ignored. A file of another cluster is also ignored, because the node would then reject
 * the tables of its own cluster. To detect such a file, the table is preceded by an HMAC keyed with
 * the cluster secret.
 */
export class TableCache {
  readonly #path: string
  readonly #secrets: Current<readonly Buffer[]>
  readonly #log: Log
  #pending: Buffer | undefined
  #writing: Promise<void> | undefined
  readonly #closing = new AbortController()

  constructor(path: string, secrets: Current<readonly Buffer[]>, keeper: TableKeeper, log: Log) {
    this.#path = path
    this.#secrets = secrets
    this.#log = log
    try {
      const file = readFileSync(path)
      const encoded = file.subarray(macBytes)
      const own = secrets.value.some(buffer =>
        macOf(buffer, encoded).equals(file.subarray(0, macBytes))
      )
      const adoption = own ? keeper.adopt(encoded) : 'foreign'
      if (adoption !== 'adopted' && adoption !== 'same')
        log.warn('table_cache_ignored', { file: path, adoption })
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    }
    const store = ({ table, encoded }: TableView): void => {
      // Do not cache a table that is too old: it would stop the node even after the cluster was
      // upgraded.
      if (table === undefined || table.level < oldestLevel) return
      this.#pending = encoded
      this.#writing ??= this.#write()
    }
    keeper.onAdopted(store)
    secrets.onChange(() => store(keeper.view()))
  }

  /** Resolves when all adopted tables are written. */
  async close(): Promise<void> {
    this.#closing.abort()
    await this.#writing
  }

  async #write(): Promise<void> {
    while (this.#pending !== undefined) {
      const encoded = this.#pending
      this.#pending = undefined
      const draft = `${this.#path}.draft`
      try {
        const file = await open(draft, 'w', 0o600)
        await file.writeFile(Buffer.concat([macOf(this.#secrets.value[0]!, encoded), encoded]))
        await file.close()
        await rename(draft, this.#path)
      } catch (error) {
        this.#log.warn('table_cache_failed', { error: String(error) })
      }
      const { signal } = this.#closing
      await pause(restMs, undefined, { signal, ref: false }).catch(() => {})
    }
    this.#writing = undefined
  }
}

/** The signature that precedes the table in the file. */
export function macOf(secret: Buffer, encoded: Buffer): Buffer {
  return createHmac('sha256', secret).update('ringset table cache').update(encoded).digest()
}

/**
 * The table in a node's folder, for tools that do not know its secret. Undefined if the file is
 * missing or damaged.
 */
export function cachedTableIn(nodeFolder: string): RoutingTable | undefined {
  try {
    return decodeTable(readFileSync(join(nodeFolder, tableFileName)).subarray(macBytes))
  } catch {
    return undefined
  }
}
