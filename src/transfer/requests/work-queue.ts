import type { Waiter } from '@ringset/limits'
import { Limiter, type LimiterEnv } from '@ringset/limits'
import type { RoleEnv } from '@ringset/protocol'
import { prices } from '@ringset/protocol/packets'

/**
 * How much work one user may start in a burst, and the time until more may start. A burst would
 * occupy the event loop of each process along the request path.
 */
const pacing = { turnCost: 256 * 1024, turnMs: 20 } as const

type WorkEnv = LimiterEnv & Pick<RoleEnv, 'tenantWork'>

interface QueuedRequest<T> extends Waiter {
  readonly request: T
}

/** A gateway's FIFO queue of requests throttled by a work limit. */
export class WorkQueue<T> {
  readonly #env: WorkEnv
  readonly #limiter: Limiter
  readonly #start: (request: T) => boolean

  /**
   * Creates the queue for a limit.
   * @param options holds the rate limit, which may be modified at runtime.
   * @param seats the maximum number of concurrent requests per user.
   * @param start starts a request, or returns false if it is no longer needed. If it returns true,
   *   `finished` must be called later.
   */
  constructor(
    limit: 'work' | 'handlerWork',
    env: WorkEnv,
    options: { readonly limits: { readonly readBytesPerSecond: number } },
    seats: number,
    start: (request: T) => boolean
  ) {
    const amount = (): number => options.limits.readBytesPerSecond
    this.#env = env
    this.#limiter = new Limiter(limit, env, amount, { ...pacing, seats })
    this.#start = start
  }

  /** The expected cost of a request whose cost is known only afterwards. */
  expectedBytes(uid: string): number {
    return Math.max(this.#limiter.of(uid).meanCost, prices.request)
  }

  /** See `Budget.admit`. */
  admit(uid: string, costBytes: number): number {
    return this.#limiter.of(uid).admit(costBytes)
  }

  /**
   * Starts the request immediately if the limit allows, and queues it otherwise.
   * @param isUrgent if true, the request goes to the front of the queue.
   */
  run(uid: string, request: T, costBytes: number, isUrgent = false): void {
    const budget = this.#limiter.of(uid)
    const start = (): void => {
      budget.begin(costBytes)
      if (this.#start(request)) return
      budget.charge(-costBytes)
      budget.leave()
    }
    const waiter: QueuedRequest<T> = { rank: isUrgent ? 0 : 1, cost: costBytes, request, start }
    budget.enqueue(waiter)
    budget.serve()
  }

  /** Completes a request, replacing its estimate `expectedBytes` with the actual `costBytes`. */
  finished(uid: string, expectedBytes: number, costBytes: number): void {
    this.#env.metrics.count('user_work_bytes_total', costBytes)
    const { tenantWork } = this.#env
    tenantWork?.charge(tenantWork.tenantOf(uid), costBytes)
    this.#limiter.of(uid).end(expectedBytes, costBytes)
  }

  hasWaiting(uid: string): boolean {
    return this.#limiter.of(uid).hasWaiters
  }

  /** Removes all waiting requests of a user. */
  withdraw(uid: string): T[] {
    const waiters = this.#limiter.of(uid).withdraw() as QueuedRequest<T>[]
    return waiters.map(({ request }) => request)
  }

  tick(): number {
    this.#limiter.tick()
    return 0
  }
}
