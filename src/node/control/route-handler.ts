import { Prng, RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import { getOrInsert } from '@ringset/base/collections'
import { standbyGateways } from '@ringset/control/config'
import { arbiterEndpoint, type EndpointId, isFrom } from '@ringset/protocol'
import {
  type AnswerKind,
  type Packet,
  type PayloadOf,
  packet,
  type RequestKind
} from '@ringset/protocol/packets'
import {
  keyInSet,
  outageError,
  type RequestOptions,
  type RouteClient,
  type RouteEnv,
  type RouteResult,
  RouteRole,
  type RouteTarget,
  setsOfPrefix
} from '@ringset/route-client'
import type { CallSet } from '@ringset/services/events'
import { Budgets, chargedRequest } from '@ringset/services/foundation'
import { Records, type Sets } from '@ringset/services/records'
import type { LogicRequest } from '@ringset/transfer'
import type { NodeParts } from '../node-parts.ts'
import { GatewayCaller } from './gateway-caller.ts'
import { LogicCallers } from './logic-callers.ts'

/** Caches the highest ownership epoch among a table's slot ranges. */
const layouts = new WeakMap<object, number>()

const lookupMs = 2_000
const changeMs = 4_000
const epochPollMs = 50

export type UserObservation = PayloadOf<'LOOKUP_OK'>['users'][number]

/**
 * Lets the control interface and the entry points send requests to routers, like a logic service:
 * an endpoint with a route client.
 */
export class RouteHandler extends RouteRole {
  /** Exposed for services that make their own calls. */
  readonly link: { readonly env: RouteEnv; readonly route: RouteClient }
  readonly records: Records
  /** The rate limits of the users for whom services send requests. */
  readonly budgets: Budgets
  readonly gateways: GatewayCaller
  readonly #parts: NodeParts
  readonly #logics: LogicCallers
  /** An epoch that the arbiter leader reported after this process started. */
  #newestEpoch = Number.POSITIVE_INFINITY
  #confirmation: Promise<void> | undefined

  constructor(parts: NodeParts) {
    const { node, bootId, clock, keeper, metrics, network, runner } = parts
    const self: EndpointId = `control/${node.id}`
    const env: RouteEnv = {
      bootId,
      metrics,
      nowMs: clock.nowMs,
      random: new Prng(bootId, self),
      send: (to, packet) => network.send(self, to, packet),
      table: () => keeper.view()
    }
    super(env)
    this.link = { env, route: this.route }
    this.records = new Records({
      call: (owner, kind, payload) => this.call(owner, kind, payload) as Promise<never>,
      wallMs: clock.wallMs,
      sets: () => this.#sets()
    })
    this.budgets = new Budgets(parts.config.limits, clock, metrics, parts.tenantWork)
    this.#parts = parts
    this.#logics = new LogicCallers(env, node.id)
    this.gateways = new GatewayCaller(env, standbyGateways(parts.config), gateway => {
      network.interest(gateway)
      return network.reaches(gateway)
    })
    network.addLocal(self)
    runner.add(self, this)
  }

  override onPacket(from: EndpointId, received: Packet): void {
    if (received.kind === 'NEWEST_EPOCH_OK') this.#newestEpoch = received.payload.epoch
    else if (isFrom(from, 'logic')) this.#logics.onPacket(from, received)
    else if (isFrom(from, 'transfer')) this.gateways.onPacket(from, received)
    else super.onPacket(from, received)
  }

  override onPeer(peer: EndpointId, up: boolean): void {
    super.onPeer(peer, up)
    this.#logics.onPeer(peer, up)
    if (isFrom(peer, 'transfer')) this.gateways.onPeer(peer, up)
  }

  override onTable(): void {
    super.onTable()
    this.#logics.onTable()
  }

  override tick(): void {
    super.tick()
    this.#logics.tick()
  }

  /**
   * Calls a logic in the user's set, as a gateway does, or in the slot's set if the user's set is
   * down.
   */
  callLogic<K extends LogicRequest>(
    slot: number,
    kind: K,
    payload: PayloadOf<K>,
    options: RequestOptions<K>
  ): void {
    const view = this.#parts.keeper.view()
    const { uid } = payload as PayloadOf<LogicRequest>
    const setIds = [view.slotOf(uid), slot].map(slot => view.owner(slot)?.setId ?? '')
    const setId = setIds.find(id => !this.route.isDown(id))
    if (setId === undefined) options.onDone(outageError(setIds[1]!))
    else this.#logics.request(setId, kind, payload, options)
  }

  /**
   * Resolves when the routing table has all changes from before this process started, which the
   * stored table may lack. Rejects with NO_TABLE.
   */
  confirmTable(): Promise<void> {
    this.#confirmation ??= this.#askArbiters().catch(error => {
      this.#confirmation = undefined
      throw error
    })
    return this.#confirmation
  }

  async #askArbiters(): Promise<void> {
    const { env } = this.link
    const isConfirmed = (): boolean => {
      const { table, epoch } = env.table()
      if (epoch >= this.#newestEpoch) return true
      for (const { replicaId } of table?.arbiters ?? []) {
        env.send(arbiterEndpoint(replicaId), packet('NEWEST_EPOCH', {}))
      }
      return false
    }
    if (await waitUntil(isConfirmed, { timeoutMs: changeMs, intervalMs: epochPollMs })) return
    throw new RingsetError('NO_TABLE', "no arbiter has confirmed this node's routing table")
  }

  /** The connections of a user, and whether the user is banned. Rejects with the error code. */
  async lookup(uid: string, deadlineMs = lookupMs): Promise<UserObservation> {
    const answer = await this.#ask<'LOOKUP'>(deadlineMs, options =>
      this.route.request({ key: uid }, 'LOOKUP', { uids: [uid] }, options)
    )
    return answer.payload.users[0]!
  }

  /** Sends a request to the set that owns a slot or a key. Rejects with the error code. */
  async call<K extends RequestKind>(
    key: string | number,
    kind: K,
    payload: PayloadOf<K>
  ): Promise<PayloadOf<AnswerKind<K>>> {
    return this.#call(typeof key === 'number' ? { slot: key } : { key }, kind, payload)
  }

  readonly callSet: CallSet = (setId, kind, payload) => this.#call({ setId }, kind, payload)

  #sets(): Sets | undefined {
    const { table } = this.#parts.keeper.view()
    if (table === undefined) return undefined
    return {
      get layout() {
        return getOrInsert(layouts, table.runs, () =>
          table.runs.reduce((newest, run) => Math.max(newest, run.slotEpoch), 0)
        )
      },
      ids: tenant => setsOfPrefix(table, tenant),
      ownerIn: setId => keyInSet(table, setId)!,
      call: async (setId, kind, payload) => {
        if (this.route.isDown(setId)) throw outageError(setId)
        return (await this.#call({ setId }, kind, payload)) as never
      }
    }
  }

  async #call<K extends RequestKind>(
    target: RouteTarget,
    kind: K,
    payload: PayloadOf<K>
  ): Promise<PayloadOf<AnswerKind<K>>> {
    const answer: unknown = await this.#ask<K>(changeMs, options =>
      this.route.request(target, kind, payload, options)
    )
    return (answer as { readonly payload: PayloadOf<AnswerKind<K>> }).payload
  }

  #ask<K extends RequestKind>(
    deadlineMs: number,
    request: (options: RequestOptions<K>) => void
  ): Promise<Exclude<RouteResult<K>, Error>> {
    return chargedRequest(
      false,
      (meter, isCrowded) =>
        new Promise((resolve, reject) => {
          request({
            deadlineMs,
            meter,
            isCrowded,
            onDone: result => {
              if (result instanceof Error) reject(result)
              else resolve(result as Exclude<RouteResult<K>, Error>)
            }
          })
        })
    )
  }

  /** Returns the replica id of the set's leader, or 0 if it is unknown. */
  leaderOf(setId: string): number {
    return this.route.leaderOf(setId)
  }
}
