import { type EndpointId, routerEndpoint } from '@ringset/protocol'
import { type Packet, packet } from '@ringset/protocol/packets'
import type { RouterState } from '#conversation/router-state.ts'
import type { KernelHost } from '#kernel/leader/host.ts'

type ClockHost = KernelHost & { readonly machine: RouterState }

/** A wall-clock step larger than this, relative to the monotonic clock, counts as a jump. */
const jumpMs = 10_000
/** Tolerated clock skew between replicas. */
const skewMs = 1_000
const noteEveryMs = 300_000
/**
 * If more than this has passed since the last logged time, the cause is an outage or a wrong clock.
 * A leader cannot tell which.
 */
const gapMs = 3 * noteEveryMs
/** A replica's clock reading is refreshed at this age. */
const readingMaxAgeMs = 10_000
const askEveryMs = 250
/** How far ahead the clock may be before the leader reports it and pauses scheduled work. */
const aheadMaxMs = 60_000
/**
 * Scheduled items follow a clock jump below this size immediately, and a larger jump only after
 * `scheduleGraceMs`.
 */
const scheduleJumpMs = 3_600_000
const scheduleGraceMs = 300_000

/** A wall clock that accepts a forward jump only if the jump persists. */
class SteadyClock {
  /** The offset of the wall clock from the monotonic clock, excluding a pending jump. */
  offsetMs: number
  jumpedAtMs: number | undefined
  readonly #env: KernelHost['env']
  readonly #jumpMs: number

  constructor(env: KernelHost['env'], jumpMs: number) {
    this.#env = env
    this.#jumpMs = jumpMs
    this.offsetMs = env.wallMs() - env.nowMs()
  }

  read(graceMs: number): number {
    const nowMs = this.#env.nowMs()
    const wallMs = this.#env.wallMs()
    if (Math.abs(wallMs - nowMs - this.offsetMs) > this.#jumpMs) {
      this.jumpedAtMs ??= nowMs
      if (nowMs - this.jumpedAtMs < graceMs) return Math.min(wallMs, nowMs + this.offsetMs)
    }
    this.jumpedAtMs = undefined
    this.offsetMs = wallMs - nowMs
    return wallMs
  }
}

/**
 * The clock by which a leader deletes expired data. One wrong wall clock must not delete
 * everything, so this clock reports a time that a majority of the replicas has reached, and it
 * accepts a jump only after the grace period. It outlives each term, so that a new leader knows
 * how its clock has run as a follower.
 */
export class DeletionClock {
  readonly #host: ClockHost
  readonly #steady: SteadyClock
  readonly #punctual: SteadyClock
  readonly #readings = new Map<EndpointId, { readonly wallMs: number; readonly atMs: number }>()
  #askAtMs = 0
  #aheadMs = 0

  constructor(host: ClockHost) {
    this.#host = host
    this.#steady = new SteadyClock(host.env, jumpMs)
    this.#punctual = new SteadyClock(host.env, scheduleJumpMs)
  }

  /** How far the wall clock was ahead of `wallMs` at its last call; 0 if that is harmless. */
  get aheadMs(): number {
    return this.#aheadMs
  }

