import { RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { Limiter } from '@ringset/limits'
import type { EndpointId, RoleEnv } from '@ringset/protocol'
import { isHandlerName } from '@ringset/protocol/features'
import type { PayloadOf } from '@ringset/protocol/packets'
import type { EndpointFacts } from '@ringset/protocol/server'
import { poolIdOf } from '@ringset/routing-table'
import { type ApiKey, keyRefusal, mayHandle } from '@ringset/routing-table/access'
import type { HandlerSettings } from '../transfer-options.ts'
import { HandlerInstance } from './handler-instance.ts'
import { Pool, type Routed } from './pool.ts'
import { Roster, type ServiceState } from './roster.ts'
import { StableWatch } from './stable-watch.ts'

/**
 * Maximum instances per API key at one gateway.
 * @limit Handlers: instances with one key, at each gateway → `OVERLOADED`
 */
const instancesPerKey = 256
/** The maximum handlers across all of a key's instances. The node's status lists them all. */
const handlersPerKey = 4_096
/**
 * Maximum distinct handler/version pairs per tenant. Each pair has about 30 metric series, which a
 * node formats in one turn.
 * @limit Handlers: different handlers per tenant, counted once for each version → `OVERLOADED`
 */
const versionsPerTenant = 512
/**
 * Rate limit for new instances, each of which makes the gateway reindex all pools. The burst is
 * large enough for all instances of a key to reconnect.
 */
const startsPerSecond = 4
const handlersPerStart = 32
/** The maximum number of users in `#strangers`. The cache is cleared when it is full. */
const placesMax = 100_000
/** The stable versions are checked at this interval, and after each change. */
const checkMs = 1_000

export interface InstancePorts {
  readonly settings: HandlerSettings
  /** Hashes an API key as the routing table stores it. */
  hashKey(key: string): string
  onAdmitted(instance: HandlerInstance): void
  /** Called when an HTTP endpoint stops responding. */
  onBlocked(instance: HandlerInstance): void
  onRemoved(instance: HandlerInstance): void
}

/**
 * The instances that have offered handlers to this gateway. The gateway persists nothing: each
 * instance resends its offer periodically, so a restarted gateway rediscovers them.
 */
export class Instances {
  readonly stable: StableWatch
  readonly #env: RoleEnv
  readonly #ports: InstancePorts
  readonly #roster: Roster
  readonly #starts: Limiter
  readonly #byEndpoint = new Map<EndpointId, HandlerInstance>()
  #pools = new Map<string, Pool>()
  #isIndexed = true
  #serial = 0
  #checkAtMs = 0
  /**
   * For each pool and uid, the instances where a lookup missed, with their `guestEpoch` at the
   * time.
   */
  readonly #strangers = new Map<string, Map<HandlerInstance, number>>()

  constructor(env: RoleEnv, ports: InstancePorts) {
    this.#env = env
    this.#ports = ports
    this.#starts = new Limiter('handlerStarts', env, startsPerSecond)
    this.stable = new StableWatch(env)
    this.#roster = new Roster(env, ports.settings, this.stable)
  }

  /** The desired and the actual state of each service. */
  services(): ServiceState[] {
    return this.#roster.services(this.all(), this.pools)
  }

  all(): HandlerInstance[] {
    return [...this.#byEndpoint.values()]
  }

  at(endpoint: EndpointId): HandlerInstance | undefined {
    return this.#byEndpoint.get(endpoint)
  }

  /** The pools, by `poolIdOf`. */
  get pools(): ReadonlyMap<string, Pool> {
    if (!this.#isIndexed) this.#index()
    return this.#pools
  }

  /** Adds or renews an instance. Returns the instance, or an error if it is refused. */
  offer(
    endpoint: EndpointId,
    offer: PayloadOf<'OFFER'>,
    { tenant, problem, isBlocked }: EndpointFacts = { tenant: '', problem: '', isBlocked: false }
  ): HandlerInstance | RingsetError {
    const nowMs = this.#env.nowMs()
    const known = this.#byEndpoint.get(endpoint)
    if (known?.instanceId === offer.instanceId) {
      const wasServing = known.isServing
      known.renew(offer, nowMs)
      if (known.problem !== '' && problem === '') this.#roster.restarted(known)
      if (isBlocked && !known.isBlocked) this.#ports.onBlocked(known)
      known.problem = problem
      known.isBlocked = isBlocked
      if (known.isServing !== wasServing) this.#changed()
      return known
    }
    // Remove any earlier instance at this endpoint, because a client that failed to start can retry
    // on the same link.
    this.remove(endpoint)
    const key = this.#admit(offer)
    if (key instanceof RingsetError) return key
    const ofKey = this.all().filter(other => other.key?.hash === key?.hash)
    // Match by instance id, because an instance that has reconnected has a new endpoint.
    const earlier = ofKey.find(({ instanceId }) => instanceId === offer.instanceId)
    const others = ofKey.filter(other => other !== earlier)
    const refusal = this.#overLimit(key, others, offer)
    if (refusal !== undefined) return refusal
    const admission = { endpoint, key, tenant: key?.tenant ?? tenant, nowMs }
    const instance = new HandlerInstance(offer, admission)
    instance.problem = problem
    this.#byEndpoint.set(endpoint, instance)
    this.#changed()
    this.#ports.onAdmitted(instance)
    if (earlier === undefined) this.#roster.joined(instance)
    else this.remove(earlier.endpoint)
    return instance
  }

  /** Charges the key for a new instance, or returns the limit that the instance would exceed. */
  #overLimit(
    key: ApiKey | undefined,
    others: readonly HandlerInstance[],
    offer: PayloadOf<'OFFER'>
  ): RingsetError | undefined {
    const handlers = offer.names.length
    if (others.length >= instancesPerKey) {
      return new RingsetError('OVERLOADED', `${instancesPerKey} instances already use this key`)
    }
    if (key === undefined) return undefined
    if (others.reduce((sum, { names }) => sum + names.length, handlers) > handlersPerKey) {
      const text = `the instances that share a key can register at most ${handlersPerKey} handlers in total`
      return new RingsetError('OVERLOADED', text)
    }
    const budget = this.#starts.of(`${key.name}\n${key.hash}`)
    if (budget.debtMs > 0) return budget.refuse(budget.debtMs)
    budget.charge(Math.max(handlers / handlersPerStart, 1))
    if (key.tenant === '') return undefined
    const ofTenant = [offer, ...this.all().filter(({ tenant }) => tenant === key.tenant)]
    const pairs = ofTenant.flatMap(({ names, version }) => names.map(name => `${name} ${version}`))
    if (new Set(pairs).size <= versionsPerTenant) return undefined
    const text = `a tenant can run at most ${versionsPerTenant} handlers, counting each version separately`
    return new RingsetError('OVERLOADED', text)
  }

  /** Authorizes an offer. The link layer has already ensured that only operators omit the key. */
  #admit({ key: secret, names }: PayloadOf<'OFFER'>): ApiKey | RingsetError | undefined {
    if (this.#env.table().table === undefined) return new RingsetError('NO_TABLE')
    if (!names.every(isHandlerName)) return new RingsetError('BAD_PACKET', 'a name is malformed')
    if (secret === '') return undefined
    return this.#keyFor(this.#ports.hashKey(secret), names)
  }

  /** Looks up a key in the current table. Returns an error if it may not offer these handlers. */
  #keyFor(hash: string, names: readonly string[]): ApiKey | RingsetError {
    const key = this.#env.table().table?.apiKeys?.find(key => key.hash === hash)
    if (key === undefined) return new RingsetError('API_KEY_INVALID')
    const refusal = this.#refusalOf(key)
    if (refusal !== undefined) return new RingsetError(refusal)
    const foreign = names.find(name => !mayHandle(key.scopes, name))
    if (foreign === undefined) return key
    const scopes = `handlers or handlers:${foreign.split('.')[0]}`
    return new RingsetError('SCOPE_MISSING', `${foreign} needs the scope ${scopes}`)
  }

  #refusalOf(key: ApiKey): ReturnType<typeof keyRefusal> {
    return keyRefusal(key, this.#env.table().table!, this.#env.wallMs())
  }

  remove(endpoint: EndpointId): void {
    const instance = this.#byEndpoint.get(endpoint)
    if (instance === undefined) return
    this.#byEndpoint.delete(endpoint)
    this.#changed()
    this.#roster.left(instance, this.all())
    this.#ports.onRemoved(instance)
  }

  /**
   * Removes the instances that are silent, or whose keys have expired.
   * @param stallMs how long this process was stalled, and so could not read their packets.
   */
  tick(nowMs: number, stallMs: number): void {
    if (stallMs > 0) {
      for (const one of this.all()) one.heardAtMs = Math.min(one.heardAtMs + stallMs, nowMs)
    }
    if (nowMs < this.#checkAtMs) return
    const { silenceMs } = this.#ports.settings
    for (const { endpoint, heardAtMs, key } of this.#byEndpoint.values()) {
      if (nowMs - heardAtMs > silenceMs || (key && this.#refusalOf(key))) this.remove(endpoint)
    }
    this.#checkAtMs = nowMs + checkMs
    this.#roster.expire(nowMs)
    this.stable.check(this.pools)
  }

  /** Removes the instances whose keys would be refused now, and applies the new versions. */
  onTable(): void {
    this.stable.onTable()
    this.#changed()
    for (const { endpoint, key, names } of this.#byEndpoint.values()) {
      if (key && this.#keyFor(key.hash, names) instanceof RingsetError) this.remove(endpoint)
    }
  }

  /**
   * The tenant's pool and the global pool, if they exist. New requests go to the first pool that is
   * serving.
   * @param tenant the user's tenant, or an empty string if the user has none.
   */
  poolsOf(name: string, tenant: string): Pool[] {
    const { pools } = this
    const own = tenant === '' ? undefined : pools.get(poolIdOf({ tenant, name }))
    return [own, pools.get(poolIdOf({ tenant: '', name }))].filter(pool => pool !== undefined)
  }

  /** Whether another version serves the handler, and no canary rule selects this version. */
  isRetired(
    name: string,
    { tenant, version }: Pick<HandlerInstance, 'tenant' | 'version'>
  ): boolean {
    const pool = this.pools.get(poolIdOf({ tenant, name }))
    if (!pool?.isServing || pool.members.version === version) return false
    return !this.#env.table().table?.grey.some(rule => rule.version === version)
  }

  /** Returns the instances, other than its home, that may have a keyed request's result. */
  holders(pools: readonly Pool[], request: Routed): HandlerInstance[] {
    const nowMs = this.#env.nowMs()
    const isNew = pools.map(pool => pool.isNew(nowMs))
    const isOwn = pools[0]?.isServing === true && !isNew[0]
    const strangers = this.#strangers.get(placeOf(pools, request.uid))
    return pools
      .slice(0, isOwn ? 1 : undefined)
      .flatMap(pool => pool.holders(request, isNew.includes(true)))
      .filter(one => strangers?.get(one) !== one.guestEpoch)
  }

  /** Records a lookup miss, so that `holders` skips the instance until it may have new results. */
  notFound(pools: readonly Pool[], uid: string, instance: HandlerInstance): void {
    if (this.#strangers.size >= placesMax) this.#strangers.clear()
    const strangers = getOrInsert(this.#strangers, placeOf(pools, uid), () => new Map())
    strangers.set(instance, instance.guestEpoch)
  }

  #changed(): void {
    this.#isIndexed = false
    this.#checkAtMs = 0
  }

  /** Rebuilds the pools. Unchanged pools are kept, along with their per-user state. */
  #index(): void {
    const lists = new Map<string, { name: string; all: HandlerInstance[] }>()
    for (const instance of this.#byEndpoint.values()) {
      for (const name of instance.names) {
        const id = poolIdOf({ tenant: instance.tenant, name })
        getOrInsert(lists, id, () => ({ name, all: [] })).all.push(instance)
      }
    }
    const rules = this.#env.table().table?.grey ?? []
    const before = this.#pools
    this.#pools = new Map()
    for (const [id, { name, all }] of lists) {
      const known = before.get(id)
      const serving = all.filter(({ isServing }) => isServing)
      // The first instance to reconnect does not necessarily run the version that is in service.
      const present = known?.isLearning(this.#env.nowMs()) ? '' : known?.members.version
      const members = {
        tenant: all[0]!.tenant,
        name,
        serving,
        withdrawn: all.filter(({ isServing }) => !isServing),
        grey: rules.filter(rule => serving.some(({ version }) => version === rule.version)),
        version: this.stable.versionOf(id, name, serving, present)
      }
      const isSame = known?.equals(members) === true
      this.#pools.set(id, isSame ? known! : new Pool(members, ++this.#serial, this.#env.nowMs()))
    }
    this.#isIndexed = true
  }
}

const placeOf = (pools: readonly Pool[], uid: string): string =>
  `${pools.map(({ serial }) => serial)} ${uid}`
