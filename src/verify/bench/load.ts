import { type ErrorCode, RingsetError } from '@ringset/base'
import { pause, waitUntil } from '@ringset/base/async'
import { Driver } from '../traffic/driver.ts'
import { LatencyRecorder, type LatencySummary } from './latency.ts'

/**
 * Starts operation number `n`. Resolves when it is complete and rejects when it failed.
 * `worker`: index of the worker, which runs one operation at a time; 0 in an open loop.
 * `startedMs`: when the operation started, or was due in an open loop.
 */
export type Operation = (n: number, worker: number, startedMs: number) => Promise<unknown>

export interface LoadResult extends LatencySummary {
  readonly perSecond: number
  /**
   * The achieved start rate. It is below the open-loop target if the generator is the bottleneck.
   */
  readonly startedPerSecond: number
  readonly failed: number
  /** Number of failed operations by error code. */
  readonly errors: Readonly<Record<string, number>>
}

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

/** Completes the operation that was due at `dueMs`, with an error code if it failed. */
export type OnDone = (dueMs: number, code: ErrorCode | undefined) => void

/** An open loop without a promise per operation, for rates far above saturation. */
export async function lightOpenLoop(
  start: (n: number, dueMs: number, onDone: OnDone) => void,
  plan: LoadPlan & { readonly perSecond: number }
): Promise<LoadResult> {
  const window = new Window(plan)
  const driver = new Driver()
  let next = 0
  let ended = 0
  const onDone: OnDone = (dueMs, code) => {
    ended++
    window.ended(dueMs, code)
  }
  driver.pace(plan.perSecond, dueMs => {
    window.started()
    start(next++, dueMs, onDone)
  })
  const result = await window.run().finally(() => driver.end())
  await waitUntil(() => ended >= next, { intervalMs: 1 })
  return result
}

function codeOf(error: unknown): ErrorCode {
  return error instanceof RingsetError ? error.code : 'INTERNAL'
}

/** The measured period. Only operations that complete within it are counted. */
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
