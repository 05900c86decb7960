import { Tally } from '#base/collections/tally.ts'
import { restMs, type Ticking } from '#base/collections/tick-list.ts'
import type { ErrorCode } from '#base/error-codes/error-codes.ts'
import { RingsetError } from '#base/errors.ts'
import { TimerWheel, type WheelEntry } from '#base/timer-wheel.ts'
import type { ClientLinks } from '#protocol/client-links.ts'
import { type EndpointId, isFrom } from '#protocol/endpoint.ts'
import { handlerLimits, isHandlerName, isHandlerReason } from '#protocol/handlers/handler-kinds.ts'
import type { PayloadOf } from '#protocol/packets/kinds.ts'
import { answer, errorPayload, type Packet, packet } from '#protocol/packets/packet.ts'
import type { RoleEnv } from '#protocol/role.ts'
import { tenantOf } from '#protocol/table/slot-of.ts'
import type { Connection } from '../connections/connection.ts'
import { WorkQueue } from '../requests/work-queue.ts'
import type { TransferOptions } from '../transfer-options.ts'
import { type HandlerInstance, Instances } from './instances.ts'

/** Limits of unanswered requests: of one user, at one instance, and of the whole gateway. */
const pendingMax = {
  ofUser: 32,
  ofInstance: 2_000,
  bytesOfInstance: 16 * 1024 * 1024,
  ofGateway: 50_000,
  bytesOfGateway: 128 * 1024 * 1024
} as const
/** A request waits this long for an instance, for example after the start of the gateway. */
const instanceWaitMs = 2_000
const busyRetryMs = 200

/** What the caller gets for the outcomes without a result. */
const errorsOfOutcomes = {
  failed: 'HANDLER_FAILED',
  stranger: 'HANDLER_FAILED',
  forgotten: 'HANDLER_LOST',
  reused: 'IDEMPOTENCY_KEY_REUSED',
  malformed: 'BAD_PACKET'
} as const satisfies Record<string, ErrorCode>

interface Asker {
  readonly uid: string
  readonly deviceId: string
  reply(sent: Packet): void
}

interface Pending extends WheelEntry {
  readonly asker: Asker
  readonly request: Packet<'REQUEST' | 'HANDLE'>
  readonly sequence: number
  readonly tenant: string
  readonly startedAtMs: number
  readonly deadlineAtMs: number
  /** The budget of the user has let it begin. */
  isCharged: boolean
  /** The instances that have declined it. */
  readonly strangers: HandlerInstance[]
  /** The instance that has it. */
  instance: HandlerInstance | undefined
  /** That instance only looks for an earlier attempt. */
  isLookUp: boolean
}

type HandlerPacket = Packet<'OFFER' | 'HANDLE' | 'HANDLE_OK'>

export const isForHandlers = (received: Packet): received is HandlerPacket =>
  received.kind === 'OFFER' || received.kind === 'HANDLE' || received.kind === 'HANDLE_OK'

type Result = PayloadOf<'REQUEST_OK'> | RingsetError

/**
 * Passes the requests of clients to the instances that run the operator's handlers (ADR 288). It
 * shares no queue and no counter with messages. It never repeats a request that an instance may
 * have begun: only the client knows whether that is allowed.
 */
export class HandlerRequests implements Ticking {
  readonly instances: Instances
  readonly #env: RoleEnv
  readonly #links: ClientLinks
  readonly #options: TransferOptions
  readonly #budgets: WorkQueue<Pending>
  readonly #pending = new Map<number, Pending>()
  /** Those for which there is no instance yet. */
  readonly #unplaced = new Set<Pending>()
  readonly #ofUsers = new Tally()
  readonly #wheel: TimerWheel<Pending>
  #pendingBytes = 0
  #sequence = 0
  #sweepAtMs = 0

  constructor(env: RoleEnv, links: ClientLinks, options: TransferOptions) {
    this.#env = env
    this.#links = links
    this.#options = options
    this.#wheel = new TimerWheel(env.nowMs())
    this.instances = new Instances(env, options.hashApiKey, instance => this.#lost(instance))
    this.#budgets = new WorkQueue('handlerWork', env, options, pendingMax.ofUser, pending =>
      this.#begin(pending)
    )
  }

  get pending(): number {
    return this.#pending.size
  }

  /** A request of an open connection. */
  serve(connection: Connection, request: Packet<'REQUEST'>): void {
    const { uid, connId } = connection
    const reply = (sent: Packet): void => {
      if (connection.phase === 'open') this.#links.send(connId, sent)
    }
    this.#accept({ uid, deviceId: connection.route!.deviceId, reply }, request)
  }

