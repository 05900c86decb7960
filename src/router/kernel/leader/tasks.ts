/*
 * Runs a leader's background work. Roles are synchronous and cannot await promises, so a *task* is
 * a generator: straight code that yields whenever it must wait. steps.ts has the usual waits, such
 * as proposing a command, reading a page of rows and retrying with a backoff.
 *
 * A task keeps its state in local variables, and derives its work from the log and the routing
 * table. It can therefore be cancelled at any `yield`, and started again from the top.
 *
 * Invariants:
 * - No step runs after its term has ended. Cancelling a task runs its `finally` blocks.
 * - No step runs before a routing table is known, nor, by default, while the set is not open.
 * - A task with a `workKind` is charged to the turn's budget, and yields to messages.
 * - A damaged row ends only the steps that meet it, and those that wait for them. A task starts
 *   again after a pause.
 */

import type { RingsetError } from '@ringset/base'
import { atOnce, type Background, restMs, type WorkKind } from '@ringset/base/collections'
import type { RoleEnv } from '@ringset/protocol'

/** The pause before work that has met a damaged row is tried again. */
export const damagedRetryMs = 5_000

/** Waits for an event. It must call `resume` once. */
export type Wait = (resume: () => void) => void

/**
 * Wakes the tasks that are `idle` with it. If there are none, the next `idle` returns at once. A
 * task that shares a signal must check its condition first, because another may have taken the
 * signal.
 */
export class Signal {
  isRaised = false
  /** Maintained by `Tasks`: the function that wakes each waiting task. */
  readonly waiters = new Map<Job, () => void>()

  /** Safe to call while an entry is applied: the tasks continue later in the turn. */
  raise(): void {
    this.isRaised = true
    for (const wake of this.waiters.values()) wake()
    this.waiters.clear()
  }
}

interface Idle {
  readonly signal: Signal | undefined
  readonly maxMs: number
}

/** A pause for a task without work. A new routing table or the signal ends it early. */
export const idle = (signal?: Signal, maxMs: number = restMs): Idle => ({ signal, maxMs })

/** A pause for a task that only another routing table can give more work. */
export const untilNewTable: Idle = idle(undefined, Number.POSITIVE_INFINITY)

/** What a bare `yield` gives. */
export type Turn = ReturnType<() => void>

/**
 * Code that `Tasks` runs. It yields one of:
 * - a `Wait`;
 * - a pause in milliseconds, where 0 means until the next tick, or `idle()`;
 * - a list of other steps, which run concurrently until all have ended;
 * - nothing, after about 0.1 ms of work, to continue when the turn's budget allows.
 */
export type Steps<T = void> = Generator<Wait | number | Idle | Steps<unknown>[] | Turn, T>

export interface TaskOptions {
  /** Set for work that can wait a tick if the turn has no time left. */
  readonly workKind?: WorkKind
  /** If true, it also runs while the set is not open (see `Fence`), and begins with the term. */
  readonly ignoresFence?: boolean
}

interface JobOptions extends TaskOptions {
  /** Called if a damaged row ends the steps. */
  readonly onDamage?: (error: RingsetError) => void
}

/** Work that lasts as long as the term. */
export interface Task extends TaskOptions {
  /**
   * Called again after a rest whenever its steps end. A split cancels the steps and calls it too,
   * because some names then belong to other slots.
   */
  run(): Steps
}

/** Steps that were started. */
export interface Job {
  /** Whether the steps have ended or were cancelled. */
  readonly isDone: boolean
  /** Set if a damaged row has ended the steps, which are then done but incomplete. */
  readonly damage: RingsetError | undefined
  cancel(): void
}

class Run implements Job {
  isDone = false
  damage: RingsetError | undefined
  /** The failure of the last wait. It is thrown into the steps when they continue. */
  thrown: RingsetError | undefined
  /** Whether the generator is executing. It cannot be closed meanwhile. */
  isStepping = false
  dueAtMs = 0
  /** Set while the run is idle. */
  idle: Idle | undefined
  /** Whether the run has already waited one tick for the budget. */
  isPostponed = false
  branches: readonly Run[] = []
  readonly steps: Steps<unknown>
  readonly options: TaskOptions
  readonly onDone: () => void
  /** Continues a caller of `Tasks.within`. */
  resumeCaller: (() => void) | undefined
  /** Set once the run has paused. */
  endPause: ((run: Run) => void) | undefined
  /** The number of tables that had arrived when it last ceased to be idle. */
  tables: number | undefined

