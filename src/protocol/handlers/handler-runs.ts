import { Tally } from '@ringset/base/collections'
import { withSortedKeys } from '@ringset/base/input'
import type { PayloadOf } from '../packets/kinds.ts'
import { handlerLimits } from './handler-kinds.ts'
import { dataShape, exactValue } from './handler-values.ts'
import { ServedUsers } from './served-users.ts'

export type Handle = PayloadOf<'HANDLE'>
export type RunResult = PayloadOf<'HANDLE_OK'>
export type InstanceReport = NonNullable<PayloadOf<'OFFER'>['report']>
type Reply = (result: RunResult) => void

/** What a gateway knows about an HTTP endpoint besides its offer. */
export interface EndpointFacts {
  readonly tenant: string
  /** Why the endpoint's health check is failing, or empty if it passes. */
  readonly problem: string
  /** Whether the check fails because the endpoint does not respond. */
  readonly isBlocked: boolean
}

/** An instance resends its offer at this interval. */
export const offerMs = 500

/** Maximum attempts waiting on one handler run. The oldest have usually been abandoned. */
const repliesMax = 32
/**
 * Limits one user's concurrent handler runs, including overdue ones. The share is a fraction of the
 * free capacity, so that a few users cannot exhaust it (dynamic thresholds; Choudhury and Hahne,
 * 1998).
 */
const userRunsMax = {
  /**
   * @limit Handlers: concurrent handler calls per user on an instance, up to a quarter of its free
   * capacity → `OVERLOADED`
   */
  count: 32,
  shareOfFree: 1 / 4
} as const
/** From this utilization on, a request that the instance rejects may go to another instance. */
const fullShare = 3 / 4
/** A handler is considered hung if it has not returned this long after its deadline. */
const hangMs = 10_000

export interface RunPorts {
  /** The maximum number of concurrent handler runs. */
  readonly concurrency: number
  nowMs(): number
  /** Hashes the request content to a short string. */
  digestOf(content: string | Buffer): string
  /** Runs the handler. It must call `finish` exactly once, and never synchronously. */
  run(request: Handle, data: unknown, finish: Reply): void
}

interface Running {
  readonly uid: string
  readonly digest: string
  readonly replies: Reply[]
  readonly deadlineAtMs: number
  hasFailed: boolean
}

/** A result without data. */
export function plainResult(
  outcome: RunResult['outcome'],
  cause?: NonNullable<RunResult['detail']>['cause'],
  retryAfterMs = 0
): RunResult {
  return { outcome, reason: '', data: Buffer.alloc(0), detail: cause && { cause, retryAfterMs } }
}

/**
 * Decides which requests an instance runs: each one at most once while its result is kept
 * (ADR 288). It does no I/O, so the SDK, HTTP endpoints and the simulation share it.
 */
export class HandlerRuns {
  readonly #ports: RunPorts
  readonly #users = new ServedUsers()
  readonly #running = new Map<string, Running>()
  readonly #runningOfUsers = new Tally()
  /** The users who had a hung handler at the last `report`. */
  readonly #usersOfHung = new Set<string>()
  #requests = 0
  #failures = 0
  #guests = 0
  #guestAtMs = 0

  constructor(ports: RunPorts) {
    this.#ports = ports
  }

  /** The number of handlers that have not returned, including those whose deadline has passed. */
  get running(): number {
    return this.#running.size
  }

  /**
   * The number of recent runs with `isGuest`. When it increases, a new offer must be sent to the
   * gateways immediately.
   */
  get guests(): number {
    return this.#guests
  }

