import { cpus, totalmem } from 'node:os'
import { counted } from '@ringset/core/base/counted.ts'
import { textOf } from '@ringset/server/config/text-of.ts'
import { type Processors, processorTimes } from '../../traffic/calibration.ts'

/** Use of the processors of the machine on which the drill runs. */
export interface ProcessorUse {
  readonly count: number
  /** Share of time in which they were used by any process, 0 to 1. */
  readonly busyShare: number
  /**
   * Share of the runnable time in which the main threads of the drill and its nodes waited for a
   * processor, 0 to 1. Null if the system does not report it, and for nodes on other machines.
   */
  readonly waitShare: number | null
}

export interface ProcessorMeterOptions {
  /** Process ids of the nodes on this machine. */
  nodes(): readonly number[]
  processors?(): Processors
  /**
   * Content of `/proc/PID/schedstat` for the main thread: nanoseconds on a processor, and
   * nanoseconds runnable but waiting for one.
   */
  read?(pid: number | 'self'): string | undefined
}

/** From this on, the processors have no idle time. */
const fullBusyShare = 0.97
/**
 * Processes that wake each other reach this share on two cores with idle time, so it counts only
 * without idle time. See docs/operate/chaos.md for measurements.
 */
const contendedWaitShare = 0.5
/** Counts also with idle time: a quota or an affinity may keep the drill from using it. */
const starvedWaitShare = 0.8

/** Measures the use of the processors from its creation on. */
export class ProcessorMeter {
  readonly #options: ProcessorMeterOptions
  readonly #before: Processors
  readonly #last = new Map<number | 'self', readonly [ranNs: number, waitedNs: number]>()
  #ranNs = 0
  #waitedNs = 0

  constructor(options: ProcessorMeterOptions) {
    this.#options = options
    this.#before = this.#processors()
    this.look()
    this.#ranNs = 0
    this.#waitedNs = 0
  }

  /** Call it often: the wait of a process since the last call is lost when it ends. */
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
  }

  /** Null if the system reports nothing. */
  use(): ProcessorUse | null {
    this.look()
    const then = processorTimes(this.#before)
    const after = this.#processors()
    const now = processorTimes(after)
    const total = now.total - then.total
    if (total <= 0) return null
    const readyNs = this.#ranNs + this.#waitedNs
    return {
      count: after.length,
      busyShare: 1 - (now.idle - then.idle) / total,
      waitShare: readyNs === 0 ? null : this.#waitedNs / readyNs
    }
  }

  #processors(): Processors {
    return (this.#options.processors ?? cpus)()
  }
}

/** Whether measured times say nothing about the build. */
export function isSaturated(use: ProcessorUse | null): boolean {
  if (use === null) return false
  const isFull = use.busyShare >= fullBusyShare
  if (use.waitShare === null) return isFull
  return use.waitShare >= (isFull ? contendedWaitShare : starvedWaitShare)
}

/** `2 × Xeon, 8 GiB`. Times of different machines are not comparable. */
export function machineText(): string {
  const processors = cpus()
  const memory = `${Math.round(totalmem() / 2 ** 30)} GiB`
  return `${processors.length} × ${processors[0]?.model.trim() || 'processor'}, ${memory}`
}

/** `2 cores, 88 % busy, runnable processes waited 12 % of the time`. */
export function useText({ count, busyShare, waitShare }: ProcessorUse): string {
  const percent = (share: number): string => `${Math.round(share * 100)} %`
  const waits =
    waitShare === null ? '' : `, runnable processes waited ${percent(waitShare)} of the time`
  return `${counted(count, 'core')}, ${percent(busyShare)} busy${waits}`
}