  constructor(steps: Steps<unknown>, options: TaskOptions, onDone: () => void) {
    this.steps = steps
    this.options = options
    this.onDone = onDone
  }

  cancel(): void {
    if (this.isDone) return
    this.isDone = true
    this.endPause?.(this)
    for (const branch of this.branches) branch.cancel()
    if (!this.isStepping) this.steps.return(undefined)
    this.onDone()
    this.resumeCaller?.()
  }
}

type Report = (error: unknown) => RingsetError

function rethrow(error: unknown): never {
  throw error
}

/** The tasks and jobs of one term. */
export class Tasks {
  readonly #env: RoleEnv
  readonly #background: Background
  readonly #isOpen: () => boolean
  readonly #report: Report
  /** The current run of each task. */
  readonly #tasks = new Map<Task, Run>()
  readonly #jobs = new Set<Run>()
  readonly #paused = new Set<Run>()
  /** The idle runs whose signal was raised. */
  readonly #woken = new Set<Run>()
  /** No paused run is due before this time. */
  #nextDueAtMs = Number.POSITIVE_INFINITY
  #tables = 0
  #hasEnded = false

  /**
   * @param isOpen whether the set serves requests.
   * @param report logs an error that a damaged row caused, and rethrows any other error. The
   *   default rethrows all errors.
   */
  constructor(env: RoleEnv, isOpen: () => boolean, report: Report = rethrow) {
    this.#report = report
    this.#env = env
    this.#background = env.background ?? atOnce
    this.#isOpen = isOpen
  }

