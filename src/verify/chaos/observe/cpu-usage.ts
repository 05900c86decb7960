import { cpus, totalmem } from 'node:os'
import { counted } from '@ringset/base/counted.ts'
import { textOf } from '@ringset/server/config/text-of.ts'
import { type CpuTimes, cpuTimes } from '../../traffic/calibration.ts'

/** CPU usage of the machine that runs the drill. */
export interface CpuUsage {
  readonly count: number
  /** The fraction of time in which any process used the CPUs, from 0 to 1. */
  readonly busyShare: number
  /**
   * Share of the runnable time in which the main threads of the drill and its nodes waited for a
   * CPU, 0 to 1. Null if the system does not report it, and for nodes on other machines.
   */
  readonly waitShare: number | null
}

export interface CpuMeterOptions {
  /** Process ids of the nodes on this machine. */
  nodes(): readonly number[]
  processors?(): CpuTimes
  /** The clock. Default: `performance.now`. */
  nowMs?(): number
  /**
   * Content of `/proc/PID/schedstat` for the main thread: nanoseconds on a CPU, and nanoseconds
   * runnable but waiting for one.
   */
  read?(pid: number | 'self'): string | undefined
}

/** The `look` interval, short enough to measure a recovery of a few hundred milliseconds. */
export const lookEveryMs = 200

/** At or above this utilization, the CPUs are considered fully busy. */
const fullBusyShare = 0.97
/**
 * The wait ratio that indicates contention. Processes that wake each other reach this wait ratio
 * even on two partly idle cores, so it applies only if the CPUs are fully busy. See
 * docs/operate/chaos.md for measurements.
 */
const contendedWaitShare = 0.5
/**
 * The wait ratio that indicates starvation. It applies even if CPUs are idle, since a quota or CPU
 * affinity may keep the drill from using them.
 */
const starvedWaitShare = 0.8

/** The CPU utilization thresholds for classifying a recovery as contended or calm. */
const recoveryShares = { contended: 0.85, calm: 0.6 }

/** The counters at one time. */
interface Reading {
  readonly atMs: number
  readonly count: number
  readonly idle: number
  readonly total: number
  readonly ranNs: number
  readonly waitedNs: number
}

/** Measures CPU usage from the time it is created. */
export class CpuMeter {
  readonly #options: CpuMeterOptions
  readonly #readings: Reading[] = []
  readonly #last = new Map<number | 'self', readonly [ranNs: number, waitedNs: number]>()
  #ranNs = 0
  #waitedNs = 0

  constructor(options: CpuMeterOptions) {
    this.#options = options
    this.look()
  }

  /**
   * Takes a sample. Call this often: when a process exits, its wait time since the last call is
   * lost.
   */
  look(): void {
    const { nodes, read = pid => textOf(`/proc/${pid}/schedstat`) } = this.#options
    for (const pid of ['self' as const, ...nodes()]) {
      const [ranNs = 0, waitedNs = 0] = (read(pid) ?? '').split(' ').map(Number)
      const [ranBefore, waitedBefore] = this.#last.get(pid) ?? [0, 0]
      if (ranNs < ranBefore || ranNs === 0) continue
      this.#last.set(pid, [ranNs, waitedNs])
      this.#ranNs += ranNs - ranBefore
      this.#waitedNs += waitedNs - waitedBefore
    }
    const { processors = cpus, nowMs = () => performance.now() } = this.#options
    const all = processors()
    const waits = { ranNs: this.#ranNs, waitedNs: this.#waitedNs }
    this.#readings.push({ atMs: nowMs(), count: all.length, ...cpuTimes(all), ...waits })
  }

  /** Returns the CPU usage so far, or null if the system does not report it. */
  use(): CpuUsage | null {
    this.look()
    return useBetween(this.#readings[0]!, this.#readings.at(-1)!)
  }

  /** CPU usage between the calls of `look` that enclose a period. Null if there are none. */
  during(fromMs: number, untilMs: number): CpuUsage | null {
    const first = this.#readings.findLast(({ atMs }) => atMs <= fromMs)
    const last = this.#readings.find(({ atMs }) => atMs >= untilMs)
    return first && last ? useBetween(first, last) : null
  }
}

function useBetween(first: Reading, last: Reading): CpuUsage | null {
  const total = last.total - first.total
  if (total <= 0) return null
  const waitedNs = last.waitedNs - first.waitedNs
  const readyNs = last.ranNs - first.ranNs + waitedNs
  return {
    count: last.count,
    busyShare: 1 - (last.idle - first.idle) / total,
    waitShare: readyNs === 0 ? null : waitedNs / readyNs
  }
}

/**
 * Uses CPU usage to explain a slow recovery. Returns `busy` if the machine's load explains the
 * delay, `calm` if it does not, and undefined if the data is inconclusive.
 * @param excess the recovery time divided by its limit.
 */
export function machineDuring(use: CpuUsage | null, excess: number): 'busy' | 'calm' | undefined {
  if (use === null) return undefined
  const { busyShare, waitShare } = use
  if (isSaturated(use)) return 'busy'
  if (busyShare < recoveryShares.calm) return 'calm'
  const isContended =
    busyShare >= recoveryShares.contended && (waitShare ?? 0) >= contendedWaitShare
  return isContended && excess * (1 - waitShare!) <= 1 ? 'busy' : undefined
}

/** Whether the machine was too busy for the timings to be meaningful. */
export function isSaturated(use: CpuUsage | null): boolean {
  if (use === null) return false
  const isFull = use.busyShare >= fullBusyShare
  if (use.waitShare === null) return isFull
  return use.waitShare >= (isFull ? contendedWaitShare : starvedWaitShare)
}

/** Describes the machine, such as `2 × Xeon, 8 GiB`. Timings are comparable only on one machine. */
export function machineText(): string {
  const processors = cpus()
  const memory = `${Math.round(totalmem() / 2 ** 30)} GiB`
  return `${processors.length} × ${processors[0]?.model.trim() || 'CPU'}, ${memory}`
}

/** Formats CPU usage, such as `2 cores, 88 % busy, runnable processes waited 12 % of the time`. */
export function useText({ count, busyShare, waitShare }: CpuUsage): string {
  const percent = (share: number): string => `${Math.round(share * 100)} %`
  const waits =
    waitShare === null ? '' : `, runnable processes waited ${percent(waitShare)} of the time`
  return `${counted(count, 'core')}, ${percent(busyShare)} busy${waits}`
}
