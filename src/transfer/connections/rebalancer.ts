/*
 * Returns a set's connections to balance. Clients stay where a restart or a failure has sent them,
 * so a gateway that returns, or is new, would stay empty.
 *
 * There is no coordinator. When the set's gateways have changed, and then stayed the same for a
 * while, each gateway works in rounds: it asks the others for their load, compares (`BalancePlan`),
 * and asks some of its surplus clients to RECONNECT, each to one gateway with a deficit. As in
 * EMQX's rebalancing, moves are rate limited, and a relative and an absolute threshold must both be
 * exceeded.
 *
 * Invariants:
 * - Without a change of the gateways, nothing is sent. Within the tolerance, nobody is moved.
 * - A target has just answered, and holds a steady lease.
 * - The moves after one change are bounded, even if every client comes straight back.
 */

import { hasScheme, sdkAddresses } from '@ringset/base'
import { gatewayRank, gatewayRanks } from '@ringset/limits'
import { type EndpointId, isFrom, type RoleEnv, transferEndpoint } from '@ringset/protocol'
import { type PayloadOf, packet } from '@ringset/protocol/packets'
import type { TransferEntry } from '@ringset/routing-table'
import type { TransferOptions } from '../transfer-options.ts'
import { BalancePlan, type Member, type Tolerance } from './balance-plan.ts'
import type { Connection } from './connection.ts'
import type { ConnectionTable } from './connection-table.ts'
import type { CutOff } from './cut-off.ts'
import type { Departure } from './departure.ts'
import { Drain } from './drain.ts'

/** How long the gateways must stay the same before the first round. */
const settleMs = 10_000
/** Rounds continue this long after a change or a move, because idle devices reconnect late. */
const watchMs = 120_000
/** A round collects answers, moves clients, and leaves them a second to arrive. */
const answerMs = 1_000
const moveMs = 3_000
const roundMs = 5_000
const startTolerance: Tolerance = { ratio: 0.2, connections: 3 }
const stopTolerance: Tolerance = { ratio: 0.05, connections: 1 }
/** A round moves this part of the surplus, but at least `roundMovesMin` connections. */
const roundShare = 1 / 3
const roundMovesMin = 10
/** The part of a gateway's sign-in capacity that moved clients may use. */
const signInShare = 0.5
/** The limit on the moves after one change, as a multiple of the largest surplus. */
const movesPerSurplus = 2

/** The clients that a round moves, with their new addresses. */
interface Round {
  readonly drain: Drain
  readonly addresses: ReadonlyMap<Connection, string[]>
}

/** What follows one change of the gateways. */
interface Episode {
  untilMs: number
  askAtMs: number
  /** Defined while answers are being collected. */
  planAtMs?: number | undefined
  isMoving: boolean
  largestSurplus: number
  moves: number
  round?: Round | undefined
}

/** Moves a gateway's surplus connections to the other gateways of its set. */
export class Rebalancer {
  readonly #env: RoleEnv
  readonly #connections: ConnectionTable
  readonly #departure: Departure
  readonly #cutOff: CutOff
  readonly #options: TransferOptions
  readonly #loads = new Map<EndpointId, PayloadOf<'LOAD_OK'>>()
  /** The gateways whose links were lost. Without arbiters, the table does not show a failure. */
  readonly #lost = new Set<EndpointId>()
  /** The gateways that accept clients, by id. */
  #regular: ReadonlyMap<string, TransferEntry> = new Map()
  /** The epoch from which `#regular` was derived; undefined if a link has changed since. */
  #epoch: number | undefined
  #episode: Episode | undefined

  constructor(
    env: RoleEnv,
    connections: ConnectionTable,
    departure: Departure,
    cutOff: CutOff,
    options: TransferOptions
  ) {
    this.#env = env
    this.#connections = connections
    this.#departure = departure
    this.#cutOff = cutOff
    this.#options = options
  }

  onPeer(peer: EndpointId, up: boolean): void {
    if (!isFrom(peer, 'transfer')) return
    if (up) this.#lost.delete(peer)
    else this.#lost.add(peer)
    this.#epoch = undefined
  }