  /** @param isStopping a server of the API must then choose another gateway. */
  onPacket(from: EndpointId, received: HandlerPacket, isStopping: boolean): void {
    const reply = (sent: Packet): void => void this.#env.send(from, sent)
    if (received.kind === 'HANDLE_OK') this.#answered(from, received)
    else if (received.kind === 'OFFER') reply(this.#offered(from, received))
    else if (!isFrom(from, 'control')) reply(refusalOf(received, new RingsetError('FORBIDDEN')))
    else if (isStopping) reply(refusalOf(received, new RingsetError('UNREACHABLE')))
    else {
      const { uid, deviceId } = received.payload
      this.#accept({ uid, deviceId, reply }, received)
    }
  }

  tick(nowMs: number): number {
    this.#budgets.tick()
    this.#wheel.advance(nowMs, this.#expire)
    if (nowMs >= this.#sweepAtMs) {
      this.#sweepAtMs = nowMs + 1_000
      this.instances.sweep(nowMs)
    }
    return this.#pending.size > 0 ? 0 : restMs
  }

  #offered(from: EndpointId, offer: Packet<'OFFER'>): Packet {
    const refusal = this.instances.offer(from, offer.payload)
    if (refusal !== undefined) return refusalOf(offer, refusal)
    for (const pending of this.#unplaced) {
      if (offer.payload.names.includes(pending.request.payload.name)) this.#place(pending)
    }
    return answer(offer, 'OFFER_OK', {})
  }

  #accept(asker: Asker, request: Pending['request']): void {
    const { uid } = asker
    const { data, timeoutMs } = request.payload
    const nowMs = this.#env.nowMs()
    const pending: Pending = {
      asker,
      request,
      sequence: ++this.#sequence,
      tenant: tenantOf(uid, this.#env.table().table?.tenants ?? [])?.id ?? '',
      startedAtMs: nowMs,
      deadlineAtMs: nowMs + Math.min(timeoutMs, handlerLimits.timeoutMs),
      isCharged: false,
      strangers: [],
      instance: undefined,
      isLookUp: false,
      wakeAtMs: 0,
      wakeTick: -1
    }
    this.#env.metrics.count('handler_requests_total')
    const refusal = this.#refusalOf(pending)
    if (refusal !== undefined) {
      this.#reply(pending, refusal)
      return
    }
    this.#pending.set(pending.sequence, pending)
    this.#ofUsers.add(uid, 1)
    this.#pendingBytes += data.length
    this.#wheel.schedule(pending, pending.deadlineAtMs)
    this.#budgets.run(uid, pending, priceOf(pending))
  }

  #refusalOf(pending: Pending): RingsetError | undefined {
    const { uid } = pending.asker
    const { name, id, timeoutMs } = pending.request.payload
    if (!isHandlerName(name) || id === '' || timeoutMs === 0) return new RingsetError('BAD_PACKET')
    const isFull =
      this.#pending.size >= pendingMax.ofGateway || this.#pendingBytes >= pendingMax.bytesOfGateway
    if (isFull || this.#ofUsers.get(uid) >= pendingMax.ofUser) return busy()
    const retryAfterMs = this.#budgets.admit(uid, priceOf(pending))
    return retryAfterMs > 0 ? new RingsetError('RATE_LIMITED', '', { retryAfterMs }) : undefined
  }

  #begin(pending: Pending): boolean {
    if (!this.#pending.has(pending.sequence)) return false
    pending.isCharged = true
    this.#place(pending)
    return true
  }

