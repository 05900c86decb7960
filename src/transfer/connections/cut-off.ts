import { FlapDamper, stretchedMs } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import {
  type EndpointId,
  isFrom,
  logicEndpoint,
  onOtherMachines,
  type RoleEnv,
  routerEndpoint,
  transferEndpoint
} from '@ringset/protocol'
import { packet } from '@ringset/protocol/packets'
import type { TableView } from '@ringset/routing-table'
import type { Instance } from '../instance.ts'
import type { Departure } from './departure.ts'

/** A gateway is considered to have lost its lease after this many missed renewals. */
const silentRenewals = 1.5
/**
 * The number of renewal intervals for which another gateway must keep reporting a lease. After an
 * election, the gateways find the new leader at different times, and the slower ones must keep
 * their clients.
 */
const reportedRenewals = 2.5
/** The number of renewal intervals for which a lease or link that flaps must last to count. */
const steadyRenewals = 5

const setRoles = ['router', 'transfer', 'logic'] as const

export interface CutOffOptions {
  readonly id: string
  readonly setId: string
  readonly nodeId: string
  /** The address of the node's peer port. */
  readonly address: string
  /** Interval at which the gateway renews its lease. */
  readonly renewMs: number
}

/**
 * Makes a gateway without a lease shed its clients if another gateway may serve them: when another
 * gateway reports a lease, when this gateway's machine is isolated, or when it is on the minority
 * side of a partition. A set that only lacks a leader keeps its clients, which avoids a reconnect
 * storm.
 *
 * A faulty path may let a link open, or a renewal pass, every few seconds. Such a gateway serves
 * nobody, so a lease or link that keeps failing counts only once it has been steady for a while.
 */
export class CutOff {
  readonly #env: RoleEnv
  readonly #departure: Departure
  readonly #instance: Instance
  readonly #options: CutOffOptions
  readonly #lease: FlapDamper
  /** The links to the peers that are connected, or were lost without exiting. */
  readonly #links = new Map<EndpointId, FlapDamper>()
  /** The peers whose processes have exited. */
  readonly #exited = new Set<EndpointId>()
  /** The first and last report times of gateways that hold a lease while this gateway does not. */
  readonly #reports = new Map<
    EndpointId,
    { readonly firstAtMs: number; readonly lastAtMs: number }
  >()
  #nextPollAtMs = 0
  #leasedTable: TableView | undefined

  constructor(env: RoleEnv, departure: Departure, instance: Instance, options: CutOffOptions) {
    this.#env = env
    this.#departure = departure
    this.#instance = instance
    this.#options = options
    this.#lease = new FlapDamper(this.#steadyMs)
  }

  /** Whether the lease is being renewed without repeated lapses. */
  get hasLease(): boolean {
    return this.#isRenewed && (!this.#instance.wasRenewed || this.#lease.isUp(this.#env.nowMs()))
  }

