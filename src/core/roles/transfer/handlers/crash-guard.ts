import { RingsetError } from '#base/errors.ts'
import { isHttpEndpoint } from '#protocol/endpoint.ts'
import { handlerLimits } from '#protocol/handlers/handler-kinds.ts'
import type { RoleEnv } from '#protocol/role.ts'
import type { HandlerSettings } from '../transfer-options.ts'
import { type HandlerInstance, lateCrash, type SentRequest } from './handler-instance.ts'

/** How long an instance crash counts against the users whose requests it was running. */
const suspicionMs = 60_000
/** Maximum number of requests, of users and of instances that a gateway tracks. */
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
  /** The loss is an outage of an HTTP endpoint, which may have begun before its requests. */
  readonly isOutage: boolean
  /** The instance had not crashed, or the outage has ended. */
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
    // A key may only have run into an outage, so it gets one more attempt after the repair.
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

  /** A handler has answered a request, which is evidence in favour of a suspected user. */
  served(request: Suspect): void {
    if (this.#ofUsers.size === 0) return
    const id = userIdOf(request)
    if (this.#ofUsers.has(id) && !this.#servedAtMs.has(id))
      remember(this.#servedAtMs, id, this.#env.nowMs())
  }

  /**
   * An instance, or one connection to an HTTP endpoint, was lost.
   * @param requests those that it may have begun, or has just answered.
   * @param running the number of its handlers that are known to have run, including for other
   *   gateways.
   * @param isOutage whether an endpoint has failed its health check. It is one loss until it ends.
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
   * Blames a user for a loss, if the crashes follow that user: to another instance, or from one
   * request to the next. An instance that crashes on its own keeps hitting its busiest users, but
   * their requests succeed in between, and the other instances survive them.
   */
  #blame(request: SentRequest, loss: Loss): void {
    const id = userIdOf(request)
    const earlier = this.#lossesOf(request)
    // The losses of one outage count once: a user must have sent a request after the last one.
    if (earlier.includes(loss) || earlier.some(({ atMs }) => atMs >= request.sentAtMs)) return
    const wasServed = loss.atMs - (this.#servedAtMs.get(id) ?? loss.atMs) >= lateCrash.withinMs
    while (wasServed && earlier.at(-1)?.firstId === loss.firstId) earlier.pop()
    this.#servedAtMs.delete(id)
    remember(this.#ofUsers, id, [...earlier, loss])
  }

  /**
   * The same instance process has reconnected, or the outage of an endpoint has ended. A request
   * may still have been the cause.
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
   * A loss has one cause, so it pauses at most one user: the one with the most blame, and among
   * equals the sender of the latest request.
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

  /** The crashes of a retired version say nothing about the one that serves now. */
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
