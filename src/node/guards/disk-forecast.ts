import { readdir, readFile, rename, stat, writeFile } from 'node:fs/promises'
import { hostname } from 'node:os'
import { type Log, timeUnits } from '@ringset/base'
import { emptyHash, extendHash, hashValue } from '@ringset/base/encoding'
import {
  type ClusterConfig,
  type DataFolder,
  type DiskHistory,
  diskHistory
} from '@ringset/control/config'
import { bootId } from '@ringset/control/machine'
import { dayOf } from '@ringset/protocol/features'
import {
  type DiskSample,
  daysUntilFull,
  growthDays,
  growthPerDay,
  samplesMax
} from './disk-growth.ts'

const sampleEveryMs = timeUnits.h
/** The longest outage after which earlier samples are still used to predict growth. */
const outageMaxDays = 2 * growthDays
/** The forecast reports no date that is more than this many days ahead. */
const horizonDays = 730

export interface DiskForecastOptions {
  readonly folder: DataFolder
  readonly nodeId: string
  /** The live configuration, which is updated in place. */
  readonly config: {
    readonly retention: Retention
    readonly storage: { readonly reserveBytes: number }
    readonly files: {
      readonly reserveBytes: number
      readonly folder?: string | undefined
      readonly s3: { readonly url?: string | undefined }
    }
  }
  readonly log: Log
  wallMs(): number
  /**
   * Returns the disk usage, or undefined until it is measured. `spareBytes` is the free space above
   * the reserve.
   */
  space(): { readonly usedBytes: number; readonly spareBytes: number } | undefined
}

type Retention = Pick<ClusterConfig['retention'], 'maxAgeMs' | 'tenants'>

export interface Forecast {
  /**
   * The id of the disk, equal for the nodes that share a file system. It may change when the
   * machine restarts.
   */
  readonly diskId: number
  /** The id of the first node in this data directory that uses the disk. */
  readonly diskName: string
  /** The daily growth of the data. Undefined while there are too few samples. */
  readonly growthBytesPerDay: number | undefined
  /** The time until only the reserve is free. Undefined if that is unknown, or over two years. */
  readonly fullInMs: number | undefined
}

/**
 * Keeps a daily sample of the disk in the folder of the node, and predicts when the disk will be
 * full. It needs no other process, so it also works on a node without routers, and while a set is
 * down.
 */
export class DiskForecast {
  readonly #options: DiskForecastOptions
  #samples: readonly DiskSample[] | undefined
  #last: { diskId: number; diskName: string; retainedBytes: number } | undefined
  #hasFiles = false
  #sampledAtMs = Number.NEGATIVE_INFINITY
  #isSampling = false

  constructor(options: DiskForecastOptions) {
    this.#options = options
  }