  get #steadyMs(): number {
    return steadyRenewals * this.#options.renewMs
  }

  get #isRenewed(): boolean {
    return this.#instance.silentMs < silentRenewals * this.#options.renewMs
  }

  /**
   * The last table seen while the lease was valid. Arbiters that are cut off together with this
   * gateway mark the working side as down in later tables.
   */
  get leasedTable(): TableView {
    return this.#leasedTable ?? this.#env.table()
  }

  /** Whether another gateway is unreachable, but not known to have exited. */
  isSilent(gatewayId: string): boolean {
    return this.#isSilent(transferEndpoint(gatewayId))
  }

  onPeer(peer: EndpointId, up: boolean, hasExited: boolean): void {
    // Back ends come and go under new names, and say nothing about the set.
    if (!setRoles.some(role => isFrom(peer, role))) return
    if (hasExited) {
      this.#exited.add(peer)
      this.#links.delete(peer)
      this.#reports.delete(peer)
      return
    }
    this.#exited.delete(peer)
    getOrInsert(this.#links, peer, () => new FlapDamper(this.#steadyMs)).set(up, this.#env.nowMs())
  }

  /** Called when another gateway responds to the poll. */
  onReport(gateway: EndpointId, hasLease: boolean): void {
    const lastAtMs = this.#env.nowMs()
    const firstAtMs = this.#reports.get(gateway)?.firstAtMs ?? lastAtMs
    if (hasLease) this.#reports.set(gateway, { firstAtMs, lastAtMs })
    else this.#reports.delete(gateway)
  }

  tick(): void {
    this.#followLease()
    const { hasLease } = this
    if (hasLease) {
      this.#reports.clear()
      this.#leasedTable = this.#env.table()
    } else this.#poll()
    // Only a lapse starts the shedding, and only a steady lease ends it.
    const isFailing = this.#departure.cutOff ? !hasLease : !this.#isRenewed
    const cutOff =
      isFailing && (this.#isServedElsewhere() || this.#isIsolated() || this.#isInMinority())
    if (cutOff === this.#departure.cutOff) return
    if (cutOff && this.#departure.leaving) return
    const { log, metrics } = this.#env
    const silentMs = this.#instance.silentMs
    log.warn(cutOff ? 'transfer_cut_off' : 'transfer_heard_again', { silentMs })
    if (cutOff) metrics.count('transfer_cut_offs_total')
    this.#departure.setCutOff(cutOff)
  }

  #followLease(): void {
    if (!this.#instance.wasRenewed) return
    // The late renewals of a starved process are not a flapping lease.
    const lagMs = this.#env.lagMs(this.#env.self)
    const lapseMs = stretchedMs(silentRenewals * this.#options.renewMs, lagMs)
    this.#lease.set(this.#instance.silentMs < lapseMs, this.#env.nowMs())
  }

  /** Whether this gateway holds its lease, but has no link to the given gateway. */
  missesOnly(gatewayId: string): boolean {
    return this.hasLease && !this.#isUp(transferEndpoint(gatewayId))
  }

  /** Whether another gateway is on our side of the partition, and would send clients back. */
  includes(gatewayId: string): boolean {
    const gateway = transferEndpoint(gatewayId)
    return this.#departure.cutOff && this.#isUp(gateway) && !this.#reports.has(gateway)
  }

  #isUp(peer: EndpointId): boolean {
    return this.#links.get(peer)?.isUp(this.#env.nowMs()) === true
  }

  #isSilent(peer: EndpointId): boolean {
    return !this.#isUp(peer) && !this.#exited.has(peer)
  }

  #poll(): void {
    const { id, setId, renewMs } = this.#options
    const nowMs = this.#env.nowMs()
    if (nowMs < this.#nextPollAtMs) return
    this.#nextPollAtMs = nowMs + renewMs / 2
    for (const [gateway, { lastAtMs }] of this.#reports) {
      if (!this.#isUp(gateway) && nowMs - lastAtMs > this.#steadyMs) this.#reports.delete(gateway)
    }
    for (const other of this.#env.table().set(setId)?.transfers ?? []) {
      if (other.id === id || other.state !== 'up') continue
      this.#env.send(transferEndpoint(other.id), packet('LOAD', {}))
    }
  }

  #isServedElsewhere(): boolean {
    const leastMs = reportedRenewals * this.#options.renewMs
    return [...this.#reports.values()].some(it => it.lastAtMs - it.firstAtMs >= leastMs)
  }

  /** Whether most routers and another gateway are unreachable, and so may be serving without us. */
  #isInMinority(): boolean {
    const { setId, nodeId: own } = this.#options
    const { routers = [], transfers = [] } = this.leasedTable.set(setId) ?? {}
    const isSilent = (entry: { nodeId: string; state: string }, peer: EndpointId): boolean =>
      entry.nodeId !== own && entry.state === 'up' && this.#isSilent(peer)
    const voters = routers.filter(({ role }) => role === 'voter')
    const silent = voters.filter(it => isSilent(it, routerEndpoint(setId, it.replicaId)))
    return (
      2 * silent.length > voters.length &&
      transfers.some(it => isSilent(it, transferEndpoint(it.id)))
    )
  }

  #isIsolated(): boolean {
    const { setId } = this.#options
    const set = this.#env.table().set(setId)
    if (set === undefined) return false
    const processes = [
      ...set.routers.map(it => ({ ...it, endpoint: routerEndpoint(setId, it.replicaId) })),
      ...set.transfers.map(it => ({ ...it, endpoint: transferEndpoint(it.id) })),
      ...set.logics.map(it => ({ ...it, endpoint: logicEndpoint(it.id) }))
    ]
    return !onOtherMachines(this.#options, processes).some(it => this.#isUp(it.endpoint))
  }
}
