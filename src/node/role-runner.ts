/*
 * Connects the roles of one process to Node's event loop. Roles (router, gateway, logic, arbiter)
 * have no I/O or timers of their own, so that the simulation can run the same code. The runner
 * feeds them packets and periodic *ticks*.
 *
 * A *turn* is one pass of the event loop. Roles collect work while its events arrive. At its end
 * the runner calls `flush` on each active role, delivers the packets between local roles, and then
 * lets the links write. This batches work under load, and adds no wait when idle. Background work
 * comes last, within the turn's `TurnBudget`.
 *
 * Invariants:
 * - `nowMs` does not change during one event.
 * - Local deliveries are bounded in each turn, so they cannot starve the sockets.
 * - An exception from a role stops all roles, because its state may be inconsistent.
 */

import type { Log, Metrics } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { Queue, TurnBudget } from '@ringset/base/collections'
import type { TurnEnd } from '@ringset/net/portable'
import { type EndpointId, type Role, TickPlan } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import { LongTurns } from './observe/long-turns.ts'

/** Transports the roles' packets. Links use `RoleRunner.turnEnd` for their writes. */
interface TurnLinks {
  /** Delivers packets between roles of this process. Returns false when there were none. */
  deliverLocal(): boolean
  /** Checks timeouts. Called after each tick of all roles, but not after a Raft-only tick. */
  tick(): void
}

/**
 * The maximum number of consecutive deliveries within the process in one event loop turn. Further
 * packets wait for the next turn.
 */
const localRoundsMax = 8
/** How early a timer may fire, given that timers have millisecond resolution. */
const timerEarlyMs = 2

interface RunnerOptions {
  readonly tickMs: number
  /** See `TickPlan`. */
  readonly announceMs: number
  readonly nowMs: () => number
  readonly log: Log
  readonly metrics: Metrics
  readonly links: TurnLinks
  /** Reports how late the event loop reached a tick. */
  onLate(lateMs: number): void
  /** Called when a role throws. An invariant is broken, and the process must stop. */
  onFatal(error: unknown): void
}

interface Hosted {
  readonly role: Role
  /** Whether the role must be flushed at the end of the turn. */
  isDue: boolean
}

/** Schedules the events, ticks and flushes of the roles that roles.ts has built. */
export class RoleRunner {
  /** It outlives `stop`, because closing the database waits for the scrub's queued work. */
  readonly budget = new TurnBudget({
    nowMs: () => performance.now(),
    requestTurn: delayMs => this.#requestTurn(delayMs),
    onLongTurn: turn => this.#longTurns.add(turn)
  })
  readonly #longTurns: LongTurns
  #restTimer: NodeJS.Timeout | undefined
  /** Whether the budget has asked for another turn directly after the current one. */
  #isTurnWanted = false
  readonly #options: RunnerOptions
  readonly #roles: Role[] = []
  readonly #hosted = new Map<EndpointId | Role, Hosted>()
  readonly #due = new Queue<Hosted>()
  readonly #atEnd = new Queue<() => void>()
  /** Whether the end-of-turn flush is scheduled or running. */
  #ends = false
  /** The cached clock of the current event: `unread` until first used, undefined between events. */
  #eventMs: number | 'unread' | undefined
  #timer: NodeJS.Timeout | undefined
  /** When the timer fires, which may be before the next tick is due. */
  #timerAtMs = Number.POSITIVE_INFINITY
  readonly #plan: TickPlan
  #stopped = false

  constructor(options: RunnerOptions) {
    this.#options = options
    this.#longTurns = new LongTurns(options.metrics)
    this.#plan = new TickPlan(options.tickMs, options.announceMs)
  }

  add(endpoint: EndpointId, role: Role): void {
    const hosted = { role, isDue: false }
    this.#roles.push(role)
    this.#hosted.set(endpoint, hosted).set(role, hosted)
  }