  /** Evicts old results, and returns the statistics for an offer. */
  report(): Omit<InstanceReport, 'hasAffinity' | 'peers'> {
    const { concurrency } = this.#ports
    const nowMs = this.#ports.nowMs()
    this.#users.sweep(nowMs)
    if (nowMs - this.#guestAtMs > handlerLimits.keepMs + handlerLimits.timeoutMs) this.#guests = 0
    this.#usersOfHung.clear()
    for (const run of this.#running.values()) {
      if (nowMs >= run.deadlineAtMs) this.#failed(run)
      if (nowMs >= run.deadlineAtMs + hangMs) this.#usersOfHung.add(run.uid)
    }
    const counts = { requests: this.#requests, failures: this.#failures, guests: this.#guests }
    return { concurrency, running: this.running, ...counts }
  }

  /** Handles a request from a gateway. Calls `reply` at most once. */
  take(request: Handle, reply: Reply): void {
    const result = this.#take(request, reply)
    if (result !== undefined) reply(result)
  }

  /** Returns the result if it is known without running a handler. Parsing is left until last. */
  #take(request: Handle, reply: Reply): RunResult | undefined {
    const { uid, name, mode, accepts } = request
    const isKnown = this.#runningOfUsers.get(uid) > 0 || this.#users.has(uid)
    if (accepts !== 'any' && !isKnown) return plainResult('stranger')
    const isKeyed = mode === 'keyed'
    const id = `${name} ${request.id}`
    const runId = JSON.stringify([uid, isKeyed, id])
    const earlier = this.#running.get(runId) ?? this.#users.find(uid, isKeyed, id)
    const refusal = earlier === undefined ? this.#refusalOf(request) : undefined
    if (refusal !== undefined) return refusal
    const data = parsed(request.data)
    if (data === undefined) return plainResult('malformed')
    const nowMs = this.#ports.nowMs()
    this.#users.touch(uid, nowMs)
    // Normalize keyed requests before hashing, because a retry may encode the same value
    // differently.
    const content = isKeyed ? JSON.stringify(withSortedKeys(data)) : request.data
    const digest = this.#ports.digestOf(content)
    if (earlier !== undefined) {
      if (earlier.digest !== digest) return plainResult('reused')
      if ('result' in earlier) return earlier.result
      if (earlier.replies.push(reply) > repliesMax) earlier.replies.shift()
      return undefined
    }
    const deadlineAtMs = nowMs + request.timeoutMs
    const run = { uid, digest, replies: [reply], deadlineAtMs, hasFailed: false }
    this.#running.set(runId, run)
    this.#runningOfUsers.add(uid, 1)
    this.#requests++
    if (request.isGuest) {
      this.#guests++
      this.#guestAtMs = nowMs
    }
    this.#ports.run(request, data, result => {
      this.#running.delete(runId)
      this.#runningOfUsers.add(uid, -1)
      const endMs = this.#ports.nowMs()
      const isAnswer = result.outcome === 'done' || result.outcome === 'refused'
      if (!isAnswer || endMs >= deadlineAtMs) this.#failed(run)
      // Do not cache a result that has a cause, because such a request may run again.
      if (result.detail === undefined) this.#users.keep(uid, isKeyed, id, { digest, result }, endMs)
      for (const waiting of run.replies) waiting(result)
    })
    return undefined
  }

  /** Returns the reason why a new request cannot start, if any. */
  #refusalOf({ uid, mode, accepts }: Handle): RunResult | undefined {
    if (accepts === 'knownRequest' || mode === 'recover') return plainResult('forgotten')
    const { concurrency } = this.#ports
    const share = (concurrency - this.running) * userRunsMax.shareOfFree
    if (this.#runningOfUsers.get(uid) < Math.min(share, userRunsMax.count)) return undefined
    if (this.running >= concurrency * fullShare) return plainResult('busy', 'full')
    // Hung handlers are the instance's fault, so they must count towards ejection and alerts.
    return plainResult('busy', this.#usersOfHung.has(uid) ? 'later' : 'user')
  }

  #failed(run: Running): void {
    if (!run.hasFailed) this.#failures++
    run.hasFailed = true
  }
}

/** Parses a request's data. Returns undefined if parsing would lose data or exceed a limit. */
function parsed(data: Buffer): unknown {
  try {
    return exactValue(data, dataShape)
  } catch {
    return undefined
  }
}
