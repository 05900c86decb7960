import type { Term } from '#conversation/term.ts'
import type { Job, Steps } from '#kernel/leader/tasks.ts'

/** Background work on the index that any number of requests can wait for. It outlives them. */
export class IndexJob {
  readonly #term: Term
  readonly #waiters = new Set<() => void>()
  readonly #job: Job | undefined
  #hasFinished = false

  /** Without `steps`, the job is done at once. */
  constructor(term: Term, steps?: Steps) {
    this.#term = term
    this.#job = steps && term.tasks.start(this.#run(steps), { workKind: 'search' })
  }

  get isDone(): boolean {
    return this.#hasFinished || this.#job?.isDone !== false
  }

  /** Waits for the job, but not beyond `untilMs`. @returns whether the job is done. */
  *wait(untilMs = Number.POSITIVE_INFINITY): Steps<boolean> {
    if (this.isDone) return true
    const { env, tasks } = this.#term
    yield resume => {
      const wake = (): void => {
        this.#waiters.delete(wake)
        timeout?.cancel()
        resume()
        env.flushIn(0)
      }
      this.#waiters.add(wake)
      const hasTimeout = untilMs < Number.POSITIVE_INFINITY
      const timeout = hasTimeout ? tasks.start(after(untilMs - env.nowMs(), wake)) : undefined
      if (hasTimeout) env.background?.hurry()
    }
    return this.isDone
  }

  *#run(steps: Steps): Steps {
    try {
      // Even the first step belongs to the background budget, which yields to messages.
      yield
      for (const step of steps) {
        if (typeof step !== 'function') yield step
        else {
          yield resume =>
            step(() => {
              resume()
              if (this.#waiters.size > 0) this.#term.env.background?.hurry()
            })
          yield
        }
      }
    } finally {
      this.#hasFinished = true
      for (const wake of this.#waiters) wake()
    }
  }
}

function* after(pauseMs: number, act: () => void): Steps {
  yield pauseMs
  act()
}
