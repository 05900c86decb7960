import { Limiter, type LimiterEnv } from './limiter.ts'
import { noTenant, type TenantWork } from './tenant-work.ts'

/** The reads that one tenant may have in progress at a gateway, or at the HTTP ports of a node. */
const readsPerTenant = 16

/**
 * Limits the concurrent reads of each tenant while `TenantWork` applies. A read is charged only
 * when it ends, so a rate alone would let the many users of a tenant fill the queue of a set.
 */
export class TenantReads {
  readonly #limiter: Limiter
  readonly #work: Pick<TenantWork, 'rate'> | undefined

  constructor(env: LimiterEnv, work: Pick<TenantWork, 'rate'> | undefined) {
    this.#limiter = new Limiter('tenantReads', env, 0, { seats: readsPerTenant })
    this.#work = work
  }

  /**
   * Starts a read now, or when earlier ones of its tenant have ended.
   * @param start receives a function that it must call once, at the end of the read.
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
