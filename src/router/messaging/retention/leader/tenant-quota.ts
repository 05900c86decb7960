import { getOrInsert } from '@ringset/base/collections/lookup.ts'
import { RingsetError } from '@ringset/base/errors.ts'
import { Limiter } from '@ringset/limits'
import { type EndpointId, isFrom } from '@ringset/protocol/endpoint.ts'
import type { Packet } from '@ringset/protocol/packets/packet.ts'
import type { AtQuota } from '@ringset/protocol/records/declaration.ts'
import { hasSlot } from '@ringset/routing-table/access/access-rules.ts'
import type { Tenant } from '@ringset/routing-table/table.ts'
import { tenantOfSlot } from '@ringset/routing-table/tenants/placements.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import { writeCommand } from '#state/commands.ts'
import { storedOverheadBytes } from '../state/stored-bytes.ts'

/** While a tenant writes, its usage is recomputed at this interval. */
const refreshMs = 1_000
/** The allowance per set for administrative writes by a tenant that has reached its quota. */
const rationBytesPerHour = 1024 * 1024

/** What this leader knows about the usage of one tenant. */
interface Estimate {
  /** The usage in this set at the last refresh, plus what the leader has accepted since. */
  ownBytes: number
  /** The usage last reported by each other set. */
  readonly otherBytes: Map<string, number>
  refreshedAtMs: number
}

/**
 * Applies `retention.quotas`. A tenant's data is spread over the sets, each of which counts its
 * part in `TenantBytes`. A leader asks the other sets in the background, so no write waits for them
 * (I-5), and a tenant can exceed its quota by the amount that it writes to other sets in one
 * second.
 */
export class TenantQuota {
  readonly #ports: SharedPorts
  /** Keyed by the prefix of the tenant. */
  readonly #estimates = new Map<string, Estimate>()
  readonly #rations: Limiter
  #isStarting = false

  constructor(ports: SharedPorts) {
    this.#ports = ports
    this.#rations = new Limiter('tenantStorage', ports.parts.env, rationBytesPerHour)
  }

  onLeadership(): void {
    this.#estimates.clear()
    this.#isStarting = false
  }

  /** Starts usage accounting with the first tenant, so that a later quota includes earlier data. */
  tick(): number {
    const { parts, proposals } = this.#ports
    const { table } = parts.env.table()
    const isWanted = table !== undefined && table.tenants.length > 0
    const isDue = isWanted && !this.#isStarting && !parts.machine.tenantBytes.isCounting(parts.rows)
    const writer = isDue ? proposals.open() : undefined
    if (writer === undefined) return refreshMs
    this.#isStarting = true
    writeCommand(writer, 'countTenantBytes', {})
    proposals.own(() => {
      this.#isStarting = false
    })
    return refreshMs
  }

  /** Whether a write of this size exceeds the tenant's quota. If not, the write is charged. */
  isExceeded(slot: number, bodyBytes: number, atQuota: AtQuota = 'refused'): boolean {
    const { quotas } = this.#ports.limits.retention
    if (quotas === undefined || quotas.length === 0) return false
    const { env, machine, rows } = this.#ports.parts
    const table = env.table().table!
    // Quotas must not block a restore's revocation replay, because all tenants are waiting for it.
    if (table.closure !== undefined && hasSlot(table, table.closure.slots, slot)) return false
    const tenant = tenantOfSlot(table, slot)
    const quota = quotas.find(one => one.tenant === tenant?.id)
    if (!tenant || !quota || !machine.tenantBytes.isCounting(rows)) return false
    const estimate = this.#estimateOf(tenant)
    let usedBytes = estimate.ownBytes
    for (const sizeBytes of estimate.otherBytes.values()) usedBytes += sizeBytes
    const writtenBytes = bodyBytes + storedOverheadBytes
    if (usedBytes + writtenBytes <= quota.storedBytes) {
      estimate.ownBytes += writtenBytes
      return false
    }
    const ration = this.#rations.of(tenant.id)
    if (atQuota === 'rationed') return ration.tryTake(writtenBytes) > 0
    ration.report('refused')
    return true
  }

  /** Answers TENANT_STORAGE. Throws FORBIDDEN. */
  onQuestion(from: EndpointId, request: Packet<'TENANT_STORAGE'>): void {
    const { admission, parts, proposer, replies } = this.#ports
    if (!isFrom(from, 'router')) throw new RingsetError('FORBIDDEN')
    const tenant = parts.env
      .table()
      .table?.tenants.find(one => one.prefix === request.payload.prefix)
    const refusal = admission.leadership() ?? (tenant ? undefined : 'ROUTER_BEHIND')
    if (refusal !== undefined) proposer.refuse(from, request, refusal)
    else replies.ok(from, request, 'TENANT_STORAGE_OK', { usedBytes: this.#ownBytes(tenant!) })
  }

  #estimateOf(tenant: Tenant): Estimate {
    const { env, calls, setId } = this.#ports.parts
    const { prefix } = tenant
    const estimate = getOrInsert(this.#estimates, prefix, newEstimate)
    if (env.nowMs() - estimate.refreshedAtMs < refreshMs) return estimate
    estimate.refreshedAtMs = env.nowMs()
    estimate.ownBytes = this.#ownBytes(tenant)
    const others = new Set(slotsOf(tenant).flatMap(slot => env.table().owner(slot)?.setId ?? []))
    others.delete(setId)
    for (const id of estimate.otherBytes.keys()) if (!others.has(id)) estimate.otherBytes.delete(id)
    for (const id of others) {
      calls.send(id, 'TENANT_STORAGE', { prefix }, {}, result => {
        if (typeof result !== 'string') estimate.otherBytes.set(id, result.usedBytes)
      })
    }
    return estimate
  }

  #ownBytes(tenant: Tenant): number {
    const { machine, rows } = this.#ports.parts
    const fileBytes = machine.records.fileBytes.of(rows, tenant.prefix)
    return slotsOf(tenant).reduce(
      (sum, slot) => sum + machine.tenantBytes.of(rows, slot),
      fileBytes
    )
  }
}

const slotsOf = ({ first, count }: Tenant): number[] =>
  Array.from({ length: count }, (_, i) => first + i)

const newEstimate = (): Estimate => ({
  ownBytes: 0,
  otherBytes: new Map(),
  refreshedAtMs: Number.NEGATIVE_INFINITY
})
