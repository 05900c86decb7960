import { RingsetError } from '@ringset/base'
import { isHttpEndpoint, type RoleEnv } from '@ringset/protocol'
import { handlerLimits } from '@ringset/protocol/features'
import type { HandlerSettings } from '../transfer-options.ts'
import { type HandlerInstance, lateCrash, type SentRequest } from './handler-instance.ts'

/** How long an instance crash counts against the users whose requests it was running. */
const suspicionMs = 60_000
/** The size limit for each of the maps that track requests, users and instances. */
const entriesMax = 10_000
/** Maximum paused users listed in a gateway's status. */
const listedPausesMax = 100
/** The weight of a loss that the user may not have caused. */
const doubtfulWeight = 0.5

type Release = Pick<HandlerInstance, 'tenant' | 'version'>

/** Whether a release of the handler `name` was rolled back or replaced. */
type IsRetired = (name: string, release: Release) => boolean

interface Loss extends Release {
  readonly atMs: number
  /** Identifies the lost instance across its restarts. */
  readonly firstId: number
  /**
   * How much the loss counts against a user: 1 if the instance ran the requests of only one user,
   * and has not returned.
   */
  weight: number
  /** Whether the loss is an HTTP endpoint outage, which may have begun before the requests. */
  readonly isOutage: boolean
  /** Whether the instance turned out not to have crashed, or the outage has ended. */
  hasReturned: boolean
}

type Suspect = Omit<SentRequest, 'sentAtMs'>

const userIdOf = ({ uid, name }: Suspect): string => `${name} ${uid}`
const requestIdOf = ({ uid, name, key }: Suspect): string => JSON.stringify([name, uid, key])

/**
 * Prevents one request or one user from crashing all instances of a service. The gateway must do
 * this, because old SDKs and HTTP clients retry too.
 */
export class CrashGuard {
  readonly #env: RoleEnv
  readonly #settings: HandlerSettings
  readonly #isRetired: IsRetired
  readonly #ofRequests = new Map<string, Loss[]>()
  readonly #ofUsers = new Map<string, Loss[]>()
  /** When each user of `#ofUsers` first got a response after that user's last loss. */
  readonly #servedAtMs = new Map<string, number>()
  /** When the pause of each paused user ends. */
  readonly #pausedUntilMs = new Map<string, number>()
  readonly #ofInstances = new Map<number, Loss>()

  constructor(env: RoleEnv, settings: HandlerSettings, isRetired: IsRetired) {
    this.#env = env
    this.#settings = settings
    this.#isRetired = isRetired
  }

  /** Returns HANDLER_CRASHED if the request has used up its retries. */
  stopOf(request: Suspect): RingsetError | undefined {
    if (request.key === undefined || this.#ofRequests.size === 0) return undefined
    const losses = this.#recent(
      this.#ofRequests,
      requestIdOf(request),
      handlerLimits.keepMs,
      request.name
    )
    const crashes = losses.filter(({ hasReturned }) => !hasReturned).length
    // The request may merely have hit an outage, so allow one more attempt once that is over.
    const repaired = losses.filter(({ isOutage, hasReturned }) => isOutage && hasReturned).length
    const count = crashes + Math.max(repaired - 1, 0)
    return count > this.#settings.retries ? new RingsetError('HANDLER_CRASHED') : undefined
  }

