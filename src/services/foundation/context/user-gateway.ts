import { ignoring, type Metrics, RingsetError } from '@ringset/base'
import { type ClusterConfig, policyOf } from '@ringset/control/config'
import { Limiter } from '@ringset/limits'
import { isBotUid } from '@ringset/protocol'
import {
  type AnswerKind,
  type Packet,
  type PayloadOf,
  packet,
  type RequestWith,
  type WorkMeter
} from '@ringset/protocol/packets'
import { authorize, type FieldText, scopeQuestion, withinScope } from '@ringset/protocol/server'
import { carriesMessage, type RequestOptions, type RouteEnv } from '@ringset/route-client'
import { AppendIdentity } from '@ringset/sdk/internal/backend'
import { signalsPerSecond } from '@ringset/transfer'
import { LRUCache } from 'lru-cache'
import { chargedRequest } from '../budgets/call-work.ts'
import { callDeadlineMs, type NodeBackend } from './node-backend.ts'

/** The requests that a user can make. */
export type UserRequest = RequestWith<'gateways'>

export type ShownText = Omit<FieldText, 'uid'>

export interface UserGatewayPorts {
  readonly env: RouteEnv
  readonly metrics: Metrics
  readonly config: Pick<ClusterConfig, 'cluster' | 'permissions' | 'directory' | 'entry'>
  readonly backend: NodeBackend
  /** Sends a request for this slot to a logic. */
  callLogic<K extends UserRequest>(
    slot: number,
    kind: K,
    payload: PayloadOf<K>,
    options: RequestOptions<K>
  ): void
  /** See `ServiceContext.signal`. */
  signal(payload: PayloadOf<'SIGNAL'>): void
  /** Calls the hook, if the cluster has one. Resolves with the text to store. */
  examine(uid: string, shown: ShownText): Promise<string>
}

/**
 * Does for services what a gateway does for devices: it applies the permissions, refuses banned
 * users and names outside the scope of a guest, and passes requests to a logic. From there they
 * follow the same path as a person's requests.
 */
export class UserGateway {
  readonly ports: UserGatewayPorts
  readonly identity = new AppendIdentity()
  readonly #signals: Limiter
  /** Recent users who are not guests. Their requests continue while their set is down. */
  readonly #members = new LRUCache<string, true>({ max: 20_000 })

  constructor(ports: UserGatewayPorts) {
    this.ports = ports
    const { env, metrics } = ports
    this.#signals = new Limiter('signals', { nowMs: () => env.nowMs(), metrics }, signalsPerSecond)
  }

  /**
   * Drops a signal above the rate limit of its user, as a gateway does. Rejects with the same
   * errors as `admit`.
   */
  async signal(payload: PayloadOf<'SIGNAL'>): Promise<void> {
    await this.admit(payload.uid, packet('SIGNAL', payload))
    if (this.#signals.of(payload.uid).tryTake() === 0) this.ports.signal(payload)
  }

  async forward<K extends UserRequest>(
    slot: number,
    kind: K,
    payload: PayloadOf<K>
  ): Promise<PayloadOf<AnswerKind<K>>> {
    const request = packet(kind, payload) as Packet<UserRequest>
    const allowed = (await this.admit(request.payload.uid, request)).payload as PayloadOf<K>
    const send = (meter: WorkMeter | undefined, isCrowded?: () => boolean) =>
      new Promise<unknown>((resolve, reject) =>
        this.ports.callLogic(slot, kind, allowed, {
          deadlineMs: callDeadlineMs,
          meter,
          isCrowded,
          onDone: (result: RingsetError | { readonly payload: unknown }) =>
            result instanceof RingsetError ? reject(result) : resolve(result.payload)
        })
      )
    return (await chargedRequest(carriesMessage(kind), send)) as PayloadOf<AnswerKind<K>>
  }

  /**
   * Checks a request, and resolves with the form in which it may be served. Rejects with
   * the refusals of `authorize`, BANNED, and the refusals for guests. Bans stored in an unavailable
   * set are not enforced.
   */
  async admit(uid: string, given: Packet): Promise<Packet> {
    const { backend, config, env } = this.ports
    const { table } = env.table()
    // A webhook's uid can predate the tenant of the member for whom it posts.
    const actor = (given.kind === 'APPEND' && given.payload.header?.onBehalfOf) || uid
    const tenants = config.cluster.isolateTenants ? table : undefined
    const request = authorize(
      policyOf(config, () => env.table()),
      tenants,
      actor,
      given,
      config.cluster.sharedBots
    )
    if (request instanceof RingsetError) throw request
    const lookup = backend.request(uid, 'LOOKUP', { uids: [uid] })
    // While the set is down, it is unknown whether the user is a guest. Allow only requests that
    // are safe anyway: checks, which have no side effects, and requests from bots or known members.
    const isHarmless = request.kind === 'APPEND_CHECK' || isBotUid(uid) || this.#members.has(uid)
    const [user] =
      (await (isHarmless ? lookup.catch(ignoring('SET_UNAVAILABLE')) : lookup))?.users ?? []
    if (user === undefined) return request
    if (user.bannedSinceMs > 0) throw new RingsetError('BANNED')
    if (user.guest === undefined) {
      this.#members.set(uid, true)
      return request
    }
    this.#members.delete(uid)
    const scope = await backend.request(uid, 'GUEST_SCOPE', scopeQuestion(uid, request))
    const allowed = withinScope(uid, request, scope)
    if (typeof allowed === 'string') throw new RingsetError(allowed)
    return allowed
  }
}
