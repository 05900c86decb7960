import { RingsetError } from '@ringset/base'
import { getOrInsert, Queue } from '@ringset/base/collections'
import { Limiter } from '@ringset/limits'
import { type EndpointId, isFrom, isRouterOf } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import type { AtQuota } from '@ringset/protocol/records'
import {
  findTenant,
  hasTenants,
  type RoutingTable,
  rangeOf,
  runsWithin,
  slotsOfRange,
  type TenantName,
  tenantOf
} from '@ringset/routing-table'
import { hasSlot } from '@ringset/routing-table/access'
import type { Host } from '#conversation/host.ts'
import type { Term } from '#conversation/term.ts'
import { propose } from '#kernel/leader/steps.ts'
import { idle, type Steps, type Task } from '#kernel/leader/tasks.ts'
import { lowerLimit } from '../state/retention.ts'
import { retentionCommands } from '../state/retention-commands.ts'
import { storedOverheadBytes } from '../state/stored-bytes.ts'
import type { Home } from '../state/tenant-bytes.ts'

/** While a tenant writes, its usage is recomputed at this interval. */
const refreshMs = 1_000
/** The estimate of a tenant that has not written for this long is dropped. */
const idleMs = 60_000
/** The allowance per set for administrative writes by a tenant that has reached its quota. */
const rationBytesPerHour = 1024 * 1024
const newRations = ({ env }: Host) => new Limiter('tenantStorage', env, rationBytesPerHour)

/**
 * A leader may accept this fraction of the free quota, divided by the number of sets, before the
 * other sets must know of it. The margin covers reports that cross on the way.
 */
const unreportedShare = 1 / 4
/** How long writes wait for a set that does not answer. Its last known usage then counts. */
const patienceMs = 1_000

/** `ROUTER_BEHIND` lasts until the sets have exchanged their usage. Callers retry after it. */
export type QuotaRefusal = 'STORAGE_QUOTA_EXCEEDED' | 'ROUTER_BEHIND'

/** Another set that stores data of the tenant. */
interface Peer {
  usedBytes: number
  /** The `acceptedBytes` that it knows of; minus infinity before its first answer. */
  reportedBytes: number
  isAsked: boolean
  /** The time of the first question since its last report. */
  silentSinceMs: number | undefined
}

/** What this leader knows about the usage of one tenant. */
interface Estimate {
  readonly tenant: TenantName
  /** The usage in this set at the last count. */
  countedBytes: number
  /** The sum of all writes that this leader has accepted. */
  acceptedBytes: number
  /** The part of `acceptedBytes` that had been settled at the last count. */
  settledBytes: number
  /** The later writes: the position of each among the commands, and `acceptedBytes` with it. */
  readonly writes: Queue<{ readonly position: number; readonly acceptedBytes: number }>
  readonly peers: Map<string, Peer>
  refreshedAtMs: number
}

/**
 * Applies the quotas of tenants. A tenant's data is spread over the sets, each of which counts its
 * part in `TenantBytes`. The leaders exchange their usage in the background: once a second while
 * the tenant writes, and more often as the free quota shrinks. A leader accepts only a share of the
 * free quota until the others have confirmed its report, so that sets cannot spend the same bytes.
 * A tenant thus exceeds its quota by at most one write per set, unless the sets cannot reach each
 * other (I-5).
 */
export class TenantQuota implements Task {
  readonly #term: Term
  /** Keyed by the prefix of the tenant. */
  readonly #estimates = new Map<string, Estimate>()
  readonly #rations: Limiter

  constructor(term: Term) {
    this.#term = term
    this.#rations = term.lasting(newRations)
  }

