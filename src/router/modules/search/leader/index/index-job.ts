import type { Term } from '#conversation/term.ts'
import type { ReadSteps } from '#kernel/leader/requests/handler.ts'
import { idle, type Job, Signal, type Steps } from '#kernel/leader/tasks.ts'

/** Background work on the index that any number of requests can wait for. It outlives them. */
export class IndexJob {
  readonly #term: Term
  readonly #finished = new Signal()
  readonly #job: Job | undefined

  /** Without `steps`, the job is done at once. */
  constructor(term: Term, steps?: Steps) {
    this.#term = term
    const onDamage = (): void => this.#finish()
    this.#job = steps && term.tasks.start(this.#run(steps), { workKind: 'search', onDamage })
  }

  get isDone(): boolean {
    return this.#job?.isDone !== false
  }

  /**
   * Waits for the job, but not beyond `untilMs`.
   * @returns whether the job is done.
   * @throws DATA_DAMAGED if the job has failed, because a search would then miss messages.
   */
  *wait(untilMs = Number.POSITIVE_INFINITY): ReadSteps<boolean> {
    if (!this.isDone) {
      const { env, tasks } = this.#term
      if (untilMs < Number.POSITIVE_INFINITY) env.background?.hurry()
      yield* tasks.within(untilMs - env.nowMs(), this.#untilDone())
    }
    if (this.#job?.damage !== undefined) throw this.#job.damage
    return this.isDone
  }

  *#untilDone(): Steps {
    while (!this.isDone) yield idle(this.#finished, Number.POSITIVE_INFINITY)
  }

  *#run(steps: Steps): Steps {
    const { env } = this.#term
    // All steps run in the background budget, which yields to messages: also the first one, and
    // those after a disk read. The budget takes no rests while somebody waits for the job.
    yield
    for (const step of steps) {
      if (typeof step !== 'function') yield step
      else {
        yield resume =>
          step(() => {
            resume()
            if (this.#finished.waiters.size > 0) env.background?.hurry()
          })
        yield
      }
    }
    this.#finish()
  }

  #finish(): void {
    this.#finished.raise()
    this.#term.env.flushIn(0)
  }
}