  onLoad(from: EndpointId, load: PayloadOf<'LOAD_OK'>): void {
    if (this.#episode?.planAtMs !== undefined) this.#loads.set(from, load)
  }

  tick(): void {
    const nowMs = this.#env.nowMs()
    this.#followGateways(nowMs)
    if (nowMs >= (this.#episode?.untilMs ?? 0)) this.#episode = undefined
    const episode = this.#episode
    if (episode === undefined) return
    if (!this.#mayMove()) episode.round = episode.planAtMs = undefined
    else if (episode.planAtMs !== undefined) {
      if (nowMs >= episode.planAtMs) this.#plan(episode, nowMs)
    } else if (nowMs >= episode.askAtMs) this.#ask(episode, nowMs)
    else this.#move(episode, nowMs)
  }

  /** Begins an episode when a gateway stops accepting clients, or starts to. */
  #followGateways(nowMs: number): void {
    const view = this.#env.table()
    if (view.epoch === this.#epoch) return
    this.#epoch = view.epoch
    const { setId, standbys = [] } = this.#options
    const gateways = (view.set(setId)?.transfers ?? []).filter(gateway => {
      const rank = gatewayRank(view.table, gateway, { isStandby: standbys.includes(gateway.id) })
      return rank === gatewayRanks.regular && !this.#lost.has(transferEndpoint(gateway.id))
    })
    const before = this.#regular
    this.#regular = new Map(gateways.map(gateway => [gateway.id, gateway]))
    const kept = gateways.filter(({ id, bootId }) => before.get(id)?.bootId === bootId).length
    // A new gateway cannot leave an empty one with a surplus, so a starting cluster stays quiet.
    const hasClients = this.#connections.size > 0 || this.#episode !== undefined
    if (kept === before.size && (kept === gateways.length || !hasClients)) return
    const times = { askAtMs: nowMs + settleMs, untilMs: nowMs + watchMs }
    this.#episode = { ...times, isMoving: false, largestSurplus: 0, moves: 0 }
  }

  #mayMove(): boolean {
    const { id, balance } = this.#options
    const isServing = this.#regular.has(id) && this.#cutOff.hasLease && !this.#departure.leaving
    return balance.isEnabled && isServing && this.#connections.size > 1
  }

  #ask(episode: Episode, nowMs: number): void {
    episode.round = undefined
    episode.planAtMs = nowMs + answerMs
    episode.askAtMs = nowMs + roundMs
    this.#loads.clear()
    for (const { id } of this.#others()) this.#env.send(transferEndpoint(id), packet('LOAD', {}))
  }

  /** An address that this gateway shares, as behind a load balancer, could lead back to it. */
  #addressesOf({ clientAddresses }: TransferEntry): string[] {
    const own = this.#options.clientAddresses
    return sdkAddresses(clientAddresses).filter(address => !own.includes(address))
  }

  #others(): TransferEntry[] {
    const gateways = [...this.#regular.values()]
    return gateways.filter(it => it.id !== this.#options.id && this.#addressesOf(it).length > 0)
  }

  #plan(episode: Episode, nowMs: number): void {
    const { id, limits, balance } = this.#options
    episode.planAtMs = undefined
    const others = this.#others().flatMap(({ id }): Member[] => {
      const { traits, hasLease, ...load } = this.#loads.get(transferEndpoint(id)) ?? noLoad
      return traits && hasLease ? [{ id, ...traits, ...load }] : []
    })
    const load = { connections: this.#connections.size, capacity: limits.connections }
    const plan = new BalancePlan({ id, ...balance.traits, ...load }, others, balance)
    episode.isMoving = plan.isUneven(episode.isMoving ? stopTolerance : startTolerance)
    if (!episode.isMoving || plan.surplus < 1) return
    episode.largestSurplus = Math.max(episode.largestSurplus, plan.surplus)
    const count = Math.min(
      Math.max(Math.ceil(roundShare * plan.surplus), roundMovesMin),
      Math.floor(movesPerSurplus * episode.largestSurplus) - episode.moves
    )
    const intakeMax = (signInShare * limits.signInsPerSecond * moveMs) / 1_000
    const addresses = this.#choose(plan.targets(count, intakeMax))
    if (addresses.size === 0) return
    episode.moves += addresses.size
    episode.untilMs = nowMs + watchMs
    episode.round = { drain: new Drain(nowMs, moveMs, [...addresses.keys()]), addresses }
    this.#env.log.info('transfer_rebalancing', { ...load, moving: addresses.size })
  }

  /** Chooses the oldest connections, so that a client that has just moved is the last to move. */
  #choose(targets: readonly string[]): Map<Connection, string[]> {
    const chosen = new Map<Connection, string[]>()
    for (const connection of this.#connections.all()) {
      const target = targets[chosen.size]
      if (target === undefined) break
      if (!this.#isMovable(connection)) continue
      const all = this.#addressesOf(this.#regular.get(target)!)
      const addresses = all.filter(address => hasScheme(address, connection.scheme))
      if (addresses.length > 0) chosen.set(connection, addresses)
    }
    return chosen
  }

  /** The listeners of a room share a gateway on purpose. */
  #isMovable(connection: Connection): boolean {
    const { phase, rooms } = connection
    return phase === 'open' && !rooms?.size && this.#departure.isFree(connection)
  }

  #move({ round }: Episode, nowMs: number): void {
    for (const connection of round?.drain.due(nowMs, false) ?? []) {
      if (!this.#isMovable(connection)) continue
      this.#departure.askToLeave([connection], round!.addresses.get(connection)!)
      this.#env.metrics.count('transfer_rebalanced_connections_total')
    }
  }
}

const noLoad: PayloadOf<'LOAD_OK'> = { connections: 0, capacity: 0 }