  /** Starts usage accounting with the first tenant, so that a later quota includes earlier data. */
  *run(): Steps {
    const { env, limits, machine, rows } = this.#term
    for (; ; yield idle(undefined, refreshMs)) {
      const table = env.table().table!
      this.#forgetIdle()
      // Begin the exchange now, so that the first write of a term need not wait for it.
      for (const quota of limits.retention.quotas ?? []) {
        const tenant = findTenant(table, quota.tenant)
        if (tenant && !this.#estimates.has(tenant.prefix)) this.#estimateOf(tenant)
      }
      if (hasTenants(table) && !machine.tenantBytes.isCounting(rows))
        yield* propose(this.#term, retentionCommands.countTenantBytes, {})
    }
  }

  /** Keeps state only for the tenants that write, and for those of the settings. */
  #forgetIdle(): void {
    const { env, limits } = this.#term
    const kept = new Set(limits.retention.quotas?.map(({ tenant }) => tenant))
    for (const [prefix, { tenant, refreshedAtMs }] of this.#estimates)
      if (env.nowMs() - refreshedAtMs > idleMs && !kept.has(tenant.id))
        this.#estimates.delete(prefix)
  }

  /** False if no tenant has a quota. */
  get isUsed(): boolean {
    const { limits, machine, rows } = this.#term
    return Boolean(limits.retention.quotas?.length) || machine.tenants.tenancy(rows).hasRules
  }

  /** Checks a write against the tenant's quota, and charges it unless it is refused. */
  refusal(home: Home, bodyBytes: number, atQuota: AtQuota = 'refused'): QuotaRefusal | undefined {
    if (!this.isUsed) return undefined
    const { env, limits, machine, rows } = this.#term
    const { slot, name } = home
    const table = env.table().table!
    // Quotas must not block a restore's revocation replay, because all tenants are waiting for it.
    if (table.closure !== undefined && hasSlot(table, table.closure.slots, slot)) return undefined
    const tenant = tenantOf(name, table)
    if (!tenant || !machine.tenantBytes.isCounting(rows)) return undefined
    const quotaBytes = lowerLimit(
      machine.tenants.rulesOf(rows, name).quotaBytes,
      limits.retention.quotas?.find(one => one.tenant === tenant.id)?.storedBytes ?? 0
    )
    if (quotaBytes === 0) return undefined
    const estimate = this.#estimateOf(tenant)
    const writtenBytes = bodyBytes + storedOverheadBytes
    let roomBytes = quotaBytes
    for (const { usedBytes } of estimate.peers.values()) roomBytes -= usedBytes
    // An accepted write may have stored nothing, as a duplicate does, so count before refusing.
    if (estimate.writes.size > 0 && usageOf(estimate) + writtenBytes > roomBytes)
      this.#count(estimate)
    if (estimate.countedBytes + writtenBytes <= roomBytes)
      return this.#accept(estimate, writtenBytes, roomBytes - usageOf(estimate))
    const ration = this.#rations.of(tenant.id)
    if (atQuota !== 'rationed') ration.report('refused')
    else if (ration.tryTake(writtenBytes) === 0) return undefined
    return 'STORAGE_QUOTA_EXCEEDED'
  }

  /** Answers TENANT_STORAGE. Throws FORBIDDEN. */
  onQuestion(from: EndpointId, request: Packet<'TENANT_STORAGE'>): void {
    const { admission, proposer, replies } = this.#term
    if (!isFrom(from, 'router')) throw new RingsetError('FORBIDDEN')
    const { prefix, usedBytes: reportedBytes } = request.payload
    const found = tenantOf(prefix, this.#term.env.table().table)
    const tenant = found?.prefix === prefix ? found : undefined
    const refusal = admission.leadership() ?? (tenant ? undefined : 'ROUTER_BEHIND')
    if (refusal !== undefined) {
      proposer.refuse(from, request, refusal)
      return
    }
    const estimate = this.#estimates.get(prefix)
    for (const [setId, peer] of estimate?.peers ?? [])
      if (reportedBytes !== undefined && isRouterOf(from, setId)) heard(peer, reportedBytes)
    const usedBytes = estimate ? this.#count(estimate) : this.#ownBytes(tenant!)
    replies.ok(from, request, 'TENANT_STORAGE_OK', { usedBytes })
  }

  /** The usage in this set of the tenant with this prefix. */
  usedBytes(prefix: string): number {
    return this.#ownBytes({ prefix })
  }

  /** Charges a write, unless pending writes or the other sets may need the free bytes. */
  #accept(estimate: Estimate, writtenBytes: number, freeBytes: number): QuotaRefusal | undefined {
    const { proposals } = this.#term
    const peers = [...estimate.peers]
    const shareBytes = (unreportedShare * freeBytes) / (peers.length + 1)
    const unreported = (peer: Peer): number => estimate.acceptedBytes - peer.reportedBytes
    const nowMs = this.#term.env.nowMs()
    const isAwaited = (peer: Peer): boolean =>
      unreported(peer) > Math.max(shareBytes - writtenBytes, 0) &&
      nowMs - (peer.silentSinceMs ?? nowMs) < patienceMs
    const mustWait = writtenBytes > freeBytes || peers.some(([, peer]) => isAwaited(peer))
    if (!mustWait) {
      estimate.acceptedBytes += writtenBytes
      const position = proposals.settledCount + proposals.pending + 1
      estimate.writes.push({ position, acceptedBytes: estimate.acceptedBytes })
    }
    // Report early, so that steady traffic never waits.
    for (const [setId, peer] of peers)
      if (unreported(peer) > (mustWait ? 0 : shareBytes / 2)) this.#ask(estimate, setId, peer)
    return mustWait ? 'ROUTER_BEHIND' : undefined
  }

  #estimateOf(tenant: TenantName): Estimate {
    const { env, setId } = this.#term
    const estimate = getOrInsert(this.#estimates, tenant.prefix, () => newEstimate(tenant))
    if (env.nowMs() - estimate.refreshedAtMs < refreshMs) return estimate
    estimate.refreshedAtMs = env.nowMs()
    this.#count(estimate)
    const others = setsOfTenant(env.table().table!, tenant)
    others.delete(setId)
    for (const id of estimate.peers.keys()) if (!others.has(id)) estimate.peers.delete(id)
    for (const id of others) this.#ask(estimate, id, getOrInsert(estimate.peers, id, newPeer))
    return estimate
  }

  /** Sends this set's usage to another set, which answers with its own. */
  #ask(estimate: Estimate, setId: string, peer: Peer): void {
    if (peer.isAsked) return
    const { env, calls } = this.#term
    const { acceptedBytes } = estimate
    const question = { prefix: estimate.tenant.prefix, usedBytes: usageOf(estimate) }
    peer.silentSinceMs ??= env.nowMs()
    const call = calls.send(setId, 'TENANT_STORAGE', question, {}, result => {
      peer.isAsked = false
      if (typeof result === 'string') return
      peer.reportedBytes = acceptedBytes
      heard(peer, result.usedBytes)
    })
    peer.isAsked = call !== undefined
  }

  /** Replaces the estimates of settled writes by what they have stored. Returns the usage. */
  #count(estimate: Estimate): number {
    const { pending, settledCount } = this.#term.proposals
    const { writes } = estimate
    while (writes.size > 0 && (pending === 0 || writes.peek()!.position <= settledCount))
      estimate.settledBytes = writes.shift()!.acceptedBytes
    estimate.countedBytes = this.#ownBytes(estimate.tenant)
    return usageOf(estimate)
  }

