import { readFileSync, rmSync } from 'node:fs'
import { RingsetError } from '@ringset/base'
import type { DataFolder } from '@ringset/control/config'
import { replaceFile } from '@ringset/control/machine'
import type { NodeProcess } from './node-process.ts'

/** The file cluster.json: what `up` started, for later commands. */
export interface ClusterRecord {
  readonly version: 1
  readonly cluster: string
  /** A random id, generated each time the cluster starts. */
  readonly startId?: string
  /** All nodes that were started and not removed by `down`. */
  readonly nodes: readonly NodeProcess[]
}

/**
 * Reads the cluster record. Returns undefined when no cluster was started from the folder. Throws
 * RECORD_DAMAGED when the file is malformed.
 */
export function readRecord(folder: DataFolder): ClusterRecord | undefined {
  let text: string
  try {
    text = readFileSync(folder.clusterFile, 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
  const record = parseRecord(text)
  if (record !== undefined) return record
  throw new RingsetError('RECORD_DAMAGED', `${folder.clusterFile} is malformed`, {
    file: folder.clusterFile
  })
}

function parseRecord(text: string): ClusterRecord | undefined {
  try {
    const record = JSON.parse(text) as ClusterRecord
    const whole =
      record.version === 1 &&
      record.nodes.every(({ id, pid }) => typeof id === 'string' && Number.isSafeInteger(pid))
    return whole ? record : undefined
  } catch {
    return undefined
  }
}

export function writeRecord(folder: DataFolder, record: ClusterRecord): void {
  replaceFile(folder.clusterFile, `${JSON.stringify(record, null, 2)}\n`)
}

export function removeRecord(folder: DataFolder): void {
  rmSync(folder.clusterFile, { force: true })
}
