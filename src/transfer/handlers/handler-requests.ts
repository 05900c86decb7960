import { type ErrorCode, RingsetError } from '@ringset/base'
import {
  restMs,
  Tally,
  type Ticking,
  TimerWheel,
  unscheduled,
  type WheelEntry
} from '@ringset/base/collections'
import {
  type ClientLinks,
  type EndpointId,
  isFrom,
  isHttpEndpoint,
  type RoleEnv
} from '@ringset/protocol'
import {
  dataShape,
  type HandlerOutcome,
  handlerLimits,
  isHandlerName,
  isHandlerReason
} from '@ringset/protocol/features'
import {
  admitJson,
  answer,
  errorPayload,
  type Packet,
  type PayloadOf,
  packet,
  prices
} from '@ringset/protocol/packets'
import type { EndpointFacts } from '@ringset/protocol/server'
import { poolIdOf, tenantOf } from '@ringset/routing-table'
import type { Connection } from '../connections/connection.ts'
import { WorkQueue } from '../requests/work-queue.ts'
import { defaultHandlerSettings, type TransferOptions } from '../transfer-options.ts'
import { CrashGuard } from './crash-guard.ts'
import type { HandlerInstance, SentRequest } from './handler-instance.ts'
import { HandlerStats } from './handler-stats.ts'
import { Instances } from './instances.ts'
import type { Pool } from './pool.ts'

/** Maximum pending requests per user, per instance and per gateway. */
const pendingMax = {
  /** @limit Handlers: unanswered requests per user, at each gateway → `OVERLOADED` */
  ofUser: 32,
  /** Unanswered requests per instance. At the limit: `OVERLOADED`. */
  ofInstance: 2_000,
  /** Total size of an instance's unanswered requests. At the limit: `OVERLOADED`. */
  bytesOfInstance: 16 * 1024 * 1024,
  /** Unanswered requests per gateway. At the limit: `OVERLOADED`. */
  ofGateway: 50_000,
  /** Total size of a gateway's unanswered requests. At the limit: `OVERLOADED`. */
  bytesOfGateway: 128 * 1024 * 1024
} as const
/** A request waits this long for an instance, for example after the start of the gateway. */
const instanceWaitMs = 2_000
const busyRetryMs = 200
/** A request is refused once this many instances have declined it for lack of capacity. */
const overflowsMax = 3
/** The shortest deadline whose expiry counts against an instance, since users choose deadlines. */
const fairDeadlineMs = 1_000
/** Requests sent this long after a stopped instance's last packet count as never started. */
const unreadAfterMs = 1_100
/** A longer gap between two ticks means that this process stalled. */
const stallMs = 1_000

/** The error returned to the caller for each outcome that has no result. */
const errorsOfOutcomes = {
  failed: 'HANDLER_FAILED',
  stranger: 'HANDLER_FAILED',
  forgotten: 'HANDLER_LOST',
  reused: 'IDEMPOTENCY_KEY_REUSED',
  malformed: 'BAD_PACKET'
} as const satisfies Record<string, ErrorCode>

const outcomesOfErrors: Partial<Record<ErrorCode, HandlerOutcome>> = {
  RATE_LIMITED: 'limited',
  HANDLER_FAILED: 'failed',
  TIMEOUT: 'timeout',
  HANDLER_LOST: 'lost',
  HANDLER_CRASHED: 'lost',
  OVERLOADED: 'overloaded',
  NO_HANDLER: 'unavailable'
}

interface Asker {
  readonly uid: string
  readonly deviceId: string
  /** The client's connection; undefined for a request from an API server. */
  readonly connection?: Connection
  reply(sent: Packet): void
}

