import { setTimeout as pause } from 'node:timers/promises'
import { type Clock, type Metrics, noMetrics } from '@ringset/base'
import {
  type Budget,
  Limiter,
  type LimiterEnv,
  limiterEnv,
  noTenant,
  SentBytes,
  TenantReads,
  type TenantWork,
  waitMaxMs
} from '@ringset/limits'
import { CallWork } from './call-work.ts'

/** The fixed cost of receiving, authenticating and answering a call. */
const callBytes = 8 * 1024
/** The additional cost of creating and reporting an error. */
const refusalBytes = 8 * 1024
/** The number of request bytes included in the fixed cost. */
const freeInputBytes = 1024
/** A body is queued only if the budget covers it and the user's earlier bodies within this time. */
export const inputWaitMaxMs = 16_000
/**
 * Refusals beyond this rate are delayed, so that a client which ignores them causes little work.
 */
const refusalsPerSecond = 20
const refusalPauseMaxMs = 5_000

/**
 * The pacing of a user's calls. `seats` is the number of calls waiting for reads at once, because
 * the size of a response is known only when it arrives. One call resumes per event loop turn,
 * because the work of a step is known only afterwards.
 */
export const userPacing = {
  /**
   * Work for a user in one turn of the event loop. At the limit: the call continues in the next
   * turn.
   */
  turnCost: 32 * 1024,
  /**
   * Concurrent calls per user that are waiting for reads. At the limit: the remaining calls wait.
   */
  seats: 4,
  /**
   * Total size of a user's responses in progress. At the limit: only the largest call continues,
   * after the client has read the earlier responses.
   */
  heldBytes: 4 * 1024 * 1024,
  burstPauseMs: 5,
  startsPerTurn: 1
} as const

/**
 * One key may use this share of its tenant's rate. The rest remains for the tenant's users.
 * @limit Server API: share of its tenant's rate that one key can use → the key's calls wait, or
 * fail with `RATE_LIMITED` if that would take over 2 s
 */
const keyShare = 0.75
/**
 * The pacing of a key that has the process to itself. Otherwise its tenant gets shorter time
 * slices.
 */
const keyPacing = {
  turnCost: 1024 * 1024,
  seats: 256,
  /**
   * Total size of a key's responses in progress on one node. At the limit: only the largest call
   * continues; a call that cannot begin gets `RATE_LIMITED`.
   */
  heldBytes: 64 * 1024 * 1024,
  startsPerTurn: 1
} as const

/** The fields of `limits` in the configuration. They are updated in place. */
export interface BudgetRates {
  readonly readBytesPerSecondPerUser: number
  readonly sendBytesPerSecondPerUser: number
}

/**
 * Called with the request size so far, before the request is parsed. Throws to refuse the request.
 */
export type InputMeter = (totalBytes: number) => void

function schedule(run: () => void, afterMs: number): void {
  if (afterMs === 0) setImmediate(run)
  else setTimeout(run, afterMs).unref()
}

/** The limiters that the server API, the entry points and MQTT of one node share (ADR 310). */
export class Budgets {
  /** The environment for the node's other limiters. */
  readonly env: LimiterEnv
  /** The limiter for work done on behalf of users. */
  readonly work: Limiter
  /**
   * The limiter for what others send to a user. It is separate, so that other users cannot use up
   * `work` (ADR 310).
   */
  readonly delivery: Limiter
  readonly keyWork: Limiter
  readonly tenantWork: TenantWork | undefined
  readonly #tenantReads: TenantReads
  readonly #sent: SentBytes
  readonly #refusals: Limiter

  constructor(
    rates: BudgetRates,
    clock: Clock,
    metrics: Metrics = noMetrics,
    tenantWork?: TenantWork
  ) {
    const env = limiterEnv({ clock, metrics })
    this.env = env
    this.tenantWork = tenantWork
    this.#tenantReads = new TenantReads(env, tenantWork)
    const workBytes = (): number => rates.readBytesPerSecondPerUser
    const ofUsers = (metric: string) => ({ ...userPacing, schedule, metric })
    this.work = new Limiter('work', env, workBytes, ofUsers('user_work_bytes_total'))
    this.delivery = new Limiter('delivery', env, workBytes, ofUsers('user_delivery_bytes_total'))
    const keyBytes = (): number => keyShare * (tenantWork?.rate ?? 0)
    const ofKeys = { ...keyPacing, schedule, metric: 'key_work_bytes_total' }
    this.keyWork = new Limiter('keyWork', env, keyBytes, ofKeys)
    this.#refusals = new Limiter('refusals', env, refusalsPerSecond)
    const sentRates = {
      get userBytesPerSecond() {
        return rates.sendBytesPerSecondPerUser
      },
      get userRequestBytesPerSecond() {
        return workBytes()
      }
    }
    this.#sent = new SentBytes(env, sentRates, { schedule, metric: 'user_sent_bytes_total' })
  }