  /**
   * Sends the request to the first instance that has not declined it. If it can be a repetition,
   * the former instances of the user precede the candidates.
   */
  #place(pending: Pending): void {
    const { asker, tenant, deadlineAtMs, strangers } = pending
    const { name, mode } = pending.request.payload
    for (const former of mode === 'once' ? [] : this.instances.former(name, tenant, asker.uid)) {
      if (!strangers.includes(former) && this.#send(pending, former, 'knownRequest')) return
    }
    const candidates = this.instances.candidates(name, tenant, asker.uid)
    const last = candidates.at(-1)
    if (last === undefined) {
      if (this.#unplaced.has(pending)) return
      this.#unplaced.add(pending)
      const nowMs = this.#env.nowMs()
      // The caller must learn before its deadline that the request had no effect.
      this.#wheel.schedule(pending, nowMs + Math.min(instanceWaitMs, (deadlineAtMs - nowMs) / 2))
      return
    }
    const instance = candidates.find(one => !strangers.includes(one)) ?? last
    if (!this.#send(pending, instance, instance === last ? 'any' : 'knownUser')) {
      this.#end(pending, busy())
    }
  }

  /** False if the instance has no room, or the deadline has passed. */
  #send(
    pending: Pending,
    instance: HandlerInstance,
    accepts: PayloadOf<'HANDLE'>['accepts']
  ): boolean {
    const { asker, tenant, sequence, deadlineAtMs } = pending
    const { uid, deviceId } = asker
    const { name, id, mode, data } = pending.request.payload
    const timeoutMs = Math.floor(deadlineAtMs - this.#env.nowMs())
    const handle = { uid, deviceId, tenant, accepts, name, id, mode, timeoutMs, data }
    const isTaken =
      timeoutMs > 0 &&
      instance.pending < pendingMax.ofInstance &&
      instance.pendingBytes < pendingMax.bytesOfInstance &&
      this.#env.send(
        instance.endpoint,
        packet('HANDLE', handle, { bootId: this.#env.bootId, sequence })
      )
    if (!isTaken) return false
    if (this.#unplaced.delete(pending)) this.#wheel.schedule(pending, deadlineAtMs)
    pending.instance = instance
    pending.isLookUp = accepts === 'knownRequest'
    this.#count(pending, 1)
    return true
  }

  #count({ instance, request }: Pending, sign: 1 | -1): void {
    if (instance === undefined) return
    instance.pending += sign
    instance.pendingBytes += sign * request.payload.data.length
  }

  /** Only the instance that has a request can answer it. */
  #answered(from: EndpointId, { bootId, sequence, payload }: Packet<'HANDLE_OK'>): void {
    const pending = bootId === this.#env.bootId ? this.#pending.get(sequence) : undefined
    const instance = pending?.instance
    if (pending === undefined || instance?.endpoint !== from) return
    const { strangers, isLookUp, asker } = pending
    const { name } = pending.request.payload
    const isStranger = payload.outcome === 'stranger'
    if (isLookUp && isStranger) this.instances.notFound(name, asker.uid, instance)
    const isDeclined = isStranger || (isLookUp && payload.outcome === 'forgotten')
    if (isDeclined && !strangers.includes(instance)) {
      this.#passOn(pending, instance)
      return
    }
    if (!isLookUp && strangers.length > 0) this.instances.found(name, asker.uid, instance)
    this.#end(pending, resultOf(payload))
  }

  #passOn(pending: Pending, instance: HandlerInstance): void {
    this.#count(pending, -1)
    pending.instance = undefined
    pending.strangers.push(instance)
    this.#place(pending)
  }

  #lost(instance: HandlerInstance): void {
    if (instance.pending === 0) return
    for (const pending of this.#pending.values()) {
      if (pending.instance !== instance) continue
      if (pending.isLookUp) this.#passOn(pending, instance)
      else this.#end(pending, new RingsetError('HANDLER_LOST'))
    }
  }

  readonly #expire = (pending: Pending): void => {
    const unsent = this.#unplaced.has(pending) ? 'NO_HANDLER' : 'RATE_LIMITED'
    this.#end(pending, new RingsetError(pending.instance === undefined ? unsent : 'TIMEOUT'))
  }

  #end(pending: Pending, result: Result): void {
    const { uid } = pending.asker
    this.#pending.delete(pending.sequence)
    this.#unplaced.delete(pending)
    this.#wheel.cancel(pending)
    this.#ofUsers.add(uid, -1)
    this.#pendingBytes -= pending.request.payload.data.length
    this.#count(pending, -1)
    this.#reply(pending, result)
    if (!pending.isCharged) return
    const priceBytes = priceOf(pending)
    const resultBytes = result instanceof RingsetError ? 0 : result.data.length
    this.#budgets.finished(uid, priceBytes, priceBytes + resultBytes)
  }

  #reply({ asker, request, tenant, instance, startedAtMs }: Pending, result: Result): void {
    const { metrics } = this.#env
    const { name } = request.payload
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
}

const priceOf = ({ request }: Pending): number =>
  handlerLimits.priceBytes + request.payload.data.length

const busy = (): RingsetError => new RingsetError('OVERLOADED', '', { retryAfterMs: busyRetryMs })

function resultOf({ outcome, reason, data }: PayloadOf<'HANDLE_OK'>): Result {
  if (outcome === 'done') return { reason: '', data }
  if (outcome === 'busy') return busy()
  if (outcome !== 'refused') return new RingsetError(errorsOfOutcomes[outcome])
  const isValid = isHandlerReason(reason) && data.length <= handlerLimits.textBytes
  return isValid ? { reason, data } : new RingsetError('HANDLER_FAILED')
}

function refusalOf(request: Packet, { code, message, facts }: RingsetError): Packet {
  return answer(request, 'ERROR', errorPayload(code, message, Number(facts.retryAfterMs ?? 0)))
}