  start(): void {
    this.#longTurns.start()
    for (const role of this.#roles) this.run(role, () => role.start())
    this.#schedule()
  }

  /** See `TickPlan`. */
  get isIdle(): boolean {
    return this.#plan.isIdle
  }

  /** See `RoleEnv.nowMs`. */
  readonly nowMs = (): number => {
    if (this.#eventMs === 'unread') this.#eventMs = this.#options.nowMs()
    return this.#eventMs ?? this.#options.nowMs()
  }

  /** Calls `run` after the roles have been flushed. All callers share one immediate. */
  readonly turnEnd: TurnEnd = run => {
    this.#atEnd.push(run)
    if (!this.#ends) this.#scheduleEnd()
  }

  /** Handles one event of a role, and flushes the role at the end of the turn. */
  run(role: Role, event: () => void): void
  run<A, B>(role: Role, event: (a: A, b: B) => void, a: A, b: B): void
  run(role: Role, event: (a?: unknown, b?: unknown) => void, a?: unknown, b?: unknown): void {
    if (this.#stopped) return
    const isOuter = this.#eventMs === undefined
    if (isOuter) this.#eventMs = 'unread'
    try {
      event(a, b)
    } catch (error) {
      this.#fatal(error)
    }
    if (isOuter) this.#eventMs = undefined
    this.wake(role)
  }

  /** Flushes the role at the end of the turn. */
  wake(role: Role): void {
    this.#plan.worked()
    const hosted = this.#hosted.get(role)
    if (hosted?.isDue === false) this.#touch(hosted)
  }

  #touch(hosted: Hosted): void {
    hosted.isDue = true
    this.#due.push(hosted)
    if (!this.#ends) this.#scheduleEnd()
  }

  #scheduleEnd(): void {
    this.#ends = true
    this.budget.begin()
    setImmediate(this.#endTurn)
  }

  #requestTurn(delayMs: number): void {
    if (delayMs > 0) {
      this.#restTimer ??= setTimeout(() => {
        this.#restTimer = undefined
        this.#requestTurn(0)
      }, Math.ceil(delayMs))
    } else if (this.#ends) this.#isTurnWanted = true
    else this.#scheduleEnd()
  }

  /** See `RoleEnv.flushIn`. */
  wakeIn(endpoint: EndpointId, delayMs: number): void {
    const dueMs = performance.now() + delayMs
    const wake = (): void => {
      // Check the remaining time, because a timer may fire more than one millisecond early.
      const leftMs = dueMs - performance.now()
      const role = this.#hosted.get(endpoint)?.role
      if (leftMs > 0) setTimeout(wake, leftMs).unref()
      else if (role !== undefined) this.wake(role)
    }
    setTimeout(wake, delayMs).unref()
  }

  packet(to: EndpointId, from: EndpointId, packet: Packet): void {
    const hosted = this.#hosted.get(to)
    if (hosted === undefined || this.#stopped) return
    const isOuter = this.#eventMs === undefined
    if (isOuter) this.#eventMs = 'unread'
    try {
      hosted.role.onPacket(from, packet)
    } catch (error) {
      this.#fatal(error)
    }
    if (isOuter) this.#eventMs = undefined
    this.#plan.received(packet.kind)
    if (!hosted.isDue) this.#touch(hosted)
  }

  peer(endpoint: EndpointId, up: boolean, refused: boolean): void {
    for (const role of this.#roles) this.run(role, () => role.onPeer(endpoint, up, refused))
  }

  tableAdopted(): void {
    for (const role of this.#roles) this.run(role, () => role.onTable())
  }

  /** Asks all roles to leave. Resolves when all have left, or after `timeoutMs`. */
  async leave(timeoutMs: number): Promise<void> {
    const deadlineMs = performance.now() + timeoutMs
    for (;;) {
      let busy = false
      for (const role of this.#roles) {
        this.run(role, () => {
          if (!role.stopping()) busy = true
        })
      }
      if (!busy || performance.now() > deadlineMs || this.#stopped) return
      await pause(this.#options.tickMs)
    }
  }

  stop(): void {
    this.#stopped = true
    clearTimeout(this.#timer)
    this.#longTurns.stop()
  }

  /**
   * Ends a turn: roles of this process first exchange their packets, then all links are written
   * once.
   */
  readonly #endTurn = (): void => {
    const joined = this.#plan.pausing && this.#plan.joins(this.#options.nowMs())
    if (joined && !this.#stopped) {
      this.#plan.ticked()
      this.budget.measure('tick', this.#tickRoles)
    }
    for (let round = 0; !this.#stopped; round++) {
      this.#eventMs = 'unread'
      if (this.#due.size > 0) this.#flushRoles()
      if (round === localRoundsMax || !this.#options.links.deliverLocal()) break
    }
    this.#eventMs = undefined
    for (let left = this.#atEnd.size; left > 0; left--) this.#atEnd.shift()!()
    this.#isTurnWanted = false
    try {
      this.budget.end()
    } catch (error) {
      this.#fatal(error)
    }
    this.#ends = false
    // Roles that have more work continue in the next turn.
    const hasWork = this.#atEnd.size > 0 || (this.#due.size > 0 && !this.#stopped)
    if (hasWork || this.#isTurnWanted) this.#scheduleEnd()
    if ((joined || this.#plan.pausing) && !this.#stopped) this.#schedule()
  }

  #flushRoles(): void {
    for (let left = this.#due.size; left > 0 && !this.#stopped; left--) {
      const hosted = this.#due.shift()!
      hosted.isDue = false
      try {
        hosted.role.flush()
      } catch (error) {
        this.#fatal(error)
      }
    }
  }

  /** Sets the time of the next tick. */
  #schedule(): void {
    const { nowMs } = this.#options
    const waitMs = this.#plan.schedule(nowMs(), this.#roles)
    // Keep a timer that fires too early, since it re-arms itself. Cancelling it would save nothing:
    // Node would still wake the process.
    if (waitMs === undefined || this.#timerAtMs <= this.#plan.dueMs) return
    clearTimeout(this.#timer)
    this.#startTimer(waitMs)
  }

  #startTimer(waitMs: number): void {
    this.#timerAtMs = this.#plan.dueMs
    this.#timer = setTimeout(this.#onTimer, waitMs)
  }

  readonly #onTimer = (): void => {
    const { tickMs, nowMs } = this.#options
    const lateMs = nowMs() - this.#plan.dueMs
    if (lateMs < -timerEarlyMs) {
      this.#startTimer(-lateMs)
      return
    }
    this.#timerAtMs = Number.POSITIVE_INFINITY
    this.#plan.ticked()
    this.#options.metrics.observe('event_loop_late_ms', Math.max(0, lateMs))
    this.#options.onLate(lateMs)
    // After a stall, defer the tick so that received data is read before timeouts are checked.
    // libuv runs timers before it polls sockets.
    if (lateMs > tickMs) setImmediate(() => setImmediate(this.#tick))
    else this.#tick()
  }

  readonly #tick = (): void => {
    if (this.#stopped) return
    const isScheduled = this.#ends
    this.#ends = true
    if (!isScheduled) this.budget.begin()
    this.budget.measure('tick', this.#tickRoles)
    if (!isScheduled) this.#endTurn()
    this.#schedule()
  }

  readonly #tickRoles = (): void => {
    this.#eventMs = 'unread'
    const isWhole = this.#plan.isWhole(this.nowMs())
    for (const role of this.#roles) {
      if (isWhole ? this.#plan.skips(role) : role.tickRaft === undefined) continue
      const hosted = this.#hosted.get(role)!
      try {
        if (isWhole) role.tick()
        else role.tickRaft!()
      } catch (error) {
        this.#fatal(error)
        return
      }
      if (!hosted.isDue) this.#touch(hosted)
    }
    this.#eventMs = undefined
    if (isWhole) this.#options.links.tick()
  }

  #fatal(error: unknown): void {
    if (this.#stopped) return
    this.stop()
    this.#options.onFatal(error)
  }
}