  /**
   * Admits a call from a user or key. Throws RATE_LIMITED.
   * @param tenant the tenant to charge. Defaults to the tenant of the user `caller`.
   */
  admit(caller: string, limiter = this.work, tenant = this.#tenantOf(caller)): CallWork {
    const budget = limiter.of(caller)
    if (budget.debtMs > waitMaxMs) throw budget.refuse(budget.debtMs)
    const work = this.#begin(limiter, caller, tenant)
    // A user's call rate bounds the cost of HTTP itself, but a tenant has any number of users.
    if (limiter === this.keyWork) work.debit(callBytes)
    else this.tenantWork?.charge(tenant, callBytes)
    return work
  }

  #begin(limiter: Limiter, caller: string, tenant: string): CallWork {
    const { tenantWork } = this
    return new CallWork({ limiter, caller, tenant, tenantWork, tenantReads: this.#tenantReads })
  }

  /**
   * Charges a refused call to its tenant, and resolves when the refusal may be sent. Such a call
   * may never have been throttled, so its caller could otherwise repeat it at any rate.
   */
  chargeRefusal(caller: string, tenant = this.#tenantOf(caller)): Promise<void> {
    return new Promise(resolve => {
      const start = (): void => {
        this.tenantWork?.charge(tenant, refusalBytes)
        resolve()
      }
      const queue = this.tenantWork?.queueOf(tenant)
      if (queue === undefined) start()
      else queue.enqueue({ rank: 0, cost: 0, start })
    })
  }

  #tenantOf(uid: string): string {
    return this.tenantWork?.tenantOf(uid) ?? noTenant
  }

  /** Runs work for a connected user. It waits for the limit, and is never refused. */
  run<T>(uid: string, task: (work: CallWork) => Promise<T>, limiter = this.work): Promise<T> {
    const work = this.#begin(limiter, uid, this.#tenantOf(uid))
    work.accept()
    return work.run(() => task(work)).finally(() => work.release())
  }

  /**
   * Receives the body of a request, and resolves when the user's earlier bodies are paid for, like
   * a gateway that delays reading from a connection. A small body never waits. The meter throws
   * RATE_LIMITED if the wait would exceed `inputWaitMaxMs`.
   */
  async receive<T>(
    uid: string,
    isForHandler: boolean,
    read: (meter: InputMeter) => Promise<T>
  ): Promise<T> {
    const body = { countedBytes: freeInputBytes, dueBytes: 0 }
    const meter: InputMeter = totalBytes => {
      const newBytes = totalBytes - body.countedBytes
      if (newBytes <= 0) return
      body.countedBytes = totalBytes
      if (isForHandler && this.#sent.takeAllowance(uid, newBytes)) return
      const budget = this.#sent.of(uid)
      // A body at the head of the queue is always accepted, regardless of size.
      const isNext = budget.waitMsAfter(budget.heldBytes - body.dueBytes) === 0
      const paidAfterMs = budget.waitMsAfter(budget.heldBytes + newBytes)
      const excessMs = isNext ? 0 : paidAfterMs - inputWaitMaxMs
      body.dueBytes = excessMs > 0 ? 0 : body.dueBytes + newBytes
      budget.hold(body, body.dueBytes)
      if (excessMs > 0) throw budget.refuse(Math.max(Math.ceil(excessMs), 1_000))
    }
    try {
      return await read(meter)
    } finally {
      // An aborted body is still charged, but a rejected body is not.
      if (body.dueBytes > 0) await pay(this.#sent.of(uid), body)
    }
  }

  /** Delays a caller who is rejected frequently. Call it before sending a rate limit error. */
  async delayRefusal(uid: string): Promise<void> {
    const budget = this.#refusals.of(uid)
    const { debtMs } = budget
    if (debtMs < refusalPauseMaxMs) budget.charge(1)
    if (debtMs === 0) return
    budget.report('delayed')
    await pause(Math.min(debtMs, refusalPauseMaxMs), undefined, { ref: false })
  }

  /** Runs a limit check and delays any rejection. */
  async limited<T>(uid: string, check: () => T): Promise<T> {
    try {
      return check()
    } catch (error) {
      await this.delayRefusal(uid)
      throw error
    }
  }
}

function pay(budget: Budget, body: { readonly dueBytes: number }): Promise<void> {
  return new Promise(resolve => {
    const start = (): void => {
      budget.hold(body, 0)
      budget.charge(body.dueBytes)
      resolve()
    }
    budget.enqueue({ rank: 0, cost: body.dueBytes, start })
    budget.serve()
  })
}
