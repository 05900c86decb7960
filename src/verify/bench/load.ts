import type { ErrorCode } from '../../base/error-codes/error-codes.ts'
import { RingsetError } from '../../base/errors.ts'
import { LatencyRecorder, type LatencySummary } from './latency.ts'

/**
 * Starts operation number `n`. Resolves when it is complete and rejects when it failed.
 * `worker`: index of the worker, which runs one operation at a time; 0 in an open loop.
 * `startedMs`: when the operation started, or was due in an open loop.
 */
export type Operation = (n: number, worker: number, startedMs: number) => Promise<unknown>

export interface LoadResult extends LatencySummary {
  readonly perSecond: number
  /** Below the rate of an open loop if the generator is the limit. */
  readonly startedPerSecond: number
  readonly failed: number
  /** Number of failed operations by error code. */
  readonly errors: Readonly<Record<string, number>>
}

/** An open loop that is behind its schedule reads its sockets after this number of operations. */
const startsPerTurn = 10_000

export interface LoadPlan {
  readonly warmupSeconds: number
  readonly seconds: number
  /** Called at the end of the warm-up and of the measured period, to read counters. */
  onWindow?(edge: 'start' | 'end'): Promise<void>
}

/**
 * Closed loop: each of `inFlight` workers starts its next operation when the previous one is
 * complete. Measures throughput. During a stall no operations start, so the latencies do not show
 * the full effect of the stall.
 */
export async function closedLoop(
  operation: Operation,
  plan: LoadPlan & { readonly inFlight: number }
): Promise<LoadResult> {
  const window = new Window(plan)
  let next = 0
  const work = async (worker: number): Promise<void> => {
    while (!window.over) {
      const startedMs = performance.now()
      await window.observe(operation(next++, worker, startedMs), startedMs)
    }
  }
  const workers = Promise.all(Array.from({ length: plan.inFlight }, (_, worker) => work(worker)))
  const result = await window.run()
  await workers
  return result
}

/**
 * Open loop: `perSecond` operations are due at fixed times, and each latency counts from the due
 * time. A stall therefore delays every operation that is due during it (no coordinated omission).
 */
export function openLoop(
  operation: Operation,
  plan: LoadPlan & { readonly perSecond: number }
): Promise<LoadResult> {
  return lightOpenLoop((n, dueMs, onDone) => {
    operation(n, 0, dueMs).then(
      () => onDone(dueMs, undefined),
      error => onDone(dueMs, codeOf(error))
    )
  }, plan)
}

/** Ends the operation that was due at `dueMs`, with the code of its error if it has failed. */
export type OnDone = (dueMs: number, code: ErrorCode | undefined) => void

/** An open loop without a promise per operation, for rates far above saturation. */
export async function lightOpenLoop(
  start: (n: number, dueMs: number, onDone: OnDone) => void,
  plan: LoadPlan & { readonly perSecond: number }
): Promise<LoadResult> {
  const window = new Window(plan)
  const startMs = performance.now()
  const intervalMs = 1_000 / plan.perSecond
  let next = 0
  let ended = 0
  const onDone: OnDone = (dueMs, code) => {
    ended++
    window.ended(dueMs, code)
  }
  const pump = (): void => {
    if (window.over) return
    const due = Math.min((performance.now() - startMs) / intervalMs, next + startsPerTurn)
    for (; next <= due; next++) {
      window.started()
      start(next, startMs + next * intervalMs, onDone)
    }
    setTimeout(pump, 1)
  }
  pump()
  const result = await window.run()
  while (ended < next) await pause(1)
  return result
}

function codeOf(error: unknown): ErrorCode {
  return error instanceof RingsetError ? error.code : 'INTERNAL'
}

/** The measured period. Operations that end in it count. */
class Window {
  readonly #plan: LoadPlan
  readonly #latencies = new LatencyRecorder()
  #measuring = false
  #started = 0
  readonly #errors: Record<string, number> = {}
  over = false

  constructor(plan: LoadPlan) {
    this.#plan = plan
  }

  async observe(done: Promise<unknown>, startedMs: number): Promise<void> {
    this.started()
    try {
      await done
      this.ended(startedMs, undefined)
    } catch (error) {
      this.ended(startedMs, codeOf(error))
    }
  }

  started(): void {
    if (this.#measuring) this.#started++
  }

  ended(startedMs: number, code: ErrorCode | undefined): void {
    if (!this.#measuring) return
    if (code === undefined) this.#latencies.record(performance.now() - startedMs)
    else this.#errors[code] = (this.#errors[code] ?? 0) + 1
  }

  async run(): Promise<LoadResult> {
    const { warmupSeconds, seconds, onWindow } = this.#plan
    await pause(warmupSeconds * 1_000)
    await onWindow?.('start')
    this.#measuring = true
    const startedMs = performance.now()
    await pause(seconds * 1_000)
    this.#measuring = false
    const tookSeconds = (performance.now() - startedMs) / 1_000
    await onWindow?.('end')
    this.over = true
    const summary = this.#latencies.summary()
    return {
      ...summary,
      perSecond: summary.count / tookSeconds,
      startedPerSecond: this.#started / tookSeconds,
      failed: Object.values(this.#errors).reduce((sum, count) => sum + count, 0),
      errors: this.#errors
    }
  }
}

export function pause(ms: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, ms))
}
