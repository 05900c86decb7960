import type { KindName } from './packets/kinds.ts'
import type { Role } from './role.ts'

/** After work, no tick is skipped for this long: retries and deadlines of that work need them. */
const busyMs = 1_000
/**
 * Longest pause between two ticks; Raft would drop the ticks of a longer one. It
 * exceeds the usual interval of heartbeats, so that the tick of a follower joins the turn in which
 * the heartbeat arrives.
 */
const pauseMaxMs = 95
/**
 * Interval between full ticks when idle; only Raft ticks in between. A multiple of the usual
 * heartbeat interval.
 */
const wholeTickMs = 240
/** A longer gap between two full ticks means that the process stalled. */
export const stallMs = 400

/** Packets that an idle cluster also exchanges. */
const background: ReadonlySet<KindName> = new Set<KindName>([
  'RAFT',
  'CLOCK',
  'CLOCK_OK',
  'ANNOUNCE',
  'ANNOUNCE_OK',
  'RENEW',
  'RENEW_OK',
  'RECORDS_DUE',
  'RECORDS_DUE_OK'
])

/**
 * Schedules the ticks for the roles of a process. Each tick wakes the process, which is most of the
 * work in an idle cluster, so a process without work skips ticks.
 */
export class TickPlan {
  readonly #tickMs: number
  readonly #wholeTickMs: number
  #period = -1
  readonly #busyTicksMax: number
  #busyTicks = 0
  /** When the next tick is due. */
  dueMs = 0
  /** Ticks before `dueMs` are skipped. */
  pausing = false

  /** @param announceMs the interval of announcements, which need full ticks. */
  constructor(tickMs: number, announceMs: number) {
    this.#tickMs = tickMs
    this.#wholeTickMs = announceMs >= 2 * wholeTickMs ? wholeTickMs : tickMs
    this.#busyTicksMax = Math.ceil(busyMs / tickMs)
    this.worked()
  }

  /** Records that a role has work. */
  worked(): void {
    this.#busyTicks = this.#busyTicksMax
  }

  received(kind: KindName): void {
    if (!background.has(kind)) this.#busyTicks = this.#busyTicksMax
  }

  /** Records that the scheduled tick has fired. */
  ticked(): void {
    this.pausing = false
    if (this.#busyTicks > 0) this.#busyTicks--
  }

  /**
   * Call it once for each tick. True: all roles get `tick`. False: only `tickRaft` is due. All idle
   * processes of a machine run their full ticks at the same times.
   */
  isWhole(nowMs: number): boolean {
    const period = Math.floor((nowMs + this.#tickMs / 2) / this.#wholeTickMs)
    const isNew = period !== this.#period
    this.#period = period
    return isNew || !this.isIdle
  }

  /** No role has had work for a second. */
  get isIdle(): boolean {
    return this.#busyTicks === 0
  }

  /**
   * Call it after a tick, and while `pausing` after each turn, which may have made the next tick
   * due earlier. @returns the delay until it, or undefined when the previous time is still valid.
   */
  schedule(nowMs: number, roles: Iterable<Role>): number | undefined {
    const waitMs = this.#waitMs(nowMs, roles)
    if (this.pausing && nowMs + waitMs > this.dueMs - this.#tickMs / 2) return undefined
    this.pausing = waitMs > this.#tickMs
    this.dueMs = nowMs + waitMs
    return waitMs
  }

  /** Whether the next tick should join the current turn, instead of waking the process soon. */
  joins(nowMs: number): boolean {
    return this.pausing && this.dueMs - nowMs < pauseMaxMs / 2
  }

  /**
   * Pauses end at whole multiples of a tick. The clocks of all processes of one machine agree on
   * these times, so that packets from several processes arrive in one turn.
   */
  #waitMs(nowMs: number, roles: Iterable<Role>): number {
    if (this.#busyTicks > 0) return this.#tickMs
    let ticks = Math.ceil(pauseMaxMs / this.#tickMs)
    let hasReplica = false
    for (const role of roles) {
      hasReplica ||= role.ticksToNext !== undefined
      ticks = Math.min(ticks, role.ticksToNext?.() ?? ticks)
    }
    // Only Raft uses the ticks between full ones. A timer may fire a little early.
    const periodMs = this.#wholeTickMs
    if (!hasReplica && periodMs > this.#tickMs) {
      return periodMs + this.#tickMs / 2 - ((nowMs + this.#tickMs / 2) % periodMs)
    }
    if (ticks <= 1) return this.#tickMs
    return Math.min(ticks * this.#tickMs - (nowMs % this.#tickMs), pauseMaxMs)
  }
}
