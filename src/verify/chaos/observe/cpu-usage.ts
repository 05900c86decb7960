import { cpus, totalmem } from 'node:os'
import { counted } from '@ringset/base'
import {
  busyShareBetween,
  type MachineCpu,
  type RunTimes,
  readMachineCpu,
  runTimesOf
} from '@ringset/control/machine'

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

/** CPU usage during one wait. */
export interface WaitUsage extends CpuUsage {
  /**
   * The longest time for which the drill itself did not run. A suspended virtual machine or a
   * blocked disk causes this without using a CPU.
   */
  readonly stalledMs?: number
}

/** The CPU usage in the phases of a drill. A value is null if the system does not report it. */
export interface DrillUsage {
  /** The average from the first message until all faults were repaired. */
  readonly processors: CpuUsage | null
  /** Whether the machine was saturated for some seconds before all faults were repaired. */
  readonly wasStarved?: boolean
  /** The same for the time from that repair until the final reads. */
  readonly wasStarvedAtEnd?: boolean
  cpuUsageDuring?(fromMs: number, untilMs: number): WaitUsage | null
}

export interface CpuMeterOptions {
  /** Process ids of the nodes on this machine. */
  nodes(): readonly number[]
  processors?(): MachineCpu
  /** The clock. Default: `performance.now`. */
  nowMs?(): number
  read?(pid: number | 'self'): RunTimes | undefined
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

/** A machine is calm if its CPUs are less busy than this, or if processes hardly wait for one. */
const calmShares = { busy: 0.6, wait: 0.2 }
/** A wait is far beyond what starvation explains if it is this many times as long. */
const farTimes = 5
/** Starvation can trigger an election or a reconnect, so it may explain this at any limit. */
const explainedLeastMs = 1_000
/** The shortest timeout of a request or a step. A shorter saturation cannot make one fail. */
const starvedMs = 5_000

/** The counters at one time. */
interface Reading extends MachineCpu, RunTimes {
  readonly atMs: number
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
    const { nodes, read = runTimesOf } = this.#options
    for (const pid of ['self' as const, ...nodes()]) {
      const { ranNs = 0, waitedNs = 0 } = read(pid) ?? {}
      const [ranBefore, waitedBefore] = this.#last.get(pid) ?? [0, 0]
      if (ranNs < ranBefore || ranNs === 0) continue
      this.#last.set(pid, [ranNs, waitedNs])
      this.#ranNs += ranNs - ranBefore
      this.#waitedNs += waitedNs - waitedBefore
    }
    const { processors = readMachineCpu, nowMs = () => performance.now() } = this.#options
    const waits = { ranNs: this.#ranNs, waitedNs: this.#waitedNs }
    this.#readings.push({ atMs: nowMs(), ...processors(), ...waits })
  }

  /** Returns the CPU usage so far, or null if the system does not report it. */
  use(): CpuUsage | null {
    this.look()
    return useBetween(this.#readings[0]!, this.#readings.at(-1)!)
  }

  /** CPU usage between the calls of `look` that enclose a period. Null if there are none. */
  during(fromMs: number, untilMs: number): WaitUsage | null {
    const first = this.#readings.findLastIndex(({ atMs }) => atMs <= fromMs)
    const last = this.#readings.findIndex(({ atMs }) => atMs >= untilMs)
    if (first < 0 || last <= first) return null
    const own = this.#readings.slice(first, last + 1)
    const use = useBetween(own[0]!, own.at(-1)!)
    const gapMs = own.reduce(
      (most, { atMs }, i) => Math.max(most, atMs - (own[i - 1]?.atMs ?? atMs)),
      0
    )
    return use && { ...use, stalledMs: Math.max(0, gapMs - lookEveryMs) }
  }

  /** @param readBackMs when the final reads began; 0 if they have not. */
  ofDrill(startMs: number, healedMs: number, readBackMs: number): DrillUsage {
    this.look()
    const load = this.during(startMs, healedMs)
    return {
      processors: load && {
        count: load.count,
        busyShare: load.busyShare,
        waitShare: load.waitShare
      },
      wasStarved: this.#wasStarved(0, healedMs),
      wasStarvedAtEnd: this.#wasStarved(healedMs, readBackMs || Number.POSITIVE_INFINITY),
      cpuUsageDuring: (fromMs, untilMs) => this.during(fromMs, untilMs)
    }
  }

  /** Whether any `starvedMs` that end in this period were saturated, or had no sample. */
  #wasStarved(fromMs: number, untilMs: number): boolean {
    const readings = this.#readings
    let first = 0
    return readings.some((last, i) => {
      while (first < i && last.atMs - readings[first + 1]!.atMs >= starvedMs) first++
      const lengthMs = last.atMs - readings[first]!.atMs
      if (last.atMs < fromMs || (readings[i - 1]?.atMs ?? 0) > untilMs || lengthMs < starvedMs)
        return false
      return first === i - 1 || isSaturated(useBetween(readings[first]!, last))
    })
  }
}

function useBetween(first: Reading, last: Reading): CpuUsage | null {
  const busyShare = busyShareBetween(first, last)
  if (busyShare === undefined) return null
  const waitedNs = last.waitedNs - first.waitedNs
  const readyNs = last.ranNs - first.ranNs + waitedNs
  return {
    count: last.count,
    busyShare,
    waitShare: readyNs === 0 ? null : waitedNs / readyNs
  }
}

/** Who is responsible for a missed deadline. `machine` means that it cannot be ruled out. */
export type Cause = 'build' | 'machine'

/**
 * Blames the build for a late wait only with evidence: the machine was calm, or the wait is far
 * longer than the measured starvation explains. A process that waits for a CPU for the share w of
 * its runnable time is slower by the factor 1 / (1 - w).
 */
export function causeOf(use: WaitUsage | null, tookMs: number, limitMs: number): Cause {
  if (use === null) return 'machine'
  const { busyShare, waitShare, stalledMs = 0 } = use
  const ms = tookMs - stalledMs
  const hasRoom = busyShare < calmShares.busy && !isSaturated(use)
  if (hasRoom || (waitShare ?? 1) <= calmShares.wait) return ms > limitMs ? 'build' : 'machine'
  const explainedMs = Math.max(limitMs, explainedLeastMs) / (1 - (waitShare ?? starvedWaitShare))
  return ms > farTimes * explainedMs ? 'build' : 'machine'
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
