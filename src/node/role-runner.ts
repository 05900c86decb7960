import type { Log, Metrics } from '../base/ports.ts'
import { pause } from '../base/wait.ts'
import type { EndpointId } from '../protocol/endpoint.ts'
import type { Packet } from '../protocol/packets/packet.ts'
import type { Role } from '../protocol/role.ts'
import { TickPlan } from '../protocol/tick-plan.ts'

/** Transports the packets of the roles: collects them during a turn and sends them at its end. */
export interface TurnLinks {
  /** Delivers packets between roles of this process. Returns false when there were none. */
  deliverLocal(): boolean
  /** Checks timeouts. Called after each tick of the roles. */
  tick(): void
  /** Sends all other packets. */
  flush(): void
}

/**
 * Limit of consecutive deliveries within the process in one turn. Further packets wait for the next
 * turn.
 */
const localRoundsMax = 8
/** Timers have whole milliseconds and may fire early. */
const timerEarlyMs = 2

interface RunnerOptions {
  readonly tickMs: number
  /** The clock of the roles. */
  readonly nowMs: () => number
  readonly log: Log
  readonly metrics: Metrics
  readonly links: TurnLinks
  /** The event loop reached a tick with this delay. */
  onLate(lateMs: number): void
  /** A role threw an exception: an invariant is broken, and the process must stop. */
  onFatal(error: unknown): void
}

/**
 * Runs the roles of one process. A turn handles all events of the sockets and the disk from one
 * pass of the event loop, then calls `flush` once per active role. This creates batches under load
 * and costs nothing when idle.
 */
export class RoleRunner {
  readonly #options: RunnerOptions
  readonly #roles = new Map<EndpointId, Role>()
  #dirty = new Set<Role>()
  /** The scheduled end of the turn. */
  #end: NodeJS.Immediate | undefined
  #ending = false
  #timer: NodeJS.Timeout | undefined
  /** When the timer fires, which may be before the next tick is due. */
  #timerAtMs = Number.POSITIVE_INFINITY
  readonly #plan: TickPlan
  #stopped = false

  constructor(options: RunnerOptions) {
    this.#options = options
    this.#plan = new TickPlan(options.tickMs)
  }

  add(endpoint: EndpointId, role: Role): void {
    this.#roles.set(endpoint, role)
  }

  start(): void {
    for (const role of this.#roles.values()) this.run(role, () => role.start())
    this.#schedule()
  }

  /** Handles one event of a role, and flushes the role at the end of the turn. */
  run(role: Role, event: () => void): void {
    if (this.#stopped) return
    try {
      event()
    } catch (error) {
      this.#fatal(error)
    }
    this.wake(role)
  }

  /** Flushes the role at the end of the turn. */
  wake(role: Role): void {
    this.#plan.worked()
    this.#touch(role)
  }

  #touch(role: Role): void {
    this.#dirty.add(role)
    if (!this.#ending) this.#end ??= setImmediate(this.#endTurn)
  }

  /** See `RoleEnv.flushIn`. */
  wakeIn(endpoint: EndpointId, delayMs: number): void {
    const dueMs = performance.now() + delayMs
    const wake = (): void => {
      // Timers have whole milliseconds and may fire more than one millisecond early.
      const leftMs = dueMs - performance.now()
      const role = this.#roles.get(endpoint)
      if (leftMs > 0) setTimeout(wake, leftMs).unref()
      else if (role !== undefined) this.wake(role)
    }
    setTimeout(wake, delayMs).unref()
  }

  packet(to: EndpointId, from: EndpointId, packet: Packet): void {
    const role = this.#roles.get(to)
    if (role === undefined || this.#stopped) return
    try {
      role.onPacket(from, packet)
    } catch (error) {
      this.#fatal(error)
    }
    this.#plan.received(packet.kind)
    this.#touch(role)
  }

  peer(endpoint: EndpointId, up: boolean, refused: boolean): void {
    for (const role of this.#roles.values())
      this.run(role, () => role.onPeer(endpoint, up, refused))
  }

  tableAdopted(): void {
    for (const role of this.#roles.values()) this.run(role, () => role.onTable())
  }

  /** Asks all roles to leave. Resolves when all have left, or after `timeoutMs`. */
  async leave(timeoutMs: number): Promise<void> {
    const deadlineMs = performance.now() + timeoutMs
    for (;;) {
      let busy = false
      for (const role of this.#roles.values()) {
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
  }

  /**
   * Ends a turn: roles of this process first exchange their packets, then all links are written
   * once.
   */
  readonly #endTurn = (): void => {
    clearImmediate(this.#end)
    this.#end = undefined
    this.#ending = true
    const { links, nowMs } = this.#options
    const joined = this.#plan.joins(nowMs())
    if (joined) {
      this.#plan.ticked()
      this.#tickRoles()
    }
    for (let round = 0; round < localRoundsMax; round++) {
      this.#flushRoles()
      if (this.#stopped || !links.deliverLocal()) break
    }
    this.#flushRoles()
    if (this.#stopped) return
    links.flush()
    this.#ending = false
    // Roles that have more work continue in the next turn.
    if (this.#dirty.size > 0) this.#end = setImmediate(this.#endTurn)
    if (joined || this.#plan.pausing) this.#schedule()
  }

  #flushRoles(): void {
    if (this.#dirty.size === 0) return
    const roles = [...this.#dirty]
    this.#dirty = new Set()
    for (const role of roles) {
      if (this.#stopped) return
      try {
        role.flush()
      } catch (error) {
        this.#fatal(error)
      }
    }
  }

  /** Sets the time of the next tick. */
  #schedule(): void {
    const { nowMs } = this.#options
    const waitMs = this.#plan.schedule(nowMs(), this.#roles.values())
    // A timer that is early sets itself again. Node would wake the process for a cancelled one too.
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
    // libuv runs timers before sockets. After a stall, received data must be read before timeouts
    // are checked.
    if (lateMs > tickMs) setImmediate(() => setImmediate(this.#tick))
    else this.#tick()
  }

  readonly #tick = (): void => {
    if (this.#stopped) return
    this.#tickRoles()
    this.#endTurn()
    this.#schedule()
  }

  #tickRoles(): void {
    for (const role of this.#roles.values()) {
      try {
        role.tick()
      } catch (error) {
        this.#fatal(error)
      }
      this.#dirty.add(role)
    }
    this.#options.links.tick()
  }

  #fatal(error: unknown): void {
    if (this.#stopped) return
    this.stop()
    this.#options.onFatal(error)
  }
}
