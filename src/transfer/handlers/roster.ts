import { getOrInsert } from '@ringset/base/collections'
import { isHttpEndpoint, type RoleEnv } from '@ringset/protocol'
import { poolIdOf } from '@ringset/routing-table'
import { serviceOfHandler } from '@ringset/routing-table/handlers'
import type { HandlerSettings } from '../transfer-options.ts'
import type { HandlerInstance } from './handler-instance.ts'
import type { Pool } from './pool.ts'
import type { StableWatch } from './stable-watch.ts'

/*
 * The list of connected instances cannot reveal that an instance is missing, or keeps crashing and
 * restarting. So a gateway also remembers the instances that have left, and matches each new
 * instance with its predecessor: by name, or else by service, because platforms such as Kubernetes
 * give each start a new name. A lost instance without a successor is missing. The roster is only in
 * memory; `handlers.services` states a desired instance count that survives a gateway restart.
 */

/** How long a lost instance is reported as missing. */
const missingMs = 3_600_000
/** The window in which restarts are counted. */
const restartWindowMs = 300_000
const restartsMax = 100
/**
 * In a surge rollout, an instance exits within `overlapMs` after its replacement has started.
 * Instances that start within `togetherMs` of each other are peers instead.
 */
const surge = { overlapMs: 120_000, togetherMs: 5_000 } as const
/** The number of former instances that a gateway remembers per API key. */
const formerPerKey = 64

type Identity = Pick<
  HandlerInstance,
  'tenant' | 'instance' | 'instanceId' | 'firstId' | 'version' | 'names' | 'restartsAtMs'
>

interface FormerInstance extends Identity {
  readonly leftAtMs: number
  /** Whether the instance disappeared without draining or being replaced. */
  readonly isLost: boolean
  /** Whether a rollout replaced the instance. */
  isReplaced: boolean
}

/** The desired and the actual state of one service. */
export interface ServiceState {
  readonly tenant: string
  readonly name: string
  desired: number
  healthy: number
  /** The names of the lost instances that have no successor. */
  readonly missing: string[]
  /** The highest recent restart count of any instance, and that instance's name. */
  restarts: number
  restarted: string
}

const servicesOf = ({ names }: Identity): Set<string> => new Set(names.map(serviceOfHandler))
const keyOf = ({ key }: HandlerInstance): string => key?.name ?? ''

/** Compares each service's actual instances with its desired instances. */
export class Roster {
  readonly #env: RoleEnv
  readonly #settings: HandlerSettings
  readonly #stable: StableWatch
  /** Former instances, grouped by API key name so that one key cannot evict another's entries. */
  readonly #former = new Map<string, FormerInstance[]>()
  /** The instances that have joined without replacing another one. */
  readonly #additions = new WeakSet<HandlerInstance>()

  constructor(env: RoleEnv, settings: HandlerSettings, stable: StableWatch) {
    this.#env = env
    this.#settings = settings
    this.#stable = stable
  }

  /** Lets a new instance continue the history of its predecessor, if it has one. */
  joined(instance: HandlerInstance): void {
    if (isHttpEndpoint(instance.endpoint)) return
    const former = this.#former.get(keyOf(instance)) ?? []
    const related = former.filter(sharesServiceWith(instance))
    const lost = related.filter(({ isLost }) => isLost)
    const predecessor =
      related.find(({ instanceId }) => instanceId === instance.instanceId) ??
      lost.findLast(one => one.instance === instance.instance) ??
      related.findLast(one => one.instance === instance.instance) ??
      lost.findLast(({ version }) => version === instance.version)
    if (predecessor === undefined) {
      const sinceMs = instance.admittedAtMs - surge.overlapMs
      const vacated = related.find(one => !one.isReplaced && one.leftAtMs > sinceMs)
      if (vacated === undefined) this.#additions.add(instance)
      else vacated.isReplaced = true
      return
    }
    former.splice(former.indexOf(predecessor), 1)
    this.#succeed(predecessor, instance)
  }

