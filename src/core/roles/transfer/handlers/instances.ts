import { getOrInsert } from '#base/collections/lookup.ts'
import { RingsetError } from '#base/errors.ts'
import type { EndpointId } from '#protocol/endpoint.ts'
import { isHandlerName } from '#protocol/handlers/handler-kinds.ts'
import type { PayloadOf } from '#protocol/packets/kinds.ts'
import type { RoleEnv } from '#protocol/role.ts'
import { type ApiKey, mayHandle } from '#protocol/table/api-keys.ts'
import { InstanceChoice } from './instance-choice.ts'

/** An instance that has not repeated its offer for this time is removed. */
const offerLeaseMs = 5_000
/** Instances with the same API key at one gateway. */
const instancesPerKey = 256
/** Above this number, the gateway forgets where it has found users, and asks again. */
const placesMax = 100_000

/** A logic client that runs handlers, as one gateway knows it. */
export interface HandlerInstance extends Omit<PayloadOf<'OFFER'>, 'key'> {
  readonly endpoint: EndpointId
  /** Undefined for the holder of an operator's certificate. */
  readonly key: ApiKey | undefined
  isStopping: boolean
  offeredAtMs: number
  /** Requests without an answer, and the size of their data. */
  pending: number
  pendingBytes: number
  /** Since its first offer. `failures`: requests whose outcome is unknown. */
  requests: number
  failures: number
}

/** The instances that offer one handler to one tenant, or to all users. */
interface Pool {
  /** Undefined if all are stopping. */
  readonly choice: InstanceChoice<HandlerInstance> | undefined
  readonly stopping: readonly HandlerInstance[]
}

/** What the instances have answered about a user since their last change. */
interface Place {
  /** It has taken the last request. */
  instance?: HandlerInstance
  /** The `former` instances that do not know the user. */
  readonly strangers: HandlerInstance[]
}

/**
 * The instances that have offered handlers to this gateway. The gateway stores nothing: each
 * instance repeats its offer, and so a restarted gateway learns them again.
 */
export class Instances {
  readonly #env: RoleEnv
  readonly #hashKey: (key: string) => string
  readonly #onRemoved: (instance: HandlerInstance) => void
  readonly #byEndpoint = new Map<EndpointId, HandlerInstance>()
  /** By tenant and name. Undefined after a change. */
  #pools: Map<string, Pool> | undefined
  /** By name and uid. */
  readonly #places = new Map<string, Place>()

  /** @param hashKey returns the hash that the routing table has of an API key. */
  constructor(
    env: RoleEnv,
    hashKey: (key: string) => string,
    onRemoved: (instance: HandlerInstance) => void
  ) {
    this.#env = env
    this.#hashKey = hashKey
    this.#onRemoved = onRemoved
  }

  all(): HandlerInstance[] {
    return [...this.#byEndpoint.values()]
  }

  /** Adds an instance, or renews it. Returns the reason if it is refused. */
  offer(endpoint: EndpointId, offer: PayloadOf<'OFFER'>): RingsetError | undefined {
    const known = this.#byEndpoint.get(endpoint)
    if (known?.instanceId === offer.instanceId) {
      known.offeredAtMs = this.#env.nowMs()
      if (offer.isStopping && !known.isStopping) this.#changed()
      known.isStopping ||= offer.isStopping
      return undefined
    }
    // A client whose start has failed can begin again on the same link.
    this.remove(endpoint)
    const key = this.#admit(offer)
    if (key instanceof RingsetError) return key
    const ofKey = this.all().filter(other => other.key?.hash === key?.hash)
    // An instance that has connected again has another endpoint.
    const earlier = ofKey.find(({ instanceId }) => instanceId === offer.instanceId)
    if (earlier === undefined && ofKey.length >= instancesPerKey) {
      return new RingsetError('OVERLOADED', `${instancesPerKey} instances have this key`)
    }
    const counts = { pending: 0, pendingBytes: 0, requests: 0, failures: 0 }
    const offeredAtMs = this.#env.nowMs()
    this.#byEndpoint.set(endpoint, { ...offer, ...counts, endpoint, key, offeredAtMs })
    this.#changed()
    if (earlier !== undefined) this.remove(earlier.endpoint)
    return undefined
  }

  /** The link has checked that only an operator offers without a key. */
  #admit({ key: secret, names }: PayloadOf<'OFFER'>): ApiKey | RingsetError | undefined {
    if (this.#env.table().table === undefined) return new RingsetError('NO_TABLE')
    if (!names.every(isHandlerName)) return new RingsetError('BAD_PACKET', 'a name is malformed')
    if (secret === '') return undefined
    return this.#keyFor(this.#hashKey(secret), names)
  }

  /** The key of the present table, or the reason why it may not offer these handlers. */
  #keyFor(hash: string, names: readonly string[]): ApiKey | RingsetError {
    const key = this.#env.table().table?.apiKeys?.find(key => key.hash === hash)
    if (key === undefined) return new RingsetError('API_KEY_INVALID')
    if (this.#isExpired(key)) return new RingsetError('API_KEY_EXPIRED')
    const foreign = names.find(name => !mayHandle(key.scopes, name))
    if (foreign === undefined) return key
    const scopes = `handlers or handlers:${foreign.split('.')[0]}`
    return new RingsetError('SCOPE_MISSING', `${foreign} needs the scope ${scopes}`)
  }

  #isExpired({ expiresAtMs }: ApiKey): boolean {
    return expiresAtMs !== 0 && this.#env.wallMs() >= expiresAtMs
  }