  /** Restarts the grace periods, and compares the clock with the time that the log has. */
  start(): void {
    const { env, machine, rows } = this.#host
    this.#steady.jumpedAtMs = undefined
    this.#punctual.jumpedAtMs = undefined
    const notedMs = machine.retention.clock.ofGroup(rows).wallMs
    if (notedMs === 0) return
    const isUnexplained = Math.abs(env.nowMs() + this.#steady.offsetMs - notedMs) > gapMs
    const hasGap = env.wallMs() - notedMs > gapMs
    if (isUnexplained) this.#steady.offsetMs = (hasGap ? notedMs : env.wallMs()) - env.nowMs()
  }

  /** Only a leader reports its clock. */
  end(): void {
    this.#setAhead(0)
  }

  /**
   * The time to log now, if any, as a reference for a leader that starts with a wrong clock. A
   * leader calls this regularly, because a jump's grace period begins only when it is noticed.
   */
  timeToLog(): number | undefined {
    const { machine, rows } = this.#host
    this.#punctualMs()
    const notedMs = machine.retention.clock.ofGroup(rows).wallMs
    const isRecent = (ms: number): boolean => Math.abs(ms - notedMs) < noteEveryMs
    const steadyMs = this.#steadyMs()
    if (isRecent(steadyMs) && this.#steady.jumpedAtMs === undefined && this.#aheadMs === 0)
      return undefined
    // A logged time can only delay deletions, so the first is logged without asking other replicas.
    const wallMs = notedMs === 0 ? Math.floor(steadyMs) : this.wallMs()
    return wallMs <= 0 || isRecent(wallMs) ? undefined : wallMs
  }

  /**
   * Returns the time to use for deletion decisions. It is never ahead of the wall clock, and is 0
   * until enough replicas have answered.
   */
  wallMs(): number {
    const wallMs = Math.max(Math.floor(Math.min(this.#steadyMs(), this.majorityMs())), 0)
    const aheadMs = Math.round(this.#host.env.wallMs() - wallMs)
    if (wallMs > 0) this.#setAhead(aheadMs > aheadMaxMs ? aheadMs : 0)
    return wallMs
  }

  take(from: EndpointId, received: Packet<'CLOCK'> | Packet<'CLOCK_OK'>): void {
    const { env } = this.#host
    if (received.kind === 'CLOCK') {
      const { bootId, sequence } = received
      const wallMs = Math.max(Math.floor(env.wallMs()), 0)
      env.send(from, packet('CLOCK_OK', { wallMs }, { bootId, sequence }))
    } else if (this.#otherVoters().includes(from)) {
      this.#readings.set(from, { wallMs: received.payload.wallMs, atMs: env.nowMs() })
    }
  }

  #steadyMs(): number {
    return this.#steady.read(this.#host.limits.retention.graceMs)
  }

  /** Returns the time to use for scheduled items. It ignores a brief, large jump of all clocks. */
  scheduleMs(): number {
    return Math.min(this.#punctualMs(), this.majorityMs())
  }

  #punctualMs(): number {
    return this.#punctual.read(Math.min(this.#host.limits.retention.graceMs, scheduleGraceMs))
  }

  /** The time that a majority of replicas has reached, even right after an outage or a jump. */
  majorityMs(): number {
    const { env } = this.#host
    const { table } = env.table()
    if (table === undefined) return 0
    const others = this.#otherVoters()
    const nowMs = env.nowMs()
    const mayAsk = nowMs >= this.#askAtMs
    if (mayAsk) this.#askAtMs = nowMs + askEveryMs
    const times = others.map(other => {
      const { wallMs = 0, atMs = Number.NEGATIVE_INFINITY } = this.#readings.get(other) ?? {}
      const ageMs = nowMs - atMs
      if (mayAsk && ageMs > readingMaxAgeMs)
        env.send(other, packet('CLOCK', {}, { bootId: env.bootId }))
      return wallMs && wallMs + ageMs + skewMs
    })
    return [env.wallMs(), ...times].sort((a, b) => a - b)[Math.floor(others.length / 2)]!
  }

  #otherVoters(): EndpointId[] {
    const { env, setId, replicaId } = this.#host
    return (env.table().set(setId)?.routers ?? [])
      .filter(router => router.role === 'voter' && router.replicaId !== replicaId)
      .map(router => routerEndpoint(setId, router.replicaId))
  }

  #setAhead(aheadMs: number): void {
    const { log, metrics } = this.#host.env
    if (aheadMs > 0 && this.#aheadMs === 0) log.warn('clock_ahead', { aheadMs })
    this.#aheadMs = aheadMs
    metrics.gauge('router_clock_ahead_ms', aheadMs)
  }
}
