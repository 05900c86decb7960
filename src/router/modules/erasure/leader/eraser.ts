import { noTenant } from '@ringset/limits'
import { sameTenant } from '@ringset/routing-table'
import { DueSlots } from '#kernel/leader/due-slots.ts'
import { idle, type Steps, type Task } from '#kernel/leader/tasks.ts'
import type { UserRef } from '#kernel/state/sessions/sessions.ts'
import { ErasureRun, isDown } from './erasure-run.ts'
import type { ErasureTerm } from './erasure-term.ts'

/** Maximum concurrent erasures per set. */
const runsMax = 16
/** Maximum number of erasures in progress, including those that wait for a set that is down. */
const allRunsMax = 256
const slotsPerTick = 64
/** The work charged to a tenant for one step, which may scan the rooms of many slots. */
const stepWorkBytes = 64 * 1024
/** The fraction of a tenant's work rate limit that its erasures may use. */
const tenantShare = 0.5

/** Finds the erasures of this set's users, and runs a limited number of them at a time. */
export class Eraser implements Task {
  readonly workKind = 'sweep'
  readonly #term: ErasureTerm
  /** The erasures in progress, by uid. */
  readonly #runs = new Map<string, ErasureRun>()
  /** Slots that may contain an erasure for which no run has been started. */
  readonly #due: DueSlots
  /** Slots in which an erasure has started or finished. They are examined first. */
  readonly #urgent = new Set<number>()
  /** Slots that had an erasure or postponed rooms when they were last examined. */
  readonly #unfinished = new Set<number>()
  /** For each tenant, the earliest time at which its next erasure step may run. */
  readonly #nextStepsMs = new Map<string, number>()

  constructor(term: ErasureTerm) {
    this.#term = term
    this.#due = new DueSlots(term)
  }

  examine(slot: number): void {
    this.#urgent.add(slot)
  }

  *run(): Steps {
    const { env } = this.#term
    for (let epoch = 0; ;) {
      // A new table may show that a set with postponed rooms is back.
      if (epoch !== env.table().epoch) for (const slot of this.#unfinished) this.#due.add(slot)
      epoch = env.table().epoch
      const slots = [this.#urgent, this.#due].flatMap(some => [...some.values().take(slotsPerTick)])
      for (const slot of slots) {
        this.#urgent.delete(slot)
        this.#due.delete(slot)
        // Requeue the slot behind the others, which may belong to another tenant.
        if (!this.#startRuns(slot)) this.#due.add(slot)
      }
      yield slots.length + this.#runs.size > 0 ? 0 : idle()
    }
  }

  /** Starts a slot's erasures. Returns false if any of them must wait for capacity or its slot. */
  #startRuns(slot: number): boolean {
    const { machine, rows } = this.#term
    this.#unfinished.delete(slot)
    if (machine.ownership.state(rows, slot) !== 'owned') return false
    const running = machine.erasures.ofSlot(rows, slot)
    const postponed = machine.erasures.postponedIn(rows, slot)
    if (running.length + postponed.length > 0) this.#unfinished.add(slot)
    for (const { uid, beginsAtMs, position } of running) {
      if (this.#runs.get(uid)?.beginsAtMs === beginsAtMs) continue
      if (!this.#hasPlaceFor(uid)) return false
      this.#start({ slot, uid }, beginsAtMs, run => run.eraseAll(position))
    }
    for (const { uid, slots } of postponed) {
      if (this.#runs.has(uid) || slots.every(other => isDown(this.#term, other))) continue
      if (!this.#hasPlaceFor(uid)) return false
      this.#start({ slot, uid }, 0, run => run.erasePostponed(slots))
    }
    return true
  }

  #start(user: UserRef, beginsAtMs: number, stepsOf: (run: ErasureRun) => Steps): void {
    const run = new ErasureRun(this.#term, user, beginsAtMs, () => this.#tryChargeTenant(user.uid))
    this.#runs.get(user.uid)?.job?.cancel()
    this.#runs.set(user.uid, run)
    run.job = this.#term.tasks.start(this.#runToEnd(user, stepsOf(run)), { workKind: 'sweep' })
  }

  *#runToEnd({ slot, uid }: UserRef, steps: Steps): Steps {
    try {
      yield* steps
    } finally {
      this.#runs.delete(uid)
      this.examine(slot)
      // After a split, the erasure continues in the user's new slot.
      this.examine(this.#term.env.table().slotOf(uid))
    }
  }

  /**
   * Whether an erasure may start for this user. Each tenant can always run one erasure, even if
   * other tenants have used all the capacity.
   */
  #hasPlaceFor(uid: string): boolean {
    const table = this.#term.env.table().table!
    const runs = [...this.#runs.values()]
    if (!runs.some(({ user }) => sameTenant(table, uid, user.uid))) return true
    if (runs.length >= allRunsMax) return false
    const active = runs.filter(
      ({ awaitedSlot: slot }) => slot === undefined || !isDown(this.#term, slot)
    )
    return active.length < runsMax
  }

  /**
   * Charges a step to the user's tenant, or returns false if the step must wait. Steps run after
   * the original call has returned, so that call's limits do not throttle them. They bypass the
   * tenant's queue, because an erasure must finish however busy its tenant is.
   */
  #tryChargeTenant(uid: string): boolean {
    const { env } = this.#term
    const tenant = env.tenantWork?.tenantOf(uid) ?? noTenant
    if (tenant === noTenant) return true
    if (env.nowMs() < (this.#nextStepsMs.get(tenant) ?? 0)) return false
    env.tenantWork!.charge(tenant, stepWorkBytes)
    const rate = tenantShare * env.tenantWork!.rate
    if (rate > 0) this.#nextStepsMs.set(tenant, env.nowMs() + (1_000 * stepWorkBytes) / rate)
    return true
  }
}