  #ownBytes({ prefix }: Pick<TenantName, 'prefix'>): number {
    const { env, machine, rows } = this.#term
    if (machine.tenants.separatedPrefixOf(rows, prefix) !== '')
      return machine.tenantBytes.ofSeparated(rows, prefix)
    const range = rangeOf(prefix, env.table().table!.tenants)
    return (range ? slotsOfRange(range) : []).reduce(
      (sum, slot) => sum + machine.tenantBytes.of(rows, slot),
      machine.records.fileBytes.of(rows, prefix)
    )
  }
}

/** The sets that own the slots in which a tenant can have data. */
function setsOfTenant({ runs, slotCount, tenants }: RoutingTable, { prefix }: TenantName) {
  const { first, count } = rangeOf(prefix, tenants) ?? { first: 0, count: slotCount }
  return new Set(runsWithin(runs, first, first + count).map(({ setId }) => setId))
}

/** The usage in this set, with the writes that may not be applied yet. */
const usageOf = ({ countedBytes, acceptedBytes, settledBytes }: Estimate): number =>
  countedBytes + acceptedBytes - settledBytes

function heard(peer: Peer, usedBytes: number): void {
  peer.usedBytes = usedBytes
  peer.silentSinceMs = undefined
}

const newPeer = (): Peer => ({
  usedBytes: 0,
  reportedBytes: Number.NEGATIVE_INFINITY,
  isAsked: false,
  silentSinceMs: undefined
})

const newEstimate = (tenant: TenantName): Estimate => ({
  tenant,
  countedBytes: 0,
  acceptedBytes: 0,
  settledBytes: 0,
  writes: new Queue(),
  peers: new Map(),
  refreshedAtMs: Number.NEGATIVE_INFINITY
})
