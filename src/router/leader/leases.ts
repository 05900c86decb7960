/*
 * Detects dead gateways. A crashed gateway cannot unregister its connections, so its users would
 * stay online forever. Each gateway *instance* (its id and a random boot id) therefore holds a
 * lease, which it extends with RENEW. When the lease runs out, the leader logs `expireTransfer`,
 * and `Presence` ignores all connections of that instance. "Transfer" is the gateway's role name.
 *
 * Invariants:
 * - Renewals stay in the leader's memory and cost no log entry. Only the expiry is replicated.
 * - A gateway is not blamed for the leader's absence: a new leader grants each live instance a full
 *   lease, and a stall of the leader extends all leases.
 */

import { stretchedMs } from '@ringset/base/retry/recurring-lag.ts'
import type { EndpointId } from '@ringset/protocol/endpoint.ts'
import { transferEndpoint } from '@ringset/protocol/endpoint.ts'
import type { Packet } from '@ringset/protocol/packets/packet.ts'
import type { GatewayReport } from '@ringset/protocol/statistics/set-stats.ts'
import { stallMs } from '@ringset/protocol/tick-plan.ts'
import { writeCommand } from '../state/commands.ts'
import { instanceId, instancesMax } from '../state/users/transfers.ts'
import { Evictions } from './evictions.ts'
import type { SharedPorts } from './shared-ports.ts'

interface Lease {
  readonly transferId: string
  readonly transferBootId: number
  untilMs: number
  /** The gateway's connections; undefined until it has renewed the lease in this term. */
  connections: number | undefined
  report?: GatewayReport
  expiring: boolean
}

/** The leases of the gateway instances, in the leader's memory. */
export class Leases {
  readonly evictions: Evictions
  readonly #ports: SharedPorts
  readonly #leaseMs: number
  readonly #leases = new Map<string, Lease>()
  #lastTickMs: number

  constructor(ports: SharedPorts, leaseMs: number) {
    this.evictions = new Evictions(ports.parts.env)
    this.#ports = ports
    this.#leaseMs = leaseMs
    this.#lastTickMs = ports.parts.env.nowMs()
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

  onLeadership(leading: boolean): void {
    this.#leases.clear()
    this.#lastTickMs = this.#ports.parts.env.nowMs()
    if (!leading) return
    const { machine, rows } = this.#ports.parts
    for (const { transferId, transferBootId, alive } of machine.transfers.all(rows)) {
      if (alive) this.granted(transferId, transferBootId)
    }
  }

  /** Grants a lease for its full duration, starting now. */
  granted(transferId: string, transferBootId: number, connections?: number): void {
    const id = instanceId(transferId, transferBootId)
    const untilMs = this.#ports.parts.env.nowMs() + this.#leaseMs
    const known = this.#leases.get(id)
    if (known !== undefined) {
      known.untilMs = untilMs
      known.connections = connections ?? known.connections
    } else if (this.#leases.size < instancesMax) {
      const fresh = { transferId, transferBootId, untilMs, expiring: false }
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
      this.#ports.replies.error(from, request, 'FORBIDDEN')
      return
    }
    const code = this.#ports.admission.leadership()
    if (code !== undefined) {
      this.#ports.replies.error(from, request, code, this.#ports.admission.hint(code, request.slot))
      return
    }
    const { machine, rows } = this.#ports.parts
    if (machine.transfers.dead(rows, transferId, transferBootId)) {
      this.#ports.replies.error(from, request, 'TRANSFER_EXPIRED')
      return
    }
    if (this.#lacksRoutes(request)) {
      // A deposed leader would also be missing entries, so confirm leadership with a quorum.
      const { parts, replies } = this.#ports
      parts.replica.read(isConfirmed => {
        const isLost = isConfirmed && this.#lacksRoutes(request)
        replies.error(from, request, isLost ? 'TRANSFER_EXPIRED' : 'NO_LEADER')
      })
      return
    }
    this.granted(transferId, transferBootId, connections)
    const lease = this.#leases.get(instanceId(transferId, transferBootId))
    if (lease) lease.report = { renewals: (lease.report?.renewals ?? 0) + 1, partitions }
    this.evictions.renewed(from)
    this.#ports.replies.ok(from, request, 'RENEW_OK', { leaseMs: this.#leaseMs })
  }

  /** Whether the gateway has registered connections in a history that was discarded. */
  #lacksRoutes({ payload: { registrations = [] } }: Packet<'RENEW'>): boolean {
    const { machine, replica, rows } = this.#ports.parts
    const { commit } = replica.status()
    return registrations.some(mark => !machine.branches.contains(rows, mark, commit))
  }

  tick(nowMs: number): number {
    const stalledMs = nowMs - this.#lastTickMs
    this.#lastTickMs = nowMs
    this.#leases.forEach((lease, id) => {
      if (stalledMs > stallMs) lease.untilMs += stalledMs
      if (lease.untilMs > nowMs || lease.expiring) return
      // Give an overloaded gateway more time: an expiry would make all its users reconnect.
      const lagMs = this.#ports.parts.env.lagMs(transferEndpoint(lease.transferId))
      const graceMs = stretchedMs(this.#leaseMs, lagMs) - this.#leaseMs
      if (nowMs >= lease.untilMs + graceMs) this.#expire(id, lease)
    })
    // Request every tick, because this part detects a stall from the time between two ticks.
    return 0
  }

  #expire(id: string, lease: Lease): void {
    const { env, machine, rows } = this.#ports.parts
    const { transferId, transferBootId } = lease
    if (!machine.transfers.alive(rows, transferId, transferBootId)) {
      // The instance never registered a route: there is nothing to drop.
      this.#leases.delete(id)
      return
    }
    const writer = this.#ports.proposals.open()
    if (writer === undefined) return
    lease.expiring = true
    env.log.warn('transfer_lease_expired', { transferId, transferBootId })
    writeCommand(writer, 'expireTransfer', { transferId, transferBootId })
    this.#ports.proposals.own(() => {
      if (!machine.transfers.alive(rows, transferId, transferBootId)) this.#leases.delete(id)
      else lease.expiring = false
    })
  }
}
