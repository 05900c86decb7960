import { handlerLimits } from '@ringset/protocol/features'
import type { CanaryRule } from '@ringset/routing-table'
import { InstanceChoice } from '@ringset/routing-table/handlers'
import { type HandlerInstance, instanceStates } from './handler-instance.ts'

/** The maximum time that a gateway waits for a pool's remaining instances to reconnect. */
const learningMs = 3_000

export interface PoolMembers {
  /** The tenant of the instances; empty if they serve all users. */
  readonly tenant: string
  readonly name: string
  readonly serving: readonly HandlerInstance[]
  /** The draining or down instances. They get no new requests, but may hold results. */
  readonly withdrawn: readonly HandlerInstance[]
  /** The canary rules for the versions in `serving`. */
  readonly grey: readonly CanaryRule[]
  /** The default version, for users who match no canary rule. Empty if no instance is serving. */
  readonly version: string
}

/** The request fields that determine its instance. */
export interface Routed {
  readonly uid: string
  /** The idempotency key; undefined for a request without one. */
  readonly key: string | undefined
}

/** A snapshot of the instances that offer one handler to one tenant, or to all users. */
export class Pool {
  readonly members: PoolMembers
  /** A number that is unique among the pools of a gateway. */
  readonly serial: number
  readonly #choice: InstanceChoice<HandlerInstance> | undefined
  readonly #hasAffinity: boolean
  readonly #changedAtMs: number
  readonly #learnsUntilMs: number

  constructor(members: PoolMembers, serial: number, nowMs: number) {
    const { serving, withdrawn, grey, version } = members
    this.members = members
    this.serial = serial
    this.#choice = serving.length > 0 ? new InstanceChoice(serving, grey, version) : undefined
    this.#hasAffinity = serving.some(({ report }) => report?.hasAffinity !== false)
    this.#changedAtMs = nowMs
    const all = [...serving, ...withdrawn]
    const isComplete = all.every(({ peers }) => peers <= all.length)
    const firstAtMs = Math.min(...all.map(({ admittedAtMs }) => admittedAtMs))
    this.#learnsUntilMs = isComplete ? Number.NEGATIVE_INFINITY : firstAtMs + learningMs
  }

  get isServing(): boolean {
    return this.#choice !== undefined
  }

  /** Whether a version is still deployed. An endpoint counts as deployed even while it is down. */
  hasVersion(version: string): boolean {
    const { serving, withdrawn } = this.members
    return [...serving, ...withdrawn].some(one => one.version === version && !one.isStopping)
  }

  /** Whether these members would give each request the same instance. */
  equals({ serving, withdrawn, grey, version }: PoolMembers): boolean {
    const own = this.members
    const isSame = (a: readonly unknown[], b: readonly unknown[]): boolean =>
      a.length === b.length && a.every((one, i) => one === b[i])
    return (
      isSame(own.serving, serving) &&
      isSame(own.withdrawn, withdrawn) &&
      own.version === version &&
      JSON.stringify(own.grey) === JSON.stringify(grey)
    )
  }

  /**
   * Whether the pool is still incomplete: its instances have only just connected, and report that
   * there are more. This happens after the gateway starts, stalls or is partitioned.
   */
  isLearning(nowMs: number): boolean {
    return nowMs < this.#learnsUntilMs
  }

  /**
   * Whether the pool changed so recently that a request's former home may still have its result.
   */
  isNew(nowMs: number): boolean {
    return nowMs - this.#changedAtMs < handlerLimits.keepMs + handlerLimits.timeoutMs
  }

  /**
   * Ranks the instances of the user's version, regardless of their health. The first instance is
   * the request's home.
   */
  ranked(request: Routed): HandlerInstance[] {
    const ranked = this.#choice?.ranked(request.uid, this.#keyOf(request)) ?? []
    if (this.#hasAffinity || request.key !== undefined) return ranked
    // Break load ties in favor of the instance that responded least recently.
    const loadOf = (one: HandlerInstance): number => Math.max(one.pending, one.running)
    return ranked.sort((a, b) => loadOf(a) - loadOf(b) || a.heardAtMs - b.heardAtMs)
  }

  /** The `ranked` instances in the order in which they are tried. */
  candidates(request: Routed, ranked: HandlerInstance[], nowMs: number): HandlerInstance[] {
    // This user's request may have hung the instance, so keep the user away from other instances.
    const blocked = ranked.find(one => one.stateAt(nowMs) === 'silent' && one.owes(request.uid))
    if (blocked !== undefined) return [blocked]
    const rankOf = (one: HandlerInstance): number => instanceStates.indexOf(one.stateAt(nowMs))
    // Skip instances that send no reports, as they cannot advertise a guest request's result.
    return ranked
      .filter((one, i) => i === 0 || request.key === undefined || one.report !== undefined)
      .sort((a, b) => rankOf(a) - rankOf(b))
  }

  /**
   * Returns the instances, other than its home, that may have a keyed request's result.
   * @param hasMoved whether the home may have changed recently.
   */
  holders(request: Routed, hasMoved: boolean): HandlerInstance[] {
    const { serving, withdrawn } = this.members
    const formerHomes = hasMoved ? this.#choice?.formerHomes(this.#keyOf(request)) : undefined
    const hosts = serving.filter(({ hasGuests }) => hasGuests)
    return [...withdrawn, ...(formerHomes ?? []), ...hosts]
  }

  #keyOf({ uid, key }: Routed): string {
    return this.#hasAffinity ? uid : `${uid} ${key}`
  }
}
