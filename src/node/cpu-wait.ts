import { type RunTimes, runTimesOf } from '@ringset/control/machine'

const readEveryMs = 100
/** The time constant of the moving average. */
const averageMs = 1_000
/** That of `ofAllTime`. It outlasts a leader's stall, during which its followers have no work. */
const slowAverageMs = 3_000

export interface CpuWaitOptions {
  nowMs(): number
  read?(): RunTimes | undefined
}

/**
 * Measures CPU contention. The CPU time of this process is not sufficient: nine processes saturate
 * two cores while each uses a fifth of one. Therefore this measures the time that the main thread
 * waited in the run queue. Only Linux reports it; elsewhere the result is 0.
 */
export class CpuWait {
  readonly #options: CpuWaitOptions
  #readAtMs = Number.NEGATIVE_INFINITY
  #ranNs = 0
  #waitedNs = 0
  /**
   * The recent time spent running and waiting in the run queue. Older samples have a lower weight.
   */
  #ran = 0
  #waited = 0
  #ofAllTime = 0

  constructor(options: CpuWaitOptions) {
    this.#options = options
  }

  /** Returns the fraction of its runnable time that the event loop spent waiting for a CPU. */
  share(): number {
    const nowMs = this.#options.nowMs()
    if (nowMs - this.#readAtMs >= readEveryMs) this.#read(nowMs)
    return this.#waited === 0 ? 0 : this.#waited / (this.#ran + this.#waited)
  }

  /** Like `share`, but as a fraction of all time. It stays low in a process with little work. */
  ofAllTime(): number {
    this.share()
    return this.#ofAllTime
  }

  #read(nowMs: number): void {
    const { read = () => runTimesOf('self') } = this.#options
    const passedMs = nowMs - this.#readAtMs
    const keep = Math.exp(-passedMs / averageMs)
    this.#readAtMs = nowMs
    const times = read()
    if (times === undefined) return
    const { ranNs, waitedNs } = times
    this.#ran = this.#ran * keep + ranNs - this.#ranNs
    this.#waited = this.#waited * keep + waitedNs - this.#waitedNs
    const recent = (waitedNs - this.#waitedNs) / 1e6 / passedMs
    this.#ofAllTime += (1 - Math.exp(-passedMs / slowAverageMs)) * (recent - this.#ofAllTime)
    this.#ranNs = ranNs
    this.#waitedNs = waitedNs
  }
}
