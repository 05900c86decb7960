import { execFile } from 'node:child_process'
import { availableParallelism, freemem, totalmem } from 'node:os'
import { controlGroupOf, type ReadKernel, readMachineCpu, textOf } from '@ringset/control/machine'

export interface HostReading {
  /** The number of CPUs that this process may use. */
  readonly processors: number
  /** CPU time across all of the machine's CPUs since boot. */
  readonly busyMs: number
  readonly idleMs: number
  /** In a container with a memory limit, both memory values refer to that limit. */
  readonly memoryBytes: number
  readonly availableBytes: number
}

/** CPU time and memory of the machine. */
export function readHost(): HostReading {
  const { busyMs, idleMs } = readMachineCpu()
  const limitBytes = Math.min(
    process.constrainedMemory() || Number.POSITIVE_INFINITY,
    inheritedLimitBytes()
  )
  const isLimited = limitBytes < totalmem()
  return {
    processors: availableParallelism(),
    busyMs,
    idleMs,
    memoryBytes: isLimited ? limitBytes : totalmem(),
    // Use the RSS rather than the cgroup's usage, which includes reclaimable page cache.
    availableBytes: isLimited
      ? Math.max(0, Math.min(freeBytes(), limitBytes - process.memoryUsage.rss()))
      : freeBytes()
  }
}

const vmStatEveryMs = 5_000
const vmStat = { atMs: Number.NEGATIVE_INFINITY, bytes: undefined as number | undefined }

/**
 * The memory that programs can get without swapping. On macOS, `freemem` counts only unused pages,
 * of which a healthy machine has few, so this returns the latest figure of `vm_stat`.
 */
function freeBytes(): number {
  if (process.platform === 'darwin' && performance.now() - vmStat.atMs > vmStatEveryMs) {
    vmStat.atMs = performance.now()
    execFile('/usr/bin/vm_stat', (_, output) => {
      vmStat.bytes = reclaimableBytes(output)
    })
  }
  return vmStat.bytes ?? freemem()
}

/** Reads the output of `vm_stat`: the free pages, the file cache, and purgeable memory. */
export function reclaimableBytes(output: string): number | undefined {
  const pages = ['Pages free', 'File-backed pages', 'Pages purgeable'].map(name =>
    Number(new RegExp(`^${name}: +(\\d+)`, 'm').exec(output)?.[1])
  )
  const pageBytes = Number(/page size of (\d+) bytes/.exec(output)?.[1])
  return pages.reduce((sum, count) => sum + count * pageBytes, 0) || undefined
}

/**
 * The lowest memory limit of the control groups above this process, such as a systemd slice. Node
 * reads only its own group's limit.
 */
export function inheritedLimitBytes(read: ReadKernel = textOf): number {
  const names = controlGroupOf(read)?.split('/') ?? []
  const limits = names.map((_, i) => {
    const text = read(`/sys/fs/cgroup${names.slice(0, i + 1).join('/')}/memory.max`)
    return Number(text) || Number.POSITIVE_INFINITY
  })
  return Math.min(...limits)
}
