import {
  controlGroupOf,
  machineTicks,
  type ReadKernel,
  runTimesOf,
  textOf
} from '@ringset/control/machine'

/**
 * How the recent time was spent. The first three fields are shares of the elapsed time, from 0 to
 * 1.
 */
export interface CpuShares {
  /** The fraction of time in which the main thread ran. */
  readonly running: number
  /** The fraction of time in which the main thread was runnable but waiting for a CPU. */
  readonly waiting: number
  /**
   * The fraction of time in which the host of this virtual machine gave its CPUs to other machines.
   */
  readonly stolen: number
  /** The share of the scheduler's periods in which the control group has exceeded its quota. */
  readonly throttled: number
}

const noShares: CpuShares = { running: 0, waiting: 0, stolen: 0, throttled: 0 }
const intervalMs = 10_000

type Totals = ReturnType<typeof totalsOf>

/** Measures why a process is starved of CPU. Only Linux reports it; elsewhere all shares are 0. */
export class CpuMeter {
  readonly #read: ReadKernel
  #before: { readonly atMs: number; readonly totals: Totals } | undefined
  #shares = noShares

  constructor(read: ReadKernel = textOf) {
    this.#read = read
  }

  /** Returns the shares of the last complete interval. Call it regularly. */
  shares(nowMs: number): CpuShares {
    const before = this.#before
    if (before !== undefined && nowMs - before.atMs < intervalMs) return this.#shares
    const totals = totalsOf(this.#read)
    this.#before = { atMs: nowMs, totals }
    if (before === undefined) return this.#shares
    const since = (name: keyof Totals): number => totals[name] - before.totals[name]
    const elapsedNs = (nowMs - before.atMs) * 1e6
    this.#shares = {
      running: since('ranNs') / elapsedNs,
      waiting: since('waitedNs') / elapsedNs,
      stolen: since('stolenTicks') / Math.max(since('ticks'), 1),
      throttled: since('throttledPeriods') / Math.max(since('periods'), 1)
    }
    return this.#shares
  }
}

/** See proc(5) and the kernel's documentation on scheduler bandwidth control. */
function totalsOf(read: ReadKernel) {
  const { ranNs = 0, waitedNs = 0 } = runTimesOf('self', read) ?? {}
  const ticks = machineTicks(read)
  const group = groupStatistics(read)
  return {
    ranNs,
    waitedNs,
    ticks: ticks.all,
    stolenTicks: ticks.stolen,
    periods: Number(/^nr_periods (\d+)/m.exec(group)?.[1] ?? 0),
    throttledPeriods: Number(/^nr_throttled (\d+)/m.exec(group)?.[1] ?? 0)
  }
}

/**
 * Reads `cpu.stat` for this process's cgroup, under cgroup v1 or v2. A container sees its own group
 * as the root.
 */
function groupStatistics(read: ReadKernel): string {
  const first = controlGroupOf(read, 'cpu')
  const root = first === undefined ? '/sys/fs/cgroup' : '/sys/fs/cgroup/cpu'
  const path = first ?? controlGroupOf(read) ?? ''
  return read(`${root}${path}/cpu.stat`) ?? read(`${root}/cpu.stat`) ?? ''
}