  /** Returns RATE_LIMITED while the user may not call the handler. */
  pauseOf(request: Suspect): RingsetError | undefined {
    if (this.#pausedUntilMs.size === 0) return undefined
    const id = userIdOf(request)
    const retryAfterMs = Math.ceil((this.#pausedUntilMs.get(id) ?? 0) - this.#env.nowMs())
    if (retryAfterMs <= 0 || this.#blameOf(request) < this.#blameMax) {
      this.#pausedUntilMs.delete(id)
      return undefined
    }
    const text = "handler instances disconnected while processing this user's requests"
    return new RingsetError('RATE_LIMITED', text, { retryAfterMs })
  }

  /** The currently paused users, most recent last. */
  pauses(): { name: string; uid: string; remainingMs: number }[] {
    return [...this.#pausedUntilMs.keys()].slice(-listedPausesMax).flatMap(id => {
      const name = id.split(' ', 1)[0]!
      const uid = id.slice(name.length + 1)
      const pause = this.pauseOf({ name, uid, key: undefined })
      return pause ? { name, uid, remainingMs: Number(pause.facts.retryAfterMs) } : []
    })
  }

  /** Records that a handler answered a request, which counts in a suspected user's favor. */
  served(request: Suspect): void {
    if (this.#ofUsers.size === 0) return
    const id = userIdOf(request)
    if (this.#ofUsers.has(id) && !this.#servedAtMs.has(id))
      remember(this.#servedAtMs, id, this.#env.nowMs())
  }

  /**
   * Records the loss of an instance, or of one connection to an HTTP endpoint.
   * @param requests the requests that the instance may have started, or had just answered.
   * @param running how many handlers it is known to have been running, across all gateways.
   * @param isOutage whether an endpoint failed its health check. An outage counts as a single loss.
   */
  lost(
    instance: HandlerInstance,
    requests: readonly SentRequest[],
    running: number,
    isOutage = false
  ): void {
    if (requests.length === 0) return
    const { log } = this.#env
    const isAlone = running <= requests.length && requests.every(r => r.uid === requests[0]!.uid)
    const known = isOutage ? this.#ofInstances.get(instance.instanceId) : undefined
    const loss = known ?? {
      atMs: this.#env.nowMs(),
      tenant: instance.tenant,
      version: instance.version,
      firstId: instance.firstId,
      weight: isAlone ? 1 : doubtfulWeight,
      isOutage,
      hasReturned: false
    }
    // An endpoint that has dropped a connection may have crashed, even if it is up again.
    if (isOutage || !isHttpEndpoint(instance.endpoint))
      remember(this.#ofInstances, instance.instanceId, loss)
    for (const request of requests) {
      const { uid, name, key } = request
      const ofRequest = this.#recent(
        this.#ofRequests,
        requestIdOf(request),
        handlerLimits.keepMs,
        name
      )
      if (key !== undefined && !ofRequest.includes(loss)) {
        remember(this.#ofRequests, requestIdOf(request), [...ofRequest, loss])
        if (this.stopOf(request)) log.warn('handler_request_stopped', { name, uid })
      }
      this.#blame(request, loss)
    }
    this.#pauseOne(requests)
  }

  /**
   * Blames a user for a loss, if crashes recur with that user, either on another instance or on
   * consecutive requests. An instance that crashes on its own keeps affecting its busiest users,
   * but their requests succeed in between, and the other instances handle those requests without
   * crashing.
   */
  #blame(request: SentRequest, loss: Loss): void {
    const id = userIdOf(request)
    const earlier = this.#lossesOf(request)
    // Count each outage once: the request must have been sent after the user's previous loss.
    if (earlier.includes(loss) || earlier.some(({ atMs }) => atMs >= request.sentAtMs)) return
    const wasServed = loss.atMs - (this.#servedAtMs.get(id) ?? loss.atMs) >= lateCrash.withinMs
    while (wasServed && earlier.at(-1)?.firstId === loss.firstId) earlier.pop()
    this.#servedAtMs.delete(id)
    remember(this.#ofUsers, id, [...earlier, loss])
  }

  /**
   * Called when the same instance process reconnects, or an endpoint's outage ends. A request may
   * still have caused the loss.
   */
  returned(instanceId: number): void {
    const loss = this.#ofInstances.get(instanceId)
    if (loss === undefined) return
    this.#ofInstances.delete(instanceId)
    loss.hasReturned = true
    loss.weight = doubtfulWeight
  }

  get #blameMax(): number {
    return Math.max(this.#settings.retries, 1) + 1
  }

  #lossesOf(request: Suspect): Loss[] {
    return this.#recent(this.#ofUsers, userIdOf(request), suspicionMs, request.name)
  }

  #blameOf(request: Suspect): number {
    return this.#lossesOf(request).reduce((sum, loss) => sum + loss.weight, 0)
  }

  /**
   * Pauses at most one user, since a loss has a single cause. Picks the user with the most blame,
   * and breaks ties by the most recent request.
   */
  #pauseOne(requests: readonly SentRequest[]): void {
    const [first] = requests
      .map(request => ({ request, blame: this.#blameOf(request) }))
      .sort((a, b) => b.blame - a.blame || b.request.sentAtMs - a.request.sentAtMs)
    if (first === undefined || first.blame < this.#blameMax) return
    const { request } = first
    remember(this.#pausedUntilMs, userIdOf(request), this.#lossesOf(request)[0]!.atMs + suspicionMs)
    this.#env.log.warn('handler_user_paused', { name: request.name, uid: request.uid })
  }

  /**
   * Returns the recent losses, ignoring those of retired versions, which are no longer relevant.
   */
  #recent(all: Map<string, Loss[]>, id: string, withinMs: number, name: string): Loss[] {
    const sinceMs = this.#env.nowMs() - withinMs
    const losses =
      all.get(id)?.filter(loss => loss.atMs > sinceMs && !this.#isRetired(name, loss)) ?? []
    if (losses.length === 0) all.delete(id)
    return losses
  }
}

/** Stores an entry in a bounded map. At the limit, evicts the least recently updated entry. */
function remember<K, V>(all: Map<K, V>, key: K, value: V): void {
  all.delete(key)
  if (all.size >= entriesMax) all.delete(all.keys().next().value!)
  all.set(key, value)
}
