/*
 * Detects dead gateways. A crashed gateway cannot unregister its connections, so its users would
 * stay online forever. Each gateway *instance* (its id and a random boot id) therefore holds a
 * lease, which it extends with RENEW. When the lease runs out, the leader logs `expireTransfer`,
 * and `Presence` ignores all connections of that instance. "Transfer" is the gateway's role name.
 *
 * Invariants:
 * - Renewals stay in the leader's memory and cost no log entry. Only the expiry is replicated.
 * - A gateway is not blamed for the leader's absence: neither an election nor a stall of the leader
 *   counts against a lease.
 * - An election does not restart the lease of a dead gateway. The leader tells the other replicas
 *   which leases are overdue, and its successor grants only what was left of them.
 */

import { stretchedMs } from '@ringset/base'
import { type EndpointId, routerEndpoint, stallMs, transferEndpoint } from '@ringset/protocol'
import type { GatewayReport } from '@ringset/protocol/features'
import { type Packet, packet } from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import type { Term } from '#conversation/term.ts'
import { instanceId, instancesMax } from '../state/transfers.ts'
import { userCommands } from '../state/user-commands.ts'
import { Evictions } from './evictions.ts'

/** A lease is overdue after this time without a renewal. Gateways renew every second. */
const overdueMs = 1_500
const reportEveryMs = 250
/**
 * The least that a new leader grants. The gateway may have renewed its lease after the last report
 * that this replica received, and needs time to find the new leader.
 */
const inheritedMinMs = 2_000

interface Lease {
  readonly transferId: string
  readonly transferBootId: number
  untilMs: number
  /** The lease does not expire before this time, even if little of it was inherited. */
  readonly earliestEndMs: number
  /** The gateway's connections; undefined until it has renewed the lease in this term. */
  connections: number | undefined
  report?: GatewayReport
  expiring: boolean
}

const newEvictions = (host: Host) => new Evictions(host)
/** The last report of another leader: instance id → time without a renewal. */
const newReport = () => ({ atMs: 0, silentMs: new Map<string, number>() })

/** The leases of the gateway instances, in the leader's memory. */
export class Leases {
  readonly evictions: Evictions
  readonly #term: Term
  readonly #leaseMs: number
  readonly #leases = new Map<string, Lease>()
  #lastTickMs: number
  #reportAtMs = 0
  /** Whether the other replicas may hold a report that is not empty. */
  #hasReported = false

  constructor(term: Term) {
    this.evictions = term.lasting(newEvictions)
    this.#term = term
    this.#leaseMs = term.transferLeaseMs
    this.#lastTickMs = term.env.nowMs()
  }

  /** The total connections on live gateway instances, as last reported. */
  get connections(): number {
    let sum = 0
    for (const lease of this.#leases.values()) sum += lease.connections ?? 0
    return sum
  }

  /** The live instances, each with the connections that it has reported in this term. */
  list(): { transfer: string; connections: number | undefined }[] {
    return [...this.#leases.values()].map(({ transferId, connections }) => {
      return { transfer: transferId, connections }
    })
  }

