import { RingsetError } from '#base/errors.ts'
import { handlerLimits } from '#protocol/handlers/handler-kinds.ts'
import type { RoleEnv } from '#protocol/role.ts'
import type { HandlerSettings } from '../transfer-options.ts'
import type { SentRequest } from './handler-instance.ts'

/** The loss of an instance counts against the users whose requests it ran for this time. */
const suspicionMs = 60_000
/** The requests, the users and the instances that a gateway remembers, of each kind. */
const entriesMax = 10_000

interface Loss {
  readonly atMs: number
  /** 1 if the instance ran the requests of only one user, otherwise a half. */
  readonly weight: number
  /** The instance has returned, so it had not crashed. */
  isCleared: boolean
}

type Suspect = Omit<SentRequest, 'sentAtMs'>

const userIdOf = ({ uid, name }: Suspect): string => `${name} ${uid}`
const requestIdOf = ({ uid, name, key }: Suspect): string => JSON.stringify([name, uid, key])

/** Keeps one request or one user from ending all instances of a service (ADR 330). */
export class CrashGuard {
  readonly #env: RoleEnv
  readonly #settings: HandlerSettings
  readonly #ofRequests = new Map<string, Loss[]>()
  readonly #ofUsers = new Map<string, Loss[]>()
  readonly #ofInstances = new Map<number, Loss>()

  constructor(env: RoleEnv, settings: HandlerSettings) {
    this.#env = env
    this.#settings = settings
  }

  /** HANDLER_CRASHED if the request has used up its retries. */
  stopOf(request: Suspect): RingsetError | undefined {
    if (request.key === undefined || this.#ofRequests.size === 0) return undefined
    const losses = this.#recent(this.#ofRequests, requestIdOf(request), handlerLimits.keepMs)
    return losses.length > this.#settings.retries ? new RingsetError('HANDLER_CRASHED') : undefined
  }

  /** RATE_LIMITED while the user may not call the handler. */
  pauseOf(request: Suspect): RingsetError | undefined {
    if (this.#ofUsers.size === 0) return undefined
    const losses = this.#recent(this.#ofUsers, userIdOf(request), suspicionMs)
    const weight = losses.reduce((sum, loss) => sum + loss.weight, 0)
    if (weight < Math.max(this.#settings.retries, 1) + 1) return undefined
    const retryAfterMs = Math.ceil(losses[0]!.atMs + suspicionMs - this.#env.nowMs())
    const text = 'instances of this handler were lost while they ran requests of this user'
    return new RingsetError('RATE_LIMITED', text, { retryAfterMs })
  }

  /**
   * An instance, or one connection to an HTTP endpoint, was lost.
   * @param requests those that it may have begun.
   * @param running the number of its handlers that are known to have run, also for other gateways.
   * @param instanceId of an instance that can return.
   */
  lost(requests: readonly SentRequest[], running: number, instanceId?: number): void {
    if (requests.length === 0) return
    const { log } = this.#env
    const isAlone = running <= requests.length && requests.every(r => r.uid === requests[0]!.uid)
    const loss = { atMs: this.#env.nowMs(), weight: isAlone ? 1 : 0.5, isCleared: false }
    if (instanceId !== undefined) remember(this.#ofInstances, instanceId, loss)
    for (const request of requests) {
      const { uid, name, key, sentAtMs } = request
      const ofRequest = this.#recent(this.#ofRequests, requestIdOf(request), handlerLimits.keepMs)
      if (key !== undefined && !ofRequest.includes(loss)) {
        remember(this.#ofRequests, requestIdOf(request), [...ofRequest, loss])
        if (this.stopOf(request)) log.warn('handler_request_stopped', { name, uid })
      }
      // The losses of one outage count once: a user must have sent a request after the last one.
      const ofUser = this.#recent(this.#ofUsers, userIdOf(request), suspicionMs)
      if (ofUser.some(({ atMs }) => atMs >= sentAtMs)) continue
      remember(this.#ofUsers, userIdOf(request), [...ofUser, loss])
      if (this.pauseOf(request)) log.warn('handler_user_paused', { name, uid })
    }
  }

  /** The same start of an instance has connected again. */
  returned(instanceId: number): void {
    const loss = this.#ofInstances.get(instanceId)
    if (loss !== undefined) loss.isCleared = true
  }

  #recent(all: Map<string, Loss[]>, id: string, withinMs: number): Loss[] {
    const sinceMs = this.#env.nowMs() - withinMs
    const losses = all.get(id)?.filter(loss => !loss.isCleared && loss.atMs > sinceMs) ?? []
    if (losses.length === 0) all.delete(id)
    return losses
  }
}

/** At the limit, the entry that was changed first is forgotten. */
function remember<K, V>(all: Map<K, V>, key: K, value: V): void {
  all.delete(key)
  if (all.size >= entriesMax) all.delete(all.keys().next().value!)
  all.set(key, value)
}