interface Pending extends WheelEntry, SentRequest {
  readonly asker: Asker
  readonly request: Packet<'REQUEST' | 'HANDLE'>
  readonly sequence: number
  readonly tenant: string
  readonly startedAtMs: number
  readonly deadlineAtMs: number
  /** The cost of the request, excluding its result. */
  priceBytes: number
  /** Whether the request has been admitted by the user's budget. */
  isCharged: boolean
  /** The instances that had no record of the request, and the subset that had no capacity. */
  readonly asked: HandlerInstance[]
  readonly full: HandlerInstance[]
  /** The instance that has the request, and the time at which the request was sent to it. */
  instance: HandlerInstance | undefined
  sentAtMs: number
  /** Whether the request was sent only to look up the result of an earlier attempt. */
  isLookUp: boolean
}

type HandlerPacket = Packet<'OFFER' | 'HANDLE' | 'HANDLE_OK' | 'STABLE_CHECK'>

export const isForHandlers = (received: Packet): received is HandlerPacket =>
  received.kind === 'OFFER' ||
  received.kind === 'HANDLE' ||
  received.kind === 'HANDLE_OK' ||
  received.kind === 'STABLE_CHECK'

type Result = PayloadOf<'REQUEST_OK'> | RingsetError

/**
 * Forwards client requests to the instances that run the operator's handlers (ADR 288). It shares
 * no queue and no counter with messages. It never retries a request that an instance may have
 * begun: only the client knows whether that is allowed.
 */
export class HandlerRequests implements Ticking {
  readonly instances: Instances
  readonly figures = new HandlerStats()
  readonly #env: RoleEnv
  readonly #links: ClientLinks
  readonly #options: TransferOptions
  readonly #guard: CrashGuard
  readonly #budgets: WorkQueue<Pending>
  readonly #pending = new Map<number, Pending>()
  /** The requests for which there is no instance yet. */
  readonly #unplaced = new Set<Pending>()
  readonly #ofUsers = new Tally()
  /**
   * The number of open requests at HTTP endpoints, by connection. Only this gateway gets their
   * results, so their clients must not move to another gateway yet.
   */
  readonly atEndpoints = new Map<Connection | undefined, number>()
  readonly #isLeaving: (connection: Connection) => boolean
  readonly #wheel: TimerWheel<Pending>
  #pendingBytes = 0
  #sequence = 0
  #tickAtMs: number

