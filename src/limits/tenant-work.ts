/*
 * Shares the CPU of one process between tenants.
 *
 * The problem: each user has a rate limit, but a tenant can have any number of users, and its API
 * keys must be fast. A fixed rate for a tenant would either waste an idle machine or fail to
 * protect a slow one.
 *
 * The approach: all users and keys of a tenant are charged to one budget, and all tenants have the
 * same adaptive rate. The rate grows while the event loop is responsive, and is halved when it is
 * not. A tenant that uses less than the rate never notices it, so only the busiest tenants slow
 * down (max-min fairness). CockroachDB adapts its CPU limit for background work to the same signal,
 * the scheduling latency.
 *
 * Invariants:
 * - A tenant that has the process to itself has no limit.
 * - The rate is never below `limits.workBytesPerSecondPerTenant`.
 * - A tenant's budget only delays work, and never refuses it.
 *
 * `ClientPacer` throttles a gateway's connections, and `CallWork` throttles the steps of HTTP
 * calls.
 */
import { getOrInsert } from '@ringset/base/collections'
import { AdaptiveWindow, type WindowRule } from './adaptive-window.ts'
import type { Budget } from './budget.ts'
import { limitTable } from './limit-table.ts'
import { Limiter, type LimiterEnv } from './limiter.ts'

/**
 * The pseudo-tenant for all users outside any tenant. Their activity turns on the limit for real
 * tenants. They themselves have only per-user limits, because in most clusters every user is in
 * this group.
 */
export const noTenant = ''

const mib = 1024 * 1024
/** This window's size is the per-tenant rate limit, in bytes of work per second. */
const rateRule: WindowRule = {
  first: 8 * mib,
  min: 1,
  max: 1024 * mib,
  increase: 0.05,
  decrease: 0.5
}
/** The maximum work per tenant in one event loop turn. */
const turnCostBytes = 32 * 1024
/** A tenant counts as active for this long after its last work. */
const activeMs = 5_000
/** The interval between rate adjustments. */
const roundMs = 100
/** The interval of the probe timer. Its lateness measures how long the event loop was blocked. */
const probeMs = 4
/** The timer lateness that is ignored, because it occurs even on an idle event loop. */
const timerSlackMs = 1.5
/** A round is congested if the event loop was blocked for more than this share of it. */
const blockedShareMax = 0.2

export interface TenantWorkOptions {
  /** The minimum rate guaranteed to a tenant, in bytes of work per second. 0 disables the limit. */
  guaranteedRate(): number
  /** The id of a user's tenant, or `noTenant`. */
  tenantOf(uid: string): string
  /** Runs a function after a delay, or in the next event loop turn if the delay is 0. */
  schedule(run: () => void, afterMs: number): void
}

interface Activity {
  roundBytes: number
  lastAtMs: number
}

/** The `tenantWork` limit of one process. An API key without a tenant counts as a tenant. */
export class TenantWork {
  readonly tenantOf: (uid: string) => string
  readonly #env: LimiterEnv
  readonly #options: TenantWorkOptions
  readonly #limiter: Limiter
  readonly #window = new AdaptiveWindow(rateRule)
  readonly #active = new Map<string, Activity>()
  #round: { readonly startMs: number; blockedMs: number }
  /** When a tenant was last near or above the guaranteed rate, and its rate in that round. */
  #peak = { rate: 0, atMs: Number.NEGATIVE_INFINITY }
  /** When the probe timer is due, or undefined if it is not scheduled. */
  #probeDueMs: number | undefined

  constructor(env: LimiterEnv, options: TenantWorkOptions) {
    const pacing = { turnCost: turnCostBytes, schedule: options.schedule }
    this.tenantOf = options.tenantOf
    this.#env = env
    this.#options = options
    this.#limiter = new Limiter('tenantWork', env, () => this.rate, pacing)
    this.#round = { startMs: env.nowMs(), blockedMs: 0 }
  }