  /**
   * Remembers an instance that has drained, or was lost.
   * @param present the remaining instances, which may already include its successor.
   */
  left(gone: HandlerInstance, present: readonly HandlerInstance[]): void {
    if (isHttpEndpoint(gone.endpoint)) return
    const { tenant, instance, instanceId, firstId, version, names, restartsAtMs } = gone
    const successor = present
      .filter(one => one.instance === instance && keyOf(one) === keyOf(gone))
      .filter(one => one.instanceId === instanceId || one.admittedAtMs > gone.heardAtMs)
      .find(sharesServiceWith(gone))
    if (successor !== undefined) {
      this.#succeed(gone, successor)
      return
    }
    const replacement = present.find(one => this.#replaces(one, gone))
    const isReplaced = replacement !== undefined
    if (isReplaced) this.#additions.delete(replacement)
    const isLost = !gone.isStopping && !isReplaced
    if (isLost) this.#env.log.warn('handler_instance_lost', { instance, version })
    const identity = { tenant, instance, instanceId, firstId, version, names, restartsAtMs }
    const former = getOrInsert(this.#former, keyOf(gone), () => [])
    former.push({ ...identity, isLost, isReplaced, leftAtMs: this.#env.nowMs() })
    if (former.length > formerPerKey) former.shift()
  }

  /**
   * Counts a restart. For an HTTP endpoint, which never leaves, the end of an outage counts as a
   * restart.
   */
  restarted(instance: HandlerInstance): void {
    instance.restartsAtMs = [...instance.restartsAtMs, this.#env.nowMs()].slice(-restartsMax)
  }

  /** Forgets the instances that left long ago. */
  expire(nowMs: number): void {
    for (const [key, former] of this.#former) {
      while (former.length > 0 && nowMs - former[0]!.leftAtMs >= missingMs) former.shift()
      if (former.length === 0) this.#former.delete(key)
    }
  }

  /** The state of each service that has instances, has lost instances, or is declared. */
  services(present: readonly HandlerInstance[], pools: ReadonlyMap<string, Pool>): ServiceState[] {
    const nowMs = this.#env.nowMs()
    const states = new Map<string, ServiceState>()
    const stateOf = (tenant: string, name: string): ServiceState =>
      getOrInsert(states, poolIdOf({ tenant, name }), () => {
        return { tenant, name, desired: 0, healthy: 0, missing: [], restarts: 0, restarted: '' }
      })
    const statesOf = (one: Identity): ServiceState[] => {
      const restarts = one.restartsAtMs.filter(atMs => nowMs - atMs < restartWindowMs).length
      const own = [...servicesOf(one)].map(name => stateOf(one.tenant, name))
      for (const state of own) {
        if (restarts > state.restarts) Object.assign(state, { restarts, restarted: one.instance })
      }
      return own
    }
    for (const one of present) {
      const { tenant, version, names } = one
      const used = names.filter(name => this.#stable.isInUse({ tenant, name, version }, pools))
      const served = new Set(used.map(serviceOfHandler))
      for (const state of statesOf(one)) {
        if (one.isStopping || !served.has(state.name)) continue
        state.desired++
        if (one.isHealthyAt(nowMs)) state.healthy++
      }
    }
    for (const one of [...this.#former.values()].flat()) {
      const { tenant, version, names } = one
      if (!names.some(name => this.#stable.isWanted({ tenant, name, version }))) continue
      for (const state of statesOf(one)) if (one.isLost) state.missing.push(one.instance)
    }
    const declared = new Map(
      this.#settings.services.map(({ tenant = '', name, instances }) => [
        stateOf(tenant, name),
        instances
      ])
    )
    for (const state of states.values()) {
      const running = state.desired
      state.desired = Math.max(running, declared.get(state) ?? running + state.missing.length)
      state.missing.splice(0, state.missing.length - (state.desired - running))
    }
    return [...states.values()]
  }

  /**
   * Whether `next` was started to replace `gone`. A canary never replaces an instance of another
   * version.
   */
  #replaces(next: HandlerInstance, gone: HandlerInstance): boolean {
    const { version, names, admittedAtMs } = next
    return (
      this.#additions.has(next) &&
      next.isServing &&
      admittedAtMs - gone.admittedAtMs > surge.togetherMs &&
      this.#env.nowMs() - admittedAtMs < surge.overlapMs &&
      keyOf(next) === keyOf(gone) &&
      sharesServiceWith(gone)(next) &&
      (version === gone.version ||
        names.every(name => this.#stable.isPromotable({ name, version })))
    )
  }

  #succeed(predecessor: Identity, instance: HandlerInstance): void {
    // A version change is a deployment, not a restart, so the instance starts with no history.
    if (predecessor.version !== instance.version) return
    instance.firstId = predecessor.firstId
    instance.restartsAtMs = predecessor.restartsAtMs
    if (predecessor.instanceId !== instance.instanceId) this.restarted(instance)
  }
}

function sharesServiceWith(instance: Identity): (other: Identity) => boolean {
  const services = servicesOf(instance)
  return ({ tenant, names }) =>
    tenant === instance.tenant && names.some(name => services.has(serviceOfHandler(name)))
}