  /** @param isLeaving whether a drain is moving this client to another gateway. */
  constructor(
    env: RoleEnv,
    links: ClientLinks,
    options: TransferOptions,
    isLeaving: (connection: Connection) => boolean
  ) {
    const { handlers: settings = defaultHandlerSettings } = options
    this.#env = env
    this.#links = links
    this.#isLeaving = isLeaving
    this.#options = options
    this.#tickAtMs = env.nowMs()
    this.#wheel = new TimerWheel(env.nowMs())
    this.#guard = new CrashGuard(env, settings, (name, release) =>
      this.instances.isRetired(name, release)
    )
    this.instances = new Instances(env, {
      settings,
      hashKey: options.hashApiKey,
      onAdmitted: instance => this.#admitted(instance),
      onBlocked: instance => this.#blocked(instance),
      onRemoved: instance => this.#lost(instance)
    })
    this.#budgets = new WorkQueue('handlerWork', env, options, pendingMax.ofUser, pending =>
      this.#begin(pending)
    )
  }

  get pending(): number {
    return this.#pending.size
  }

  /** The users who are blocked from a handler because instances crashed running their requests. */
  get pauses(): ReturnType<CrashGuard['pauses']> {
    return this.#guard.pauses()
  }

  /** Handles a request from an open connection. */
  serve(connection: Connection, request: Packet<'REQUEST'>): void {
    const { uid, connId } = connection
    const reply = (sent: Packet): void => {
      if (connection.phase === 'open') this.#links.send(connId, sent)
    }
    this.#accept({ uid, deviceId: connection.route!.deviceId, connection, reply }, request)
  }

  /**
   * Handles a packet from an instance or an API server.
   * @param isStopping whether this gateway is stopping, so that API servers must use another.
   */
  onPacket(from: EndpointId, received: HandlerPacket, isStopping: boolean): void {
    const reply = (sent: Packet): void => void this.#env.send(from, sent)
    if (received.kind === 'HANDLE_OK') this.#answered(from, received)
    else if (received.kind === 'OFFER') {
      const peers = this.offer(from, received.payload)
      if (peers instanceof RingsetError) reply(refusalOf(received, peers))
      else reply(answer(received, 'OFFER_OK', { peers }))
    } else if (received.kind === 'STABLE_CHECK') {
      const { stable, pools } = this.instances
      const hasEnded = received.payload.changes.map(change => stable.hasEnded(change, pools))
      reply(answer(received, 'STABLE_CHECK_OK', { hasEnded }))
    } else if (!isFrom(from, 'control')) reply(refusalOf(received, new RingsetError('FORBIDDEN')))
    else if (isStopping) reply(refusalOf(received, new RingsetError('UNREACHABLE')))
    else {
      const { uid, deviceId } = received.payload
      this.#accept({ uid, deviceId, reply }, received)
    }
  }

  /**
   * Adds or renews an instance. Returns `peers` of OFFER_OK, or the reason for rejecting it.
   * @param facts the state of an HTTP endpoint. Other instances get their tenant from their key.
   */
  offer(from: EndpointId, offer: PayloadOf<'OFFER'>, facts?: EndpointFacts): number | RingsetError {
    const instance = this.instances.offer(from, offer, facts)
    if (instance instanceof RingsetError) return instance
    if (instance.problem === '') this.#guard.returned(instance.instanceId)
    for (const pending of [...this.#unplaced]) {
      if (instance.names.includes(pending.name)) this.#place(pending)
    }
    const id = poolIdOf({ tenant: instance.tenant, name: instance.names[0] ?? '' })
    return this.instances.pools.get(id)?.members.serving.length ?? 0
  }

  tick(nowMs: number): number {
    const passedMs = nowMs - this.#tickAtMs
    this.#tickAtMs = nowMs
    this.instances.tick(nowMs, passedMs > stallMs ? passedMs : 0)
    this.#budgets.tick()
    this.#wheel.advance(nowMs, this.#expire)
    return this.#pending.size > 0 ? 0 : restMs
  }

  /**
   * Creates the instance's series, since Prometheus rates need a sample before the first request.
   */
  #admitted({ tenant, names, version }: HandlerInstance): void {
    for (const name of names) {
      for (const one of [version, ''])
        this.figures.prepare({ tenant, name, version: one }, this.#env.nowMs())
    }
  }

  #accept(asker: Asker, request: Pending['request']): void {
    const { uid } = asker
    const { name, id, mode, data, timeoutMs } = request.payload
    const nowMs = this.#env.nowMs()
    const pending: Pending = {
      asker,
      request,
      uid,
      name,
      key: mode === 'keyed' ? id : undefined,
      sequence: ++this.#sequence,
      tenant: tenantOf(uid, this.#env.table().table)?.id ?? '',
      startedAtMs: nowMs,
      deadlineAtMs: nowMs + Math.min(timeoutMs, handlerLimits.timeoutMs),
      priceBytes: handlerLimits.priceBytes + data.length,
      isCharged: false,
      asked: [],
      full: [],
      instance: undefined,
      sentAtMs: 0,
      isLookUp: false,
      wakeAtMs: 0,
      wakeTick: unscheduled
    }
    this.#env.metrics.count('handler_requests_total')
    const refusal = this.#refusalOf(pending) ?? this.#admit(pending)
    if (refusal !== undefined) {
      this.#reply(pending, refusal)
      return
    }
    this.#pending.set(pending.sequence, pending)
    this.#ofUsers.add(uid, 1)
    this.#pendingBytes += data.length
    this.#wheel.schedule(pending, pending.deadlineAtMs)
    this.#budgets.run(uid, pending, pending.priceBytes)
  }

  #refusalOf(pending: Pending): RingsetError | undefined {
    const { name, id, mode, timeoutMs } = pending.request.payload
    if (!isHandlerName(name) || id === '' || timeoutMs === 0) return new RingsetError('BAD_PACKET')
    if (this.#ofUsers.get(pending.uid) >= pendingMax.ofUser) return busy({ isOfUser: true })
    const isFull =
      this.#pending.size >= pendingMax.ofGateway || this.#pendingBytes >= pendingMax.bytesOfGateway
    if (isFull) return busy()
    if (mode === 'recover') return undefined
    return this.#guard.stopOf(pending) ?? this.#guard.pauseOf(pending)
  }

  /**
   * Checks whether a request may be admitted. The user is charged for each value in its data,
   * because the instance must parse it.
   */
  #admit(pending: Pending): RingsetError | undefined {
    try {
      const values = admitJson(pending.request.payload.data.toString('latin1'), dataShape)
      pending.priceBytes += values * prices.requestValue
    } catch (error) {
      return error as RingsetError
    }
    const retryAfterMs = this.#budgets.admit(pending.uid, pending.priceBytes)
    return retryAfterMs > 0 ? new RingsetError('RATE_LIMITED', '', { retryAfterMs }) : undefined
  }

  #begin(pending: Pending): boolean {
    if (!this.#pending.has(pending.sequence)) return false
    pending.isCharged = true
    this.#place(pending)
    return true
  }

  /**
   * Sends the request to the best instance that has room. If the request may be a retry, it is
   * first sent as a lookup to every other instance that may have its result.
   */
  #place(pending: Pending): void {
    const nowMs = this.#env.nowMs()
    const pools = this.instances.poolsOf(pending.name, pending.tenant)
    const pool = pools.find(({ isServing }) => isServing)
    if (pool?.isLearning(nowMs)) {
      this.#wait(pending)
      return
    }
    const isRecovery = pending.request.payload.mode === 'recover'
    const ranked = pool?.ranked(pending) ?? []
    const candidates = isRecovery ? [] : (pool?.candidates(pending, ranked, nowMs) ?? [])
    const target = candidates.find(one => !pending.full.includes(one) && hasRoom(one))
    const holder = this.#holdersOf(pending, pools, ranked).find(
      one => one !== target && !pending.asked.includes(one)
    )
    if (holder !== undefined) this.#send(pending, holder, 'knownRequest', false)
    else if (pool === undefined) this.#wait(pending)
    else if (isRecovery) this.#end(pending, new RingsetError('HANDLER_LOST'))
    else if (target === undefined || pending.full.length >= overflowsMax) this.#end(pending, busy())
    else if (this.#wouldLoseResult(pending, target)) this.#end(pending, busy({ isOfUser: true }))
    else this.#send(pending, target, 'any', pending.key !== undefined && target !== ranked[0])
  }

  /**
   * Whether the result would be lost because the client is about to leave. Such a client retries
   * the request at its next gateway instead.
   */
  #wouldLoseResult({ asker: { connection } }: Pending, { endpoint }: HandlerInstance): boolean {
    return connection !== undefined && isHttpEndpoint(endpoint) && this.#isLeaving(connection)
  }

  /**
   * Returns the instances that may have the result. For a request without a key, that is all of
   * them, because instances do not report such requests.
   */
  #holdersOf(pending: Pending, pools: Pool[], ranked: HandlerInstance[]): HandlerInstance[] {
    const { mode } = pending.request.payload
    if (mode === 'once') return []
    if (mode === 'keyed') return [...ranked.slice(0, 1), ...this.instances.holders(pools, pending)]
    return [
      ...ranked,
      ...pools.flatMap(({ members }) => [...members.withdrawn, ...members.serving])
    ]
  }

  #wait(pending: Pending): void {
    if (this.#unplaced.has(pending)) return
    this.#unplaced.add(pending)
    const nowMs = this.#env.nowMs()
    // Wait for at most half the remaining time, so that the caller learns before its deadline that
    // the request had no effect.
    const waitMs = Math.min(instanceWaitMs, (pending.deadlineAtMs - nowMs) / 2)
    this.#wheel.schedule(pending, nowMs + waitMs)
  }

  /**
   * Sends a request. If the link is full, tries elsewhere unless this instance may have seen it.
   */
  #send(
    pending: Pending,
    instance: HandlerInstance,
    accepts: PayloadOf<'HANDLE'>['accepts'],
    isGuest: boolean
  ): void {
    const { asker, tenant, sequence, deadlineAtMs } = pending
    const { uid, deviceId } = asker
    const { name, id, mode, data } = pending.request.payload
    const nowMs = this.#env.nowMs()
    const timeoutMs = Math.floor(deadlineAtMs - nowMs)
    const handle = { uid, deviceId, tenant, accepts, name, id, mode, timeoutMs, data, isGuest }
    const sent = packet('HANDLE', handle, { bootId: this.#env.bootId, sequence })
    if (timeoutMs <= 0 || !this.#env.send(instance.endpoint, sent)) {
      pending.full.push(instance)
      if (timeoutMs > 0 && accepts === 'any') this.#place(pending)
      else this.#end(pending, busy())
      return
    }
    if (this.#unplaced.delete(pending)) this.#wheel.schedule(pending, deadlineAtMs)
    if (isGuest) instance.tookGuest()
    pending.instance = instance
    pending.sentAtMs = nowMs
    pending.isLookUp = accepts === 'knownRequest'
    this.#count(pending, 1)
  }

  #count({ instance, uid, request, asker }: Pending, sign: 1 | -1): void {
    if (instance === undefined) return
    instance.pending += sign
    instance.pendingBytes += sign * request.payload.data.length
    instance.pendingOfUsers.add(uid, sign)
    if (!isHttpEndpoint(instance.endpoint)) return
    const open = (this.atEndpoints.get(asker.connection) ?? 0) + sign
    if (open > 0) this.atEndpoints.set(asker.connection, open)
    else this.atEndpoints.delete(asker.connection)
  }

  /** Handles a response, which must come from the instance that the request was sent to. */
  #answered(from: EndpointId, { bootId, sequence, payload }: Packet<'HANDLE_OK'>): void {
    const sender = this.instances.at(from)
    const overdue = bootId === this.#env.bootId ? sender?.takeOverdue(sequence) : undefined
    if (sender && overdue) this.#countLoss(sender, overdue, payload)
    sender?.heard(this.#env.nowMs())
    const pending = bootId === this.#env.bootId ? this.#pending.get(sequence) : undefined
    const instance = pending?.instance
    if (pending === undefined || instance?.endpoint !== from) return
    const { outcome, detail } = payload
    const { uid, name, tenant, isLookUp } = pending
    if (detail?.cause === 'lost') {
      this.#countLoss(instance, pending, payload)
      this.#judge(pending, false)
      if (outcome === 'failed') this.#end(pending, resultOf(payload))
      else this.#endLost(pending)
    } else if (isLookUp && (outcome === 'stranger' || outcome === 'forgotten')) {
      const pools = this.instances.poolsOf(name, tenant)
      if (outcome === 'stranger') this.instances.notFound(pools, uid, instance)
      this.#passOn(pending, instance)
    } else if (detail?.cause === 'full') {
      pending.full.push(instance)
      this.#passOn(pending, instance)
    } else {
      if (outcome === 'done' || outcome === 'refused') this.#judge(pending, true)
      else if (outcome === 'failed' || detail?.cause === 'later') this.#judge(pending, false)
      if (outcome !== 'busy' && !isLookUp) instance.answered(pending, this.#env.nowMs())
      this.#end(pending, resultOf(payload))
    }
  }

  /**
   * Updates the instance's health from a result. Look-ups are ignored, because they only return old
   * results.
   */
  #judge(pending: Pending, isSuccess: boolean): void {
    const { instance, uid, isLookUp } = pending
    if (instance === undefined || isLookUp) return
    if (isSuccess) {
      instance.succeeded()
      this.#guard.served(pending)
    } else if (instance.failed(uid, this.#env.nowMs())) {
      this.#env.log.warn('handler_instance_ejected', { instance: instance.instance })
    }
  }

  #passOn(pending: Pending, instance: HandlerInstance): void {
    this.#count(pending, -1)
    pending.instance = undefined
    pending.asked.push(instance)
    this.#place(pending)
  }

  /** Counts a response that reports a loss, unless a blocked endpoint already accounts for it. */
  #countLoss(
    instance: HandlerInstance,
    request: SentRequest,
    { outcome, detail }: PayloadOf<'HANDLE_OK'>
  ): void {
    if (detail?.cause !== 'lost' || instance.isBlocked) return
    this.#guard.lost(instance, [request], instance.pending, outcome === 'failed')
  }

  /** Counts a blocked endpoint as lost. Its requests stay pending, since it may still respond. */
  #blocked(instance: HandlerInstance): void {
    const open = this.#pendingAt(instance).filter(({ isLookUp }) => !isLookUp)
    this.#guard.lost(instance, instance.blockers(open), 0, true)
  }

  #pendingAt(instance: HandlerInstance): Pending[] {
    const all = instance.pending === 0 ? [] : [...this.#pending.values()]
    return all.filter(pending => pending.instance === instance)
  }

  #lost(instance: HandlerInstance): void {
    // Replacing an endpoint in the configuration also ends its outage.
    if (isHttpEndpoint(instance.endpoint)) this.#guard.returned(instance.instanceId)
    const own = this.#pendingAt(instance)
    const begun = [...instance.overdue, ...own.filter(({ isLookUp }) => !isLookUp)].filter(
      ({ sentAtMs }) => sentAtMs <= instance.heardAtMs + unreadAfterMs
    )
    // Do not suspect the last answered requests after a graceful shutdown, which always sends
    // responses just before the exit.
    const answered = instance.isStopping ? [] : instance.answeredBefore(this.#env.nowMs())
    this.#guard.lost(instance, [...begun, ...answered], instance.report?.running ?? 0)
    for (const pending of own) {
      if (pending.isLookUp) this.#passOn(pending, instance)
      else this.#endLost(pending)
    }
  }

  #endLost(pending: Pending): void {
    this.#end(pending, this.#guard.stopOf(pending) ?? new RingsetError('HANDLER_LOST'))
  }

  readonly #expire = (pending: Pending): void => {
    const { instance, uid, name, key, tenant, sentAtMs, deadlineAtMs, isLookUp } = pending
    if (instance !== undefined) {
      if (!isLookUp)
        instance.missedDeadline({ uid, name, key, sentAtMs, sequence: pending.sequence })
      if (deadlineAtMs - sentAtMs >= fairDeadlineMs) this.#judge(pending, false)
      this.#end(pending, new RingsetError('TIMEOUT'))
    } else if (!this.#unplaced.has(pending)) this.#end(pending, new RingsetError('RATE_LIMITED'))
    else {
      const isLearning = this.instances.poolsOf(name, tenant).some(({ isServing }) => isServing)
      this.#end(pending, isLearning ? busy() : new RingsetError('NO_HANDLER'))
    }
  }

  #end(pending: Pending, result: Result): void {
    const { uid, priceBytes } = pending
    this.#pending.delete(pending.sequence)
    this.#unplaced.delete(pending)
    this.#wheel.cancel(pending)
    this.#ofUsers.add(uid, -1)
    this.#pendingBytes -= pending.request.payload.data.length
    this.#count(pending, -1)
    this.#reply(pending, result)
    if (!pending.isCharged) return
    const resultBytes = result instanceof RingsetError ? 0 : result.data.length
    this.#budgets.finished(uid, priceBytes, priceBytes + resultBytes)
  }

  #reply(pending: Pending, result: Result): void {
    const { asker, request, name, tenant, instance, startedAtMs } = pending
    const { metrics } = this.#env
    const isError = result instanceof RingsetError
    const hasFailed = isError && result.outcome === 'unknown'
    const durationMs = this.#env.nowMs() - startedAtMs
    asker.reply(isError ? refusalOf(request, result) : answer(request, 'REQUEST_OK', result))
    if (isError) metrics.count(hasFailed ? 'handler_failed_total' : 'handler_refused_total')
    else metrics.observe('handler_request_ms', durationMs)
    if (instance !== undefined) {
      instance.requests++
      if (hasFailed) instance.failures++
    }
    const hasRun = instance !== undefined && (!isError || hasFailed)
    this.#addToStats(pending, outcomeOf(result), hasRun ? durationMs : undefined)
    const reason = isError ? undefined : result.reason || undefined
    this.#options.recordRequest?.({
      type: 'request.handler',
      name: isHandlerName(name) ? name : '',
      outcome: isError ? result.code : reason ? 'HANDLER_REFUSED' : 'ok',
      durationMs,
      uid: asker.uid,
      device: asker.deviceId,
      tenant: tenant || undefined,
      reason,
      instance: instance?.instance,
      version: instance?.version
    })
  }

  /**
   * Records a request in the statistics. Users can send any name, so all names that no instance has
   * offered share one series.
   */
  #addToStats(pending: Pending, outcome: HandlerOutcome, latencyMs: number | undefined): void {
    const { name } = pending
    const nowMs = this.#env.nowMs()
    const { stored } = this.instances.stable
    const instance = pending.instance ?? pending.full[0]
    const labels = instance
      ? { tenant: instance.tenant, name, version: instance.version }
      : [pending.tenant, '']
          .map(tenant => ({ tenant, name, version: '' }))
          .find(known => this.figures.has(known) || stored.has(poolIdOf(known)))
    const series = this.figures.of(labels ?? { tenant: '', name: '', version: '' }, nowMs)
    series.add(outcome, latencyMs, nowMs)
  }
}