  /** The last renewal of each live instance that has renewed its lease in this term. */
  reports(): Map<string, GatewayReport> {
    return new Map([...this.#leases].flatMap(([id, { report }]) => (report ? [[id, report]] : [])))
  }

  start(): void {
    const { env, machine, rows } = this.#term
    const { atMs, silentMs } = this.#term.lasting(newReport)
    if (env.nowMs() - atMs > this.#leaseMs) silentMs.clear()
    for (const { transferId, transferBootId, alive } of machine.transfers.all(rows)) {
      if (alive) this.granted(transferId, transferBootId)
    }
    for (const [id, lease] of this.#leases) lease.untilMs -= silentMs.get(id) ?? 0
    this.#hasReported = silentMs.size > 0
    silentMs.clear()
  }

  /** Keeps the current leader's report, in case this replica becomes the next leader. */
  onOverdue(from: EndpointId, { payload }: Packet<'OVERDUE_LEASES'>): void {
    const { env, replica, setId } = this.#term
    if (from !== routerEndpoint(setId, replica.leader())) return
    const silentMs = new Map(
      payload.leases.map(it => [instanceId(it.transferId, it.transferBootId), it.silentMs])
    )
    Object.assign(this.#term.lasting(newReport), { atMs: env.nowMs(), silentMs })
  }

  /** Grants a lease for its full duration, starting now. */
  granted(transferId: string, transferBootId: number, connections?: number): void {
    const id = instanceId(transferId, transferBootId)
    const nowMs = this.#term.env.nowMs()
    const untilMs = nowMs + this.#leaseMs
    const known = this.#leases.get(id)
    if (known !== undefined) {
      known.untilMs = untilMs
      known.connections = connections ?? known.connections
    } else if (this.#leases.size < instancesMax) {
      const earliestEndMs = Math.min(untilMs, nowMs + inheritedMinMs)
      const fresh = { transferId, transferBootId, untilMs, earliestEndMs, expiring: false }
      this.#leases.set(id, { ...fresh, connections })
    }
  }

  /** Starts tracking an instance's lease once a route through that instance is registered. */
  registered(transferId: string, transferBootId: number): void {
    if (!this.#leases.has(instanceId(transferId, transferBootId))) {
      this.granted(transferId, transferBootId)
    }
  }

  onRenew(from: EndpointId, request: Packet<'RENEW'>): void {
    const { transferId, transferBootId, connections, partitions = [] } = request.payload
    if (from !== transferEndpoint(transferId)) {
      this.#term.replies.error(from, request, 'FORBIDDEN')
      return
    }
    const code = this.#term.admission.leadership()
    if (code !== undefined) {
      this.#term.replies.error(from, request, code, this.#term.admission.hint(code, request.slot))
      return
    }
    const { machine, rows } = this.#term
    if (machine.transfers.dead(rows, transferId, transferBootId)) {
      this.#term.replies.error(from, request, 'TRANSFER_EXPIRED')
      return
    }
    if (this.#lacksRoutes(request)) {
      // A deposed leader would also be missing entries, so confirm leadership with a quorum.
      const { replies } = this.#term
      this.#term.confirm(isConfirmed => {
        const isLost = isConfirmed && this.#lacksRoutes(request)
        replies.error(from, request, isLost ? 'TRANSFER_EXPIRED' : 'NO_LEADER')
      })
      return
    }
    this.granted(transferId, transferBootId, connections)
    const lease = this.#leases.get(instanceId(transferId, transferBootId))
    if (lease) lease.report = { renewals: (lease.report?.renewals ?? 0) + 1, partitions }
    this.evictions.renewed(from)
    this.#term.replies.ok(from, request, 'RENEW_OK', { leaseMs: this.#leaseMs })
  }

  /** Whether the gateway has registered connections in a history that was discarded. */
  #lacksRoutes({ payload: { registrations = [] } }: Packet<'RENEW'>): boolean {
    const { machine, replica, rows } = this.#term
    const { commit } = replica.status()
    return registrations.some(mark => !machine.branches.contains(rows, mark, commit))
  }

  tick(nowMs: number): number {
    const stalledMs = nowMs - this.#lastTickMs
    this.#lastTickMs = nowMs
    this.#leases.forEach((lease, id) => {
      if (stalledMs > stallMs) lease.untilMs += stalledMs
      if (lease.untilMs > nowMs || lease.earliestEndMs > nowMs || lease.expiring) return
      // Give an overloaded gateway more time: an expiry would make all its users reconnect.
      const lagMs = this.#term.env.lagMs(transferEndpoint(lease.transferId))
      const graceMs = stretchedMs(this.#leaseMs, lagMs) - this.#leaseMs
      if (nowMs >= lease.untilMs + graceMs) this.#expire(id, lease)
    })
    if (nowMs >= this.#reportAtMs) this.#reportOverdue(nowMs)
    // Request every tick, because this part detects a stall from the time between two ticks.
    return 0
  }

  /** Sends nothing while all gateways renew their leases. */
  #reportOverdue(nowMs: number): void {
    const { env, replica, setId } = this.#term
    this.#reportAtMs = nowMs + reportEveryMs
    const leases = [...this.#leases.values()].flatMap(({ transferId, transferBootId, untilMs }) => {
      const silentMs = Math.floor(nowMs + this.#leaseMs - untilMs)
      return silentMs < overdueMs ? [] : { transferId, transferBootId, silentMs }
    })
    if (leases.length === 0 && !this.#hasReported) return
    this.#hasReported = leases.length > 0
    for (const { replicaId } of env.table().set(setId)?.routers ?? []) {
      if (replicaId === replica.leader()) continue
      env.send(routerEndpoint(setId, replicaId), packet('OVERDUE_LEASES', { leases }))
    }
  }

  #expire(id: string, lease: Lease): void {
    const { env, machine, proposals, rows } = this.#term
    const { transferId, transferBootId } = lease
    if (!machine.transfers.alive(rows, transferId, transferBootId)) {
      // The instance never registered a route: there is nothing to drop.
      this.#leases.delete(id)
      return
    }
    const instance = { transferId, transferBootId }
    lease.expiring = proposals.propose(userCommands.expireTransfer, instance, () => {
      if (!machine.transfers.alive(rows, transferId, transferBootId)) this.#leases.delete(id)
      else lease.expiring = false
    })
    if (lease.expiring) env.log.warn('transfer_lease_expired', instance)
  }
}