  /** The current rate of each tenant, in bytes of work per second; 0 = no limit. */
  get rate(): number {
    this.#endRoundIfDue(this.#env.nowMs())
    const guaranteedRate = this.#options.guaranteedRate()
    if (guaranteedRate === 0 || this.#active.size < 2) return 0
    return Math.max(this.#window.size, guaranteedRate)
  }

  /** Returns the budget on which a tenant's work must queue, or undefined if it may start now. */
  queueOf(tenant: string): Budget | undefined {
    if (tenant === noTenant) return undefined
    const budget = this.#limiter.of(tenant)
    return budget.hasRoom && !budget.hasWaiters ? undefined : budget
  }

  /** Charges for completed work. A charge of 0 bytes only marks the tenant as active. */
  charge(tenant: string, workBytes: number): void {
    const nowMs = this.#env.nowMs()
    const activity = getOrInsert(this.#active, tenant, newActivity)
    activity.lastAtMs = nowMs
    const rate = tenant === noTenant ? 0 : this.rate
    activity.roundBytes += workBytes
    if (rate === 0) return
    // Cap the charge, so that one large request does not block the whole tenant for long. The user
    // or key that sent it is still charged in full.
    const burstBytes = (rate * limitTable.tenantWork.burstMs!) / 1_000
    this.#limiter.of(tenant, rate).charge(Math.min(workBytes, burstBytes))
    const roundRate = (activity.roundBytes * 1_000) / roundMs
    if (roundRate <= this.#options.guaranteedRate() / 2) return
    const isSameRound = this.#peak.atMs >= this.#round.startMs
    this.#peak = { rate: Math.max(roundRate, isSameRound ? this.#peak.rate : 0), atMs: nowMs }
    if (this.#probeDueMs === undefined) this.#scheduleProbe(nowMs)
  }

  #scheduleProbe(nowMs: number): void {
    this.#probeDueMs = nowMs + probeMs
    this.#options.schedule(this.#probe, probeMs)
  }

  /** Measures how late the event loop runs this timer. It repeats only while a tenant is busy. */
  readonly #probe = (): void => {
    const nowMs = this.#env.nowMs()
    this.#countLateness(nowMs)
    this.#endRoundIfDue(nowMs)
    if (nowMs - this.#peak.atMs < activeMs) this.#scheduleProbe(nowMs)
    else this.#probeDueMs = undefined
  }

  #countLateness(nowMs: number): void {
    if (this.#probeDueMs === undefined) return
    const blockedFromMs = Math.max(this.#probeDueMs + timerSlackMs, this.#round.startMs)
    this.#round.blockedMs += Math.max(nowMs - blockedFromMs, 0)
    this.#probeDueMs = Math.max(this.#probeDueMs, nowMs - timerSlackMs)
  }

  #endRoundIfDue(nowMs: number): void {
    const elapsedMs = nowMs - this.#round.startMs
    if (elapsedMs < roundMs) return
    this.#countLateness(nowMs)
    for (const [tenant, { lastAtMs }] of this.#active) {
      if (nowMs - lastAtMs > activeMs) this.#active.delete(tenant)
    }
    if (this.#probeDueMs === undefined) this.#window.restart()
    else if (this.#active.size > 1) this.#adaptRate(elapsedMs)
    for (const activity of this.#active.values()) activity.roundBytes = 0
    this.#round = { startMs: nowMs, blockedMs: 0 }
  }

  #adaptRate(elapsedMs: number): void {
    const window = this.#window
    const rateOf = (activity?: Activity) => ((activity?.roundBytes ?? 0) * 1_000) / elapsedMs
    if (this.#round.blockedMs > blockedShareMax * elapsedMs) window.congested()
    else window.succeeded(window.size < 2 * this.#peak.rate)
    // Lower the rate only if that helps a lighter tenant. It does not help if all tenants are about
    // equally busy, or if the users outside the tenants cause more of the load.
    const lightestRate = Math.min(...[...this.#active.values()].map(rateOf))
    const fairRate = Math.max(2 * lightestRate, rateOf(this.#active.get(noTenant)))
    window.resize(Math.max(window.size, fairRate, this.#options.guaranteedRate()))
  }
}

const newActivity = (): Activity => ({ roundBytes: 0, lastAtMs: 0 })
