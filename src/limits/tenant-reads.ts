import { Limiter, type LimiterEnv } from './limiter.ts'
import { noTenant, type TenantWork } from './tenant-work.ts'

/** The maximum concurrent reads per tenant at a gateway, or at a node's HTTP ports. */
const readsPerTenant = 16

/**
 * Limits the concurrent reads of each tenant while `TenantWork` applies. A read is charged only
 * when it ends, so a rate limit alone would let a tenant with many users fill a set's queue.
 */
export class TenantReads {
  readonly #limiter: Limiter
  readonly #work: Pick<TenantWork, 'rate'> | undefined

  constructor(env: LimiterEnv, work: Pick<TenantWork, 'rate'> | undefined) {
    this.#limiter = new Limiter('tenantReads', env, 0, { seats: readsPerTenant })
    this.#work = work
  }

  /** Whether reads of this tenant are waiting for others to finish. */
  hasWaiting(tenant: string): boolean {
    return tenant !== noTenant && this.#limiter.of(tenant).hasWaiters
  }

  /**
   * Starts a read as soon as the tenant is below its concurrency limit.
   * @param start starts the read. It must call `end` exactly once, when the read finishes.
   */
  run(tenant: string, start: (end: () => void) => void): void {
    if (tenant === noTenant || !this.#work?.rate) {
      start(() => {})
      return
    }
    const budget = this.#limiter.of(tenant)
    const end = (): void => {
      budget.leave()
      this.#limiter.tick()
    }
    const begin = (): void => {
      budget.begin(0)
      start(end)
    }
    budget.enqueue({ rank: 0, cost: 0, start: begin })
    budget.serve()
  }
}
