import type { KindName } from './packets/kinds.ts'
import type { Role } from './role.ts'

/** How long after any work no ticks are skipped, so that its retries and deadlines fire on time. */
const busyMs = 1_000
/**
 * The longest pause between ticks. Raft would drop ticks after a longer pause. It exceeds the usual
 * heartbeat interval, so that a follower can tick in the same event loop turn in which a heartbeat
 * arrives.
 */
const pauseMaxMs = 95
/**
 * Interval between full ticks when idle; only Raft ticks in between. A multiple of the usual
 * heartbeat interval.
 */
const wholeTickMs = 240
/** The interval at which a busy process ticks the roles without a deadline: one heartbeat. */
const beatMs = 80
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
  'OVERDUE_LEASES',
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
  #beat = -1
  /** Whether the current tick is the first of its beat. */
  #isBeat = true
  readonly #busyTicksMax: number
  #busyTicks = 0
  /** When the next tick is due. */
  dueMs = 0
  /** Whether ticks are being skipped until `dueMs`. */
  pausing = false

  /** @param announceMs the announcement interval. Announcements are sent only on full ticks. */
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
   * Call it once per tick. Returns true if all roles must get `tick`, or false if only `tickRaft`
   * is due. All idle processes of a machine run their full ticks at the same times.
   */
  isWhole(nowMs: number): boolean {
    const period = Math.floor((nowMs + this.#tickMs / 2) / this.#wholeTickMs)
    const isNew = period !== this.#period
    const beat = Math.floor((nowMs + this.#tickMs / 2) / beatMs)
    this.#period = period
    this.#isBeat = isNew || beat !== this.#beat
    this.#beat = beat
    return isNew || !this.isIdle
  }

  /** Whether a whole tick leaves out this role, so that its cost follows the roles with work. */
  skips(role: Role): boolean {
    return !this.#isBeat && role.isDue?.() === false
  }

  /** Whether all roles have been without work for a second. */
  get isIdle(): boolean {
    return this.#busyTicks === 0
  }

  /**
   * Schedules the next tick. Call it after each tick. While `pausing`, also call it after each
   * event loop turn, which may have brought the next tick forward.
   * @returns the delay until the next tick, or undefined if the previous schedule still applies.
   */
  schedule(nowMs: number, roles: Iterable<Role>): number | undefined {
    const waitMs = this.#waitMs(nowMs, roles)
    if (this.pausing && nowMs + waitMs > this.dueMs - this.#tickMs / 2) return undefined
    this.pausing = waitMs > this.#tickMs
    this.dueMs = nowMs + waitMs
    return waitMs
  }

  /** Whether to run the next tick in the current turn, to avoid waking the process again soon. */
  joins(nowMs: number): boolean {
    return this.pausing && this.dueMs - nowMs < pauseMaxMs / 2
  }

  /**
   * Returns the time until the next tick. Pauses end at whole multiples of the tick interval. All
   * processes on a machine agree on these times, so packets from several processes arrive in one
   * turn.
   */
  #waitMs(nowMs: number, roles: Iterable<Role>): number {
    if (this.#busyTicks > 0) return this.#tickMs
    let ticks = Math.ceil(pauseMaxMs / this.#tickMs)
    let hasReplica = false
    for (const role of roles) {
      hasReplica ||= role.ticksToNext !== undefined
      ticks = Math.min(ticks, role.ticksToNext?.() ?? ticks)
    }
    // Without a replica, sleep until the next full tick, because only Raft needs the ticks in
    // between. Allow for a timer that fires slightly early.
    const periodMs = this.#wholeTickMs
    if (!hasReplica && periodMs > this.#tickMs) {
      return periodMs + this.#tickMs / 2 - ((nowMs + this.#tickMs / 2) % periodMs)
    }
    if (ticks <= 1) return this.#tickMs
    return Math.min(ticks * this.#tickMs - (nowMs % this.#tickMs), pauseMaxMs)
  }
}
