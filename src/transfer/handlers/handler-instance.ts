import { backoffMs } from '@ringset/base'
import { Tally } from '@ringset/base/collections'
import { type EndpointId, isHttpEndpoint } from '@ringset/protocol'
import type { PayloadOf } from '@ringset/protocol/packets'
import type { InstanceReport } from '@ringset/protocol/server'
import type { ApiKey } from '@ringset/routing-table/access'

/** New requests are routed away from an instance that has sent no packet for this long. */
const quietMs = 2_000
/**
 * An instance is ejected after this many failures in a row, if they come from this many users. Each
 * further ejection without a success in between lasts twice as long (Envoy's outlier detection).
 */
const ejection = { failures: 5, users: 3, firstMs: 10_000, longestMs: 80_000 } as const
/**
 * For this long after an ejection, or until its first success, a single failure ejects an instance
 * again. This is the half-open state of a circuit breaker.
 */
const probationMs = 60_000
/** Maximum overdue requests tracked per instance. */
const overdueMax = 64
/**
 * Limits on tracking answered requests. A handler can still crash its instance shortly after
 * responding, for example through a forgotten `await`.
 */
export const lateCrash = { withinMs: 250, requestsMax: 32 } as const

/**
 * Instance states, from best to worst. An instance gets a request only if no instance in a better
 * state has capacity, and never while it is `down`.
 */
export const instanceStates = ['up', 'full', 'ejected', 'silent', 'down'] as const

/** A request that was sent to an instance. */
export interface SentRequest {
  readonly uid: string
  readonly name: string
  /** The idempotency key; undefined for a request without one. */
  readonly key: string | undefined
  readonly sentAtMs: number
}

interface OverdueRequest extends SentRequest {
  readonly sequence: number
}

interface Admission {
  readonly endpoint: EndpointId
  /**
   * The instance's API key. Undefined if it authenticated with an operator's certificate, or is an
   * HTTP endpoint.
   */
  readonly key: ApiKey | undefined
  readonly tenant: string
  readonly nowMs: number
}

/** A process or an HTTP endpoint that runs handlers, as one gateway knows it. */
export class HandlerInstance {
  readonly endpoint: EndpointId
  readonly key: ApiKey | undefined
  /** The tenant that the instance serves; empty if it serves all users. */
  readonly tenant: string
  readonly instance: string
  readonly instanceId: number
  readonly startedAtMs: number
  readonly version: string
  readonly names: readonly string[]
  readonly admittedAtMs: number
  /** The service's instance count, as known to this instance when it connected to this gateway. */
  readonly peers: number
  isStopping: boolean
  /**
   * Why the health check of an HTTP endpoint fails. Empty if it passes, and for other instances.
   */
  problem = ''
  /** Whether an HTTP endpoint is down because it does not respond. */
  isBlocked = false
  /** The `instanceId` of the first start, which identifies an instance across its restarts. */
  firstId: number
  /** The times of the instance's recent restarts. `Roster` maintains this field and `firstId`. */
  restartsAtMs: readonly number[] = []
  /** The report from the instance's last offer, if any. */
  report: InstanceReport | undefined
  /** Incremented when the instance may have stored a result for a user it did not know before. */
  guestEpoch = 0
  heardAtMs: number
  /** The count and total data size of this gateway's pending requests. */
  pending = 0
  pendingBytes = 0
  readonly pendingOfUsers = new Tally()
  /**
   * The requests that have timed out since the instance's last packet. Any of them may be blocking
   * the instance. For an HTTP endpoint, each request stays here until it finishes, because the
   * endpoint's offers come from the gateway's own node.
   */
  overdue: OverdueRequest[] = []
  /**
   * The number of requests from this gateway since the instance was admitted. `failures` counts
   * those with an unknown outcome.
   */
  requests = 0
  failures = 0
  /** The number of offers to wait for, since the next offer may predate a guest request. */
  #offersUntilGuest = 0
  readonly #answered: { readonly request: SentRequest; readonly atMs: number }[] = []
  #failuresInRow = 0
  readonly #failedUsers = new Set<string>()
  #ejectedUntilMs = 0
  #ejections = 0

  constructor(offer: PayloadOf<'OFFER'>, { endpoint, key, tenant, nowMs }: Admission) {
    this.endpoint = endpoint
    this.key = key
    this.tenant = tenant
    this.instance = offer.instance
    this.instanceId = offer.instanceId
    this.firstId = offer.instanceId
    this.startedAtMs = offer.startedAtMs
    this.version = offer.version
    this.names = [...new Set(offer.names)]
    this.isStopping = offer.isStopping
    this.report = offer.report
    this.peers = offer.report?.peers ?? 0
    this.admittedAtMs = nowMs
    this.heardAtMs = nowMs
  }

  /** The last known number of handlers that the instance is running, across all gateways. */
  get running(): number {
    return this.report?.running ?? this.pending
  }