  /** Runs a task until the term ends. */
  add(task: Task): void {
    const run: Run = new Run(repeated(task, this.#report), task, () => this.#paused.delete(run))
    this.#tasks.set(task, run)
    if (task.ignoresFence) this.#continue(run)
    else this.#pause(run, 0)
  }

  /** Runs these steps once, beginning now. A split does not affect them. */
  start(steps: Steps<unknown>, options: JobOptions = {}): Job {
    const run: Run = new Run(steps, options, () => {
      this.#jobs.delete(run)
      if (run.damage !== undefined) options.onDamage?.(run.damage)
    })
    this.#jobs.add(run)
    if (this.#hasEnded) run.cancel()
    else this.#continue(run)
    return run
  }

  /**
   * Runs steps for a caller that is not a task, such as a long read. The caller waits until they
   * end, or are cancelled by the timeout or the end of the term.
   * @throws DATA_DAMAGED if the steps do.
   */
  *within(timeoutMs: number, steps: Steps<unknown>): Generator<Wait, void> {
    const run = this.start(steps) as Run
    if (!run.isDone) {
      const timer = this.start(cancelAfter(timeoutMs, run), { ignoresFence: true })
      yield resume => {
        run.resumeCaller = () => {
          timer.cancel()
          resume()
          this.#env.flushIn(0)
        }
      }
    }
    if (run.damage !== undefined) throw run.damage
  }

  tick(nowMs: number): void {
    if (nowMs < this.#nextDueAtMs) return
    this.#nextDueAtMs = Number.POSITIVE_INFINITY
    const due: Run[] = []
    for (const run of this.#paused) {
      if (run.dueAtMs <= nowMs) due.push(run)
      else this.#nextDueAtMs = Math.min(this.#nextDueAtMs, run.dueAtMs)
    }
    for (const run of due) this.#endPause(run)
  }

  /** Whether `resume` has something to do. */
  get hasWork(): boolean {
    return this.#woken.size > 0
  }

  /**
   * Continues the tasks whose signal was raised, and those that they wake in turn.
   * @returns true, because they may have proposed.
   */
  resume(): boolean {
    for (const run of this.#woken) this.#endPause(run)
    return true
  }

  onTable(): void {
    this.#tables++
    for (const run of [...this.#paused]) {
      if (run.idle === undefined) continue
      if (run.options.ignoresFence) this.#endPause(run)
      else this.#nextDueAtMs = run.dueAtMs = 0
    }
  }

  onSplit(): void {
    for (const [task, run] of [...this.#tasks]) {
      run.cancel()
      this.add(task)
    }
  }

  /** Cancels everything, for good. */
  end(): void {
    this.#hasEnded = true
    for (const run of [...this.#tasks.values(), ...this.#jobs]) run.cancel()
    this.#tasks.clear()
  }

  #pause(run: Run, pauseMs: number, idle?: Idle): void {
    const hasMissedTable = idle !== undefined && run.tables !== this.#tables
    run.dueAtMs = this.#env.nowMs() + (hasMissedTable ? 0 : pauseMs)
    run.endPause = this.#endPause
    run.idle = idle
    this.#paused.add(run)
    this.#nextDueAtMs = Math.min(this.#nextDueAtMs, run.dueAtMs)
    const signal = idle?.signal
    if (signal === undefined) return
    signal.waiters.set(run, () => {
      this.#woken.add(run)
      this.#nextDueAtMs = run.dueAtMs = 0
    })
    if (signal.isRaised) signal.raise()
  }

  readonly #endPause = (run: Run): void => {
    const signal = run.idle?.signal
    signal?.waiters.delete(run)
    this.#woken.delete(run)
    if (!this.#paused.delete(run) || run.isDone) return
    if (signal !== undefined) signal.isRaised = false
    if (run.idle !== undefined) run.tables = this.#tables
    run.idle = undefined
    // No run waits for two ticks, so that a busy process does not starve it.
    const mayWait = run.options.workKind !== undefined && !run.isPostponed
    run.isPostponed = mayWait && this.#background.isSpent
    if (run.isPostponed) this.#pause(run, 0)
    else this.#continue(run)
  }

  #continue(run: Run): void {
    run.tables ??= this.#tables
    const { workKind } = run.options
    const step = (): boolean => this.#step(run)
    const hasYielded = workKind === undefined ? step() : this.#background.measure(workKind, step)
    if (hasYielded) this.#background.run(workKind ?? 'sweep', step)
  }

  /** Runs until the steps must wait. @returns true if they wait only for the budget. */
  #step(run: Run): boolean {
    while (!run.isDone) {
      if (this.#env.table().table === undefined) this.#pause(run, restMs, idle())
      else if (!run.options.ignoresFence && !this.#isOpen()) this.#pause(run, 0)
      else {
        const { done, value } = this.#next(run)
        // A step may end the term, for example by handing over the leadership.
        if (run.isDone) run.steps.return(undefined)
        else if (done) run.cancel()
        else if (value === undefined) return true
        else if (typeof value === 'number') this.#pause(run, value)
        else if ('maxMs' in value) this.#pause(run, value.maxMs, value)
        else if (this.#wait(run, Array.isArray(value) ? this.#all(run, value) : value)) continue
      }
      break
    }
    return false
  }

  #next(run: Run): ReturnType<Steps<unknown>['next']> {
    const { steps, thrown } = run
    run.thrown = undefined
    run.isStepping = true
    try {
      return thrown === undefined ? steps.next() : steps.throw(thrown)
    } catch (error) {
      run.damage = this.#report(error)
      return { done: true, value: undefined }
    } finally {
      run.isStepping = false
    }
  }

  /**
   * @returns true if the event has already happened. The caller then continues, without recursion.
   */
  #wait(run: Run, wait: Wait): boolean {
    let isWaiting = false
    let hasHappened = false
    try {
      wait(() => {
        hasHappened = true
        if (isWaiting) this.#continue(run)
      })
    } catch (error) {
      run.thrown = this.#report(error)
      return true
    }
    isWaiting = true
    return hasHappened
  }

  #all(parent: Run, branches: readonly Steps<unknown>[]): Wait {
    return resume => {
      let open = branches.length + 1
      const onDone = (): void => {
        if (--open > 0) return
        // The other branches have finished their work first.
        parent.thrown = parent.branches.find(({ damage }) => damage !== undefined)?.damage
        resume()
      }
      parent.branches = branches.map(steps => new Run(steps, parent.options, onDone))
      for (const branch of parent.branches) this.#continue(branch)
      onDone()
    }
  }
}

function* cancelAfter(timeoutMs: number, job: Job): Steps {
  yield timeoutMs
  job.cancel()
}

function* repeated(task: Task, report: Report): Steps {
  for (; ; yield idle()) {
    try {
      yield* task.run()
    } catch (error) {
      report(error)
      yield damagedRetryMs
    }
  }
}