  remove(endpoint: EndpointId): void {
    const instance = this.#byEndpoint.get(endpoint)
    if (instance === undefined) return
    this.#byEndpoint.delete(endpoint)
    this.#changed()
    this.#onRemoved(instance)
  }

  /** Removes the instances that are silent, or whose keys have expired. */
  sweep(nowMs: number): void {
    for (const { endpoint, offeredAtMs, key } of this.#byEndpoint.values()) {
      if (nowMs - offeredAtMs > offerLeaseMs || (key && this.#isExpired(key))) this.remove(endpoint)
    }
  }

  /** Removes the instances whose keys would be refused now, and applies the new grey rules. */
  onTable(): void {
    for (const { endpoint, key, names } of this.#byEndpoint.values()) {
      if (key && this.#keyFor(key.hash, names) instanceof RingsetError) this.remove(endpoint)
    }
    this.#changed()
  }

  /**
   * See `InstanceChoice.of`. The instances of the user's tenant precede those for all users.
   * @param tenant empty for a user without one.
   */
  candidates(name: string, tenant: string, uid: string): HandlerInstance[] {
    const place = this.#places.get(`${name} ${uid}`)?.instance
    const found = this.#poolsOf(name, tenant).at(-1)?.choice?.of(uid) ?? []
    return place === undefined ? found : found.slice(Math.max(found.indexOf(place), 0))
  }

  /**
   * The instances that get no new request of the user, but may have an earlier one: those that are
   * stopping, and those of other versions.
   */
  former(name: string, tenant: string, uid: string): HandlerInstance[] {
    const strangers = this.#places.get(`${name} ${uid}`)?.strangers ?? []
    return this.#poolsOf(name, tenant)
      .flatMap(({ stopping, choice }) => [...stopping, ...(choice?.formerOf(uid) ?? [])])
      .filter(instance => !strangers.includes(instance))
  }

  /** The next request of the user can omit the candidates before this instance. */
  found(name: string, uid: string, instance: HandlerInstance): void {
    this.#placeOf(name, uid).instance = instance
  }

  /** The next request of the user can omit this one of the `former` instances. */
  notFound(name: string, uid: string, instance: HandlerInstance): void {
    const { strangers } = this.#placeOf(name, uid)
    if (!strangers.includes(instance)) strangers.push(instance)
  }

  #placeOf(name: string, uid: string): Place {
    if (this.#places.size >= placesMax) this.#places.clear()
    return getOrInsert(this.#places, `${name} ${uid}`, () => ({ strangers: [] }))
  }

  #changed(): void {
    this.#pools = undefined
    this.#places.clear()
  }

  /** The pool of the tenant, and that for all users unless an instance of the tenant serves. */
  #poolsOf(name: string, tenant: string): Pool[] {
    this.#pools ??= this.#index()
    const own = tenant === '' ? undefined : this.#pools.get(`${tenant} ${name}`)
    const common = own?.choice === undefined ? this.#pools.get(` ${name}`) : undefined
    return [own, common].filter(pool => pool !== undefined)
  }

  #index(): Map<string, Pool> {
    const lists = new Map<string, HandlerInstance[]>()
    for (const instance of this.#byEndpoint.values()) {
      for (const name of instance.names) {
        getOrInsert(lists, `${instance.key?.tenant ?? ''} ${name}`, () => []).push(instance)
      }
    }
    const grey = this.#env.table().table?.grey ?? []
    const poolOf = (list: HandlerInstance[]): Pool => {
      const serving = list.filter(({ isStopping }) => !isStopping)
      return {
        choice: serving.length > 0 ? new InstanceChoice(serving, grey) : undefined,
        stopping: list.filter(({ isStopping }) => isStopping)
      }
    }
    return new Map([...lists].map(([id, list]) => [id, poolOf(list)]))
  }
}