  /** Whether the instance may get new requests. */
  get isServing(): boolean {
    return !this.isStopping && this.problem === ''
  }

  /**
   * Whether the instance is considered healthy. A full instance is healthy; an ejected instance
   * must first succeed again.
   */
  isHealthyAt(nowMs: number): boolean {
    return ['up', 'full'].includes(this.stateAt(nowMs)) && !this.#isOnProbation(nowMs)
  }

  /** The state shown to operators. A `recovering` instance gets requests as if it were `up`. */
  shownStateAt(nowMs: number): (typeof instanceStates)[number] | 'recovering' {
    const state = this.stateAt(nowMs)
    return state === 'up' && this.#isOnProbation(nowMs) ? 'recovering' : state
  }

  stateAt(nowMs: number): (typeof instanceStates)[number] {
    if (this.problem !== '') return 'down'
    if (nowMs - this.heardAtMs > quietMs) return 'silent'
    if (nowMs < this.#ejectedUntilMs) return 'ejected'
    return this.report !== undefined && this.running >= this.report.concurrency ? 'full' : 'up'
  }

  /** Updates the fields that a renewed offer can change. */
  renew({ isStopping, report }: PayloadOf<'OFFER'>, nowMs: number): void {
    if (report?.guests !== this.report?.guests) this.guestEpoch++
    if (this.#offersUntilGuest > 0) this.#offersUntilGuest--
    this.isStopping ||= isStopping
    this.report = report
    this.heard(nowMs)
  }

  /** Records a guest request, whose home is another instance. The next offer will reflect it. */
  tookGuest(): void {
    this.guestEpoch++
    this.#offersUntilGuest = 2
  }

  /** Whether the instance may have the results of requests whose home is another instance. */
  get hasGuests(): boolean {
    return this.#offersUntilGuest > 0 || (this.report?.guests ?? 0) > 0
  }

  heard(nowMs: number): void {
    this.heardAtMs = nowMs
    if (this.overdue.length === 0) return
    if (!isHttpEndpoint(this.endpoint) || this.running === 0) this.overdue = []
  }

  /** Removes and returns the overdue request whose response has just arrived. */
  takeOverdue(sequence: number): SentRequest | undefined {
    const index = this.overdue.findIndex(request => request.sequence === sequence)
    return index < 0 ? undefined : this.overdue.splice(index, 1)[0]
  }

  /**
   * The requests that may have blocked an endpoint: those sent before its last response, and the
   * first request after it. Later requests have probably only queued behind them.
   */
  blockers(open: readonly SentRequest[]): SentRequest[] {
    const all = [...this.overdue, ...open].sort((a, b) => a.sentAtMs - b.sentAtMs)
    const answeredAtMs = this.#answered.at(-1)?.atMs ?? 0
    return all.slice(0, all.findLastIndex(({ sentAtMs }) => sentAtMs < answeredAtMs) + 2)
  }

  answered({ uid, name, sentAtMs }: SentRequest, atMs: number): void {
    // The request has completed, so its key is not a suspect.
    const request = { uid, name, key: undefined, sentAtMs }
    if (this.#answered.push({ request, atMs }) > lateCrash.requestsMax) this.#answered.shift()
  }

  /** The requests that the instance has answered just before this time. */
  answeredBefore(nowMs: number): SentRequest[] {
    return this.#answered.flatMap(one => (nowMs - one.atMs < lateCrash.withinMs ? one.request : []))
  }

  missedDeadline(request: OverdueRequest): void {
    if (this.overdue.length < overdueMax) this.overdue.push(request)
  }

  /** Whether the instance has an unanswered request from this user. */
  owes(uid: string): boolean {
    return this.pendingOfUsers.get(uid) > 0 || this.overdue.some(request => request.uid === uid)
  }

  succeeded(): void {
    this.#ejections = 0
    this.#endRow()
  }

  /** Returns true if this failure ejects the instance. */
  failed(uid: string, nowMs: number): boolean {
    if (nowMs < this.#ejectedUntilMs) return false
    if (this.#failedUsers.size < ejection.users) this.#failedUsers.add(uid)
    this.#failuresInRow++
    const isOutlier =
      this.#failuresInRow >= ejection.failures && this.#failedUsers.size >= ejection.users
    if (!isOutlier && !this.#isOnProbation(nowMs)) return false
    const forMs = backoffMs(this.#ejections++, ejection.firstMs, ejection.longestMs)
    this.#ejectedUntilMs = nowMs + forMs
    this.#endRow()
    return true
  }

  #isOnProbation(nowMs: number): boolean {
    return this.#ejections > 0 && nowMs < this.#ejectedUntilMs + probationMs
  }

  #endRow(): void {
    if (this.#failuresInRow > 0) this.#failedUsers.clear()
    this.#failuresInRow = 0
  }
}
