import { access, constants, statfs } from 'node:fs/promises'
import type { Log, Metrics } from '@ringset/base'
import { type DiskFault, diskFaults, faultOf } from '@ringset/control/machine'

export interface DiskGuardOptions {
  readonly directory: string
  /** Below this much free space, the disk counts as nearly full. 0 disables the check. */
  readonly reserveBytes: number
  readonly log: Log
  readonly metrics: Metrics
  nowMs(): number
  /** @returns the groups whose leadership is moving to a replica with enough free disk space. */
  handOver(): readonly string[]
  space?(directory: string): Promise<DiskSpace>
}

interface DiskSpace {
  readonly freeBytes: number
  readonly sizeBytes: number
  readonly fault?: DiskFault | undefined
}

/** The delay between leadership transfers, because each failed attempt briefly blocks its group. */
const restMs = 10_000
/** The free space must exceed the reserve by this share before the disk counts as free again. */
const marginShare = 0.1

/**
 * Monitors the free space of the data directory. A full disk would stop the process, so when space
 * runs low, the node's routers reject messages and its leaders transfer leadership. Operations that
 * free space, or need very little, continue.
 */
export class DiskGuard {
  readonly #options: DiskGuardOptions
  readonly #space: (directory: string) => Promise<DiskSpace>
  #low = false
  #spareBytes = Number.POSITIVE_INFINITY
  #usedBytes: number | undefined
  #checking = false
  #restUntilMs = Number.NEGATIVE_INFINITY

  constructor(options: DiskGuardOptions) {
    this.#options = options
    this.#space = options.space ?? spaceOf
  }

  /** Free space beyond the reserve. Infinite until it is known. */
  get spareBytes(): number {
    return this.#spareBytes
  }

  /** The result of the last check; undefined until the first check. */
  get space(): { usedBytes: number; spareBytes: number } | undefined {
    const usedBytes = this.#usedBytes
    return usedBytes === undefined ? undefined : { usedBytes, spareBytes: this.#spareBytes }
  }

  /** Whether the disk is nearly full. */
  get low(): boolean {
    return this.#low
  }

  /**
   * Must be called every second. Only one check runs at a time, because a failing disk may not
   * respond.
   */
  async check(): Promise<void> {
    if (this.#checking) return
    this.#checking = true
    try {
      this.#judge(await this.#space(this.#options.directory))
    } catch (error) {
      this.#options.log.warn('disk_space_unknown', { error })
    } finally {
      this.#checking = false
    }
  }

  #judge({ freeBytes, sizeBytes, fault }: DiskSpace): void {
    const { reserveBytes, log, metrics, nowMs, handOver } = this.#options
    metrics.gauge('disk_free_bytes', freeBytes)
    metrics.gauge('disk_size_bytes', sizeBytes)
    for (const [code, { gauge }] of Object.entries(diskFaults)) {
      metrics.gauge(gauge, Number(code === fault))
    }
    this.#spareBytes = Math.max(0, freeBytes - reserveBytes)
    this.#usedBytes = sizeBytes - freeBytes
    const low = freeBytes < reserveBytes + (this.#low ? reserveBytes * marginShare : 0)
    metrics.gauge('disk_nearly_full', Number(low))
    if (low !== this.#low) {
      this.#low = low
      if (low) log.error('disk_nearly_full', { freeBytes, reserveBytes })
      else log.info('disk_has_room', { freeBytes })
    }
    if (!low || nowMs() < this.#restUntilMs) return
    const groups = handOver()
    if (groups.length === 0) return
    this.#restUntilMs = nowMs() + restMs
    log.warn('leaders_leave_full_disk', { groups })
  }
}

/** As in `df`, the blocks that are reserved for root count neither as free nor as used. */
async function spaceOf(directory: string): Promise<DiskSpace> {
  const stats = await statfs(directory)
  const { bavail, bfree, blocks, bsize } = stats
  const refusal = await access(directory, constants.W_OK).catch(error => error.code)
  const fault = faultOf(stats, refusal === 'EROFS')
  return { freeBytes: bavail * bsize, sizeBytes: (blocks - bfree + bavail) * bsize, fault }
}
