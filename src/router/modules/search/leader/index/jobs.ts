import { atOnce } from '@ringset/base/collections/turn-budget.ts'
import type { Host } from '#conversation/host.ts'
import type { Wait } from '#kernel/leader/tasks.ts'

/** Work in steps of about 0.1 ms, which may wait for the disk. */
export type Steps<T = void> = Generator<Wait | undefined, T>

/** Background work that any number of requests can wait for. It outlives them. */
export interface Job {
  isDone: boolean
  readonly waiters: Set<Waiter>
}

interface Waiter {
  readonly job: Job
  readonly untilMs: number
  readonly resume: () => void
}

/** Runs the jobs of the search index in the background budget, which yields to messages. */
export class Jobs {
  readonly #host: Host
  readonly #running = new Set<Job>()
  readonly #waiters = new Set<Waiter>()

  constructor(host: Host) {
    this.#host = host
  }

  get hasWaiters(): boolean {
    return this.#waiters.size > 0
  }

  start(steps: Steps): Job {
    const job: Job = { isDone: false, waiters: new Set() }
    this.#running.add(job)
    this.#schedule(job, steps)
    return job
  }

  /** Waits for a job, but not beyond `untilMs`. @returns whether the job is done. */
  *wait(job: Job, untilMs: number): Steps<boolean> {
    if (job.isDone) return true
    yield resume => {
      const waiter = { job, untilMs, resume }
      job.waiters.add(waiter)
      this.#waiters.add(waiter)
      if (untilMs < Number.POSITIVE_INFINITY) this.#host.env.background?.hurry()
    }
    return job.isDone
  }

  tick(nowMs: number): void {
    for (const waiter of this.#waiters) if (nowMs >= waiter.untilMs) this.#resume(waiter)
  }

  /** Ends all jobs at their current step. */
  stop(): void {
    for (const job of this.#running) job.isDone = true
    for (const job of this.#running) this.#finish(job)
  }

  #schedule(job: Job, steps: Steps): void {
    const { background = atOnce } = this.#host.env
    background.run('search', () => this.#step(job, steps))
    if (job.waiters.size > 0) background.hurry()
  }

  /** @returns whether the next step can follow at once. */
  #step(job: Job, steps: Steps): boolean {
    if (job.isDone) return false
    const { done, value: wait } = steps.next()
    if (done) this.#finish(job)
    else if (wait === undefined) return true
    else wait(() => this.#schedule(job, steps))
    return false
  }

  #finish(job: Job): void {
    job.isDone = true
    this.#running.delete(job)
    for (const waiter of job.waiters) this.#resume(waiter)
  }

  #resume(waiter: Waiter): void {
    waiter.job.waiters.delete(waiter)
    this.#waiters.delete(waiter)
    waiter.resume()
    this.#host.env.flushIn(0)
  }
}