  /**
   * The forecast, based on the current free space and the current retention. Undefined before the
   * first sample.
   */
  get current(): Forecast | undefined {
    const space = this.#options.space()
    if (this.#last === undefined || space === undefined) return undefined
    const { diskId, diskName, retainedBytes } = this.#last
    const samples = this.#samples ?? []
    const { retention, files, storage } = this.#options.config
    const retentionDays = retentionMsOf(retention) / timeUnits.d
    // Uploads have a reserve of their own, and usually stop before messages do.
    const moreReserveBytes = this.#hasFiles ? files.reserveBytes - storage.reserveBytes : 0
    const spareBytes = space.spareBytes - Math.max(moreReserveBytes, 0)
    const days = daysUntilFull(samples, { spareBytes, retainedBytes, retentionDays })
    return {
      diskId,
      diskName,
      growthBytesPerDay: growthPerDay(samples, 'usedBytes'),
      fullInMs: days <= horizonDays ? Math.round(days * timeUnits.d) : undefined
    }
  }

  /** Returns `current` as metrics for the node status, omitting unknown values. */
  metrics(): Record<string, number> {
    const { diskId, growthBytesPerDay, fullInMs } = this.current ?? {}
    return {
      ...(diskId !== undefined && { disk_id: diskId }),
      ...(growthBytesPerDay !== undefined && { disk_growth_bytes_per_day: growthBytesPerDay }),
      ...(fullInMs !== undefined && { disk_full_in_ms: fullInMs })
    }
  }

  /**
   * Takes a sample if one is due. It never rejects.
   * @param ownBytes returns the size of this node's data that is subject to retention.
   */
  async check(ownBytes: () => number): Promise<void> {
    const atMs = this.#options.wallMs()
    const space = this.#options.space()
    if (this.#isSampling || !space || Math.abs(atMs - this.#sampledAtMs) < sampleEveryMs) return
    this.#sampledAtMs = atMs
    this.#isSampling = true
    try {
      await this.#sample(atMs, space.usedBytes, ownBytes())
    } catch (error) {
      this.#options.log.warn('disk_history_not_saved', { error })
    } finally {
      this.#isSampling = false
    }
  }

  async #sample(atMs: number, usedBytes: number, ownBytes: number): Promise<void> {
    const { folder, nodeId } = this.#options
    const diskId = await diskIdOf(folder.nodeFolder(nodeId))
    const { files } = this.#options.config
    const diskOfFiles = await diskIdOf(files.folder ?? folder.filesFolder).catch(() => undefined)
    this.#hasFiles = !files.s3.url && diskOfFiles === diskId
    const others = await this.#othersOn(diskId, atMs)
    const retainedBytes = others.reduce((sum, other) => sum + other.ownBytes, ownBytes)
    const day = dayOf(atMs)
    const known = this.#samples ?? (await this.#read(nodeId))?.samples ?? []
    const isRecent = known.some(one => one.day < day && one.day >= day - outageMaxDays)
    const earlier = isRecent ? known.filter(one => one.day < day) : []
    // Compactions and backups need space only for a while, so each day's lowest usage is recorded.
    const lower = known.find(one => one.day === day && one.usedBytes <= usedBytes)
    const samples = [...earlier.slice(1 - samplesMax), lower ?? { day, usedBytes, retainedBytes }]
    const diskName = [nodeId, ...others.map(({ id }) => id)].sort()[0]!
    this.#samples = samples
    this.#last = { diskId, diskName, retainedBytes }
    const path = folder.diskHistoryFile(nodeId)
    const file: DiskHistory = { atMs, ownBytes, samples }
    await writeFile(`${path}.new`, JSON.stringify(file), { mode: 0o600, flush: true })
    await rename(`${path}.new`, path)
  }

  /** The other nodes of the data directory that have used this disk within the last day. */
  async #othersOn(diskId: number, atMs: number): Promise<(DiskHistory & { id: string })[]> {
    const { folder, nodeId } = this.#options
    const others = []
    for (const id of await readdir(folder.nodesFolder)) {
      const file = id === nodeId ? undefined : await this.#read(id)
      const isRecent = file !== undefined && Math.abs(atMs - file.atMs) <= timeUnits.d
      if (isRecent && (await diskIdOf(folder.nodeFolder(id))) === diskId) {
        others.push({ ...file, id })
      }
    }
    return others
  }

  /** A missing or damaged file is treated as an empty history. */
  async #read(nodeId: string): Promise<DiskHistory | undefined> {
    try {
      const text = await readFile(this.#options.folder.diskHistoryFile(nodeId), 'utf8')
      return diskHistory.parse(JSON.parse(text))
    } catch {
      return undefined
    }
  }
}

/** The longest age-based retention period. Infinite if the cluster or a tenant has none. */
function retentionMsOf({ maxAgeMs, tenants }: Retention): number {
  const ages = [maxAgeMs, ...tenants.map(tenant => tenant.maxAgeMs)]
  return Math.max(...ages.map(ageMs => ageMs || Number.POSITIVE_INFINITY))
}

/**
 * Returns an id for the disk. It uses the kernel's boot id, because containers on one machine share
 * that id but have different hostnames.
 */
async function diskIdOf(directory: string): Promise<number> {
  const machine = bootId() ?? hostname()
  return hashValue(extendHash(emptyHash, `${machine} ${(await stat(directory)).dev}`))
}