const hasRoom = ({ pending, pendingBytes }: HandlerInstance): boolean =>
  pending < pendingMax.ofInstance && pendingBytes < pendingMax.bytesOfInstance

const busy = (facts: { isOfUser?: boolean; retryAfterMs?: number } = {}): RingsetError =>
  new RingsetError('OVERLOADED', '', { retryAfterMs: busyRetryMs, ...facts })

function outcomeOf(result: Result): HandlerOutcome {
  if (!(result instanceof RingsetError)) return result.reason === '' ? 'ok' : 'refused'
  return result.facts.isOfUser ? 'limited' : (outcomesOfErrors[result.code] ?? 'refused')
}

function resultOf({ outcome, reason, data, detail }: PayloadOf<'HANDLE_OK'>): Result {
  if (outcome === 'done') return { reason: '', data }
  if (outcome === 'busy') {
    const wantedMs = Math.min(detail?.retryAfterMs ?? 0, handlerLimits.timeoutMs)
    const retryAfterMs = Math.max(wantedMs, busyRetryMs)
    return busy({ isOfUser: detail?.cause === 'user', retryAfterMs })
  }
  if (outcome !== 'refused') return new RingsetError(errorsOfOutcomes[outcome])
  const isValid = isHandlerReason(reason) && data.length <= handlerLimits.textBytes
  return isValid ? { reason, data } : new RingsetError('HANDLER_FAILED')
}

function refusalOf(request: Packet, { code, message, facts }: RingsetError): Packet {
  return answer(request, 'ERROR', errorPayload(code, message, Number(facts.retryAfterMs ?? 0)))
}
