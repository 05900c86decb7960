import { existsSync, mkdirSync, readdirSync, readSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type DataFolder, dataFolder } from '@ringset/control/config'
import { openFile } from '@ringset/control/machine'
import { logFolder } from '../report/report-folder.ts'

/** How much of the end of each log is kept. A whole log may not fit in memory. */
const keptBytes = 64 * 1024 * 1024

/** Keeps the logs of all nodes, including nodes that were removed. */
export class LogKeeper {
  readonly #folder: DataFolder
  /** The initial size of each node's log, by node id. */
  readonly #starts = new Map<string, number>()

  /** @param fromNow if true, excludes earlier log output. */
  constructor(dataDirectory: string, fromNow = false) {
    this.#folder = dataFolder(dataDirectory)
    if (!fromNow) return
    for (const id of this.#nodes()) this.#starts.set(id, sizeOf(this.#folder.nodeLogFile(id)))
  }

  /** Copies the logs to the folder `logs` of a report. */
  keep(reportDirectory: string): void {
    const logs = logFolder(reportDirectory)
    mkdirSync(logs, { recursive: true })
    for (const id of this.#nodes()) {
      const file = this.#folder.nodeLogFile(id)
      const sizeBytes = sizeOf(file)
      const first = Math.max(this.#starts.get(id) ?? 0, sizeBytes - keptBytes)
      if (sizeBytes > first) copyFrom(file, first, join(logs, `${id}.log`))
    }
  }

  #nodes(): string[] {
    const { nodesFolder } = this.#folder
    return existsSync(nodesFolder) ? readdirSync(nodesFolder) : []
  }
}

function sizeOf(file: string): number {
  return statSync(file, { throwIfNoEntry: false })?.size ?? 0
}

function copyFrom(file: string, first: number, copy: string): void {
  const bytes = Buffer.alloc(sizeOf(file) - first)
  using log = openFile(file, 'r')
  writeFileSync(copy, bytes.subarray(0, readSync(log.descriptor, bytes, 0, bytes.length, first)))
}
