import type { DescMethod } from '@bufbuild/protobuf'
import { MethodOptions_IdempotencyLevel } from '@bufbuild/protobuf/wkt'
import { faultOf, type Log, type Metrics, RingsetError, reasonOf } from '@ringset/base'
import { FailureLog } from '@ringset/net'
import { type Problem, ServerApi } from '@ringset/net/proto/api'
import {
  type ApiCalls,
  type ApiOperator,
  apiCalls,
  decodePlain,
  type EncodedCall,
  encodePlain,
  idempotencyHeader,
  type MethodName,
  type Plain,
  suspensionPlan
} from '@ringset/net/rpc'
import type { RecordRequest } from '@ringset/protocol/features'
import { afterEffect, prices } from '@ringset/protocol/packets'
import { probePrefix } from '@ringset/protocol/records'
import { isDrained, tenantOf } from '@ringset/routing-table'
import { LRUCache } from 'lru-cache'
import type { AuditLog } from '../foundation/audit/audit-log.ts'
import type { InputMeter } from '../foundation/budgets/budgets.ts'
import type { CallWork } from '../foundation/budgets/call-work.ts'
import { consoleIsOff } from '../foundation/callers/callers.ts'
import { idempotencyOf, keyInHeader, needsReceipt } from '../foundation/routes/idempotency.ts'
import type { EntryCall } from '../foundation/routes/service.ts'
import { type AnswerFormat, encodeAnswer } from './answers/answer-pieces.ts'
import {
  BotCallers,
  type CallClass,
  type Caller,
  CallLimits,
  isToken,
  type KeyCaller,
  KeyCallers,
  operatorCaller,
  secretOf,
  UserCallers
} from './callers.ts'
import type { AnyMethod, ApiPorts, Call, Origin } from './method.ts'
import type { MethodTable } from './methods/methods.ts'
import { namesOf, targetsOf } from './names.ts'
import { defaultsOf, type Invocation, Pipeline, requireCaller } from './pipeline.ts'
import { problemOf } from './problem.ts'
import { type Answered, withReceipt } from './receipts.ts'
import { binaryOf, jsonOf, type RequestFormat, requestOfBinary, requestOfJson } from './wire.ts'

/** The methods whose duration is the latency of a message. */
const sendingMethods = ['SendMessage', 'SendMessages']

/** A call, as a transport has received it. */
export interface Incoming {
  readonly method: DescMethod
  header(name: string): string | undefined
  readonly requests: RequestFormat
  readonly answers: AnswerFormat
  /** Receives the request. It is called only for a caller who may use the method. */
  receive(work: CallWork, meter: InputMeter | undefined, caller: KeyCaller): Promise<Buffer>
  readonly connection: Origin['connection']
}

export interface PlannedCall {
  readonly title: string
  readonly effects: readonly string[]
  /** Resolves with a summary of the result. The caller writes the audit log entry. */
  run(): Promise<string>
}

export type Outcome =
  | { readonly pieces: readonly Buffer[]; readonly isReplayed: boolean }
  | { readonly problem: Plain<Problem> }

const callerLeft = new RingsetError('BAD_REQUEST', 'the connection was closed')

export const hasEffects = ({ idempotency }: DescMethod): boolean =>
  idempotency === MethodOptions_IdempotencyLevel.IDEMPOTENCY_UNKNOWN

function classOf(method: DescMethod): CallClass {
  if (method === ServerApi.method.sync) return 'sync'
  return method === ServerApi.method.request ? 'handler' : 'plain'
}

/** `SendMessage` has the path `/v1/send-message`. */
export const pathOf = ({ localName }: DescMethod): string =>
  `/v1/${localName.replaceAll(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)}`

export interface DispatcherOptions {
  readonly nodeId: string
  readonly methods: MethodTable
  readonly audit: AuditLog
  /** Resolves once the table reflects all key revocations made before this process started. */
  confirmKeys(): Promise<void>
  /** Throws while this node cannot reach the rest of the cluster. */
  refuseIfIsolated?(): void
  /** Called with each finished call. */
  readonly recordRequest?: RecordRequest
}

/**
 * Authenticates, executes and records calls from keys, tokens, the CLI and the console. Every
 * method call goes through this class, which applies the steps of pipeline.ts.
 */
export class Dispatcher {
  readonly #ports: ApiPorts
  readonly #log: Log
  readonly #metrics: Metrics
  readonly #keyCallers: KeyCallers
  readonly #botCallers: BotCallers
  readonly #userCallers: UserCallers
  readonly #pipeline: Pipeline
  readonly #options: DispatcherOptions
  /** The actors and titles of recent audit log entries about test users. */
  readonly #probeEntries = new LRUCache<string, true>({ max: 100, ttl: 600_000 })
  readonly #failures: FailureLog
  readonly #bugs: FailureLog

  constructor(ports: ApiPorts, options: DispatcherOptions) {
    const { log, metrics } = ports
    this.#options = options
    this.#ports = ports
    this.#log = log
    this.#metrics = metrics
    const limits = new CallLimits(ports)
    this.#keyCallers = new KeyCallers(limits)
    this.#botCallers = new BotCallers(limits)
    this.#userCallers = new UserCallers(ports, limits)
    this.#pipeline = new Pipeline(ports, this.#userCallers)
    this.#failures = new FailureLog(log, 'api_failed')
    this.#bugs = new FailureLog(log, 'api_failed', 'error')
  }

  /** The methods, for an operator in this process. They reject with the same errors as `serve`. */
  callsOf(operator: ApiOperator): ApiCalls {
    return apiCalls(async (method, given) => {
      const request = encodePlain(method.input, given)
      return decodePlain(method.output, await this.serve(operator, { method, request }))
    })
  }

  /**
   * Checks and describes a console call without executing it. Rejects with BAD_REQUEST.
   * @param json the request, in the same JSON form as in the HTTP API.
   */
  async plan(operator: ApiOperator, name: string, json: object): Promise<PlannedCall> {
    const described = ServerApi.methods.find(({ localName }) => localName === name)
    const method = described && this.#options.methods.get(described)
    if (!described || !method?.confirmation) throw new RingsetError('BAD_REQUEST', 'no such action')
    const { audit, confirmation } = method
    const given = requestOfJson(described.input, JSON.stringify(json))
    const invocation = { caller: operatorCaller(operator), described, method }
    const request = await this.#pipeline.admit(invocation, given)
    const api = this.callsOf({ ...operator, hasAuditEntry: true })
    const [uid] = targetsOf(method.names, request)
    const found = uid === undefined ? undefined : await api.checkUser({ uid }).catch(() => {})
    const advice = found?.similarUid ? ` Did you mean ${found.similarUid}?` : ''
    const warnings = found?.unknown ? [`The user ${uid} was never seen.${advice}`] : []
    // Set `exact`, because the operator confirms the plan after seeing its warning.
    const suspension = await suspensionPlan(api, confirmation.suspends?.(request), request)
    const confirmed = { ...request, ...(found && { exact: true }), ...suspension.fields }
    return {
      title: audit!.title(request)!,
      effects: [...warnings, ...confirmation.effects(request), ...suspension.effects],
      run: async () => {
        const response = await api[name as MethodName](confirmed as never)
        return [...warnings, confirmation.result(response, request)].join(' ')
      }
    }
  }

  /** Serves a call from an authenticated operator. Cluster errors are passed through unchanged. */
  async serve(
    operator: ApiOperator,
    { method, request, idempotencyKey }: EncodedCall
  ): Promise<Buffer> {
    const read = () => requestOfBinary(method.input, request)
    const { answer } = await this.#answer(
      this.#invocation(operatorCaller(operator), method),
      read,
      idempotencyKey
    )
    return binaryOf(method.output, answer)
  }

  /**
   * Serves a call that an entry point has admitted: see `serveMethods`. Rejects with the same
   * errors as `serve`.
   */
  async serveEntry(call: EntryCall, name: MethodName, json: object): Promise<Answered> {
    const { uid, asAdministrator, idempotencyKey, asSent } = call
    const method = ServerApi.method[name]
    if (asAdministrator && !this.#ports.config.console.enabled) throw consoleIsOff()
    // A chat page sign-in lasts for weeks, so it has fewer permissions than the console.
    const caller = asAdministrator
      ? operatorCaller({ name: uid, uid, isPerson: true, isOnChatPage: true, via: 'console' })
      : this.#userCallers.of(call)
    const invocation = { ...this.#invocation(caller, method), isAtEntry: true, asSent }
    const read = () =>
      requestOfJson(method.input, JSON.stringify({ ...json, ...defaultsOf(invocation) }))
    return await this.#answer(invocation, read, idempotencyKey)
  }

  /** Throws UNSUPPORTED. */
  #invocation(caller: Caller, described: DescMethod): Invocation {
    return { caller, described, method: this.#options.methods.get(described) }
  }

  async #answer(invocation: Invocation, read: () => object, idempotencyKey?: string) {
    const { caller, described } = invocation
    const startMs = this.#ports.clock.nowMs()
    try {
      requireCaller(invocation)
      const request = await this.#pipeline.admit(invocation, read())
      const { answer, ...rest } = await this.#execute(invocation, request, idempotencyKey)
      this.#record(described.name, caller, startMs)
      return { ...rest, answer: jsonOf(described.output, answer) }
    } catch (error) {
      this.#record(described.name, caller, startMs, problemOf(error))
      throw error
    }
  }

  /** @param caller the caller, or undefined if the call was not authenticated. */
  #record(name: string, caller: Caller | undefined, startMs: number, problem?: Plain<Problem>) {
    const durationMs = this.#ports.clock.nowMs() - startMs
    if (problem === undefined && sendingMethods.includes(name))
      this.#metrics.observe('api_send_ms', durationMs)
    const uid = caller?.actsAs
    const tenants = this.#ports.table().table
    this.#options.recordRequest?.({
      type: 'request.api',
      name,
      outcome: problem?.code ?? 'ok',
      durationMs,
      uid,
      caller: uid === undefined ? caller?.name : undefined,
      tenant: (uid === undefined ? caller?.tenant : tenantOf(uid, tenants))?.id,
      reason: problem?.reason
    })
  }

  /** Whether a load balancer should send calls to this server. */
  isServing(): boolean {
    const { table } = this.#ports.table()
    try {
      this.#options.refuseIfIsolated?.()
    } catch {
      return false
    }
    return table !== undefined && !isDrained(table, this.#options.nodeId)
  }

  /** Ends pending long polls and stops the features' background work. */
  close(): void {
    this.#ports.devices.close()
    this.#options.methods.close()
  }

  /** Rejects with API_KEY_INVALID, API_KEY_EXPIRED, NO_TABLE, and the errors of `UserCallers`. */
  async authenticate(authorization: string | undefined, method?: DescMethod): Promise<KeyCaller> {
    this.#options.refuseIfIsolated?.()
    const secret = secretOf(authorization)
    if (secret && isToken(secret)) {
      const isConnected =
        method === ServerApi.method.sync && this.#ports.devices.isConnectedWith(secret)
      return await this.#userCallers.authenticate(secret, isConnected)
    }
    const keys = await this.#ports.userKeys()
    if (keys && secret?.startsWith(keys.prefix))
      return await this.#botCallers.authenticate(keys, secret)
    await this.#options.confirmKeys()
    return this.#keyCallers.authenticate(authorization)
  }

  /** Serves a call made with a key or a token. Never rejects. */
  async dispatch(incoming: Incoming): Promise<Outcome> {
    const startMs = this.#ports.clock.nowMs()
    const method = incoming.method.name
    let caller: KeyCaller | undefined
    this.#metrics.count('api_calls_total')
    try {
      caller = await this.authenticate(incoming.header('authorization'), incoming.method)
      const outcome = await this.#charged(incoming, caller)
      this.#record(method, caller, startMs)
      this.#metrics.finished?.(method, undefined)
      // Skip `Sync` and `Request`, whose durations mostly measure the wait for an event or a
      // handler.
      if (method !== 'Sync' && method !== 'Request')
        this.#metrics.observe('api_call_ms', this.#ports.clock.nowMs() - startMs)
      this.#log.debug('api_call', { method, key: caller.name })
      return outcome
    } catch (error) {
      const problem = problemOf(error)
      const { code, status } = problem
      const key = caller?.name
      this.#record(method, caller, startMs, problem)
      // A closed cluster has its own finding, which must end as soon as the cluster opens.
      if (!this.#ports.table().table?.closure) this.#metrics.finished?.(method, faultOf(error), key)
      this.#metrics.count(status < 500 ? 'api_refused_total' : 'api_failed_total')
      if (status < 500) this.#log.debug('api_refused', { method, key, code })
      else if (code === 'INTERNAL') this.#bugs.warn(method, { method, key, error })
      else this.#failures.warn(code, { method, key, code, reason: reasonOf(error) })
      if (code === 'RATE_LIMITED') await caller?.delayRefusal()
      if (caller) await this.#ports.budgets.chargeRefusal(caller.name, caller.payingTenant)
      return { problem }
    }
  }

  /**
   * Everything that the call does, up to the encoding of its response, is charged to the caller.
   */
  async #charged(incoming: Incoming, caller: KeyCaller): Promise<Outcome> {
    const { method, connection } = incoming
    const work = caller.begin(classOf(method))
    const leave = caller.enter(classOf(method))
    work.hasFewCallsLeft = () => caller.isCrowded(classOf(method))
    // The response stays in memory until the client has read it.
    const closed = new Promise<void>(connection.onClose)
    if (!hasEffects(method) && method !== ServerApi.method.sync) {
      void closed.then(() => work.cancel(callerLeft))
    }
    try {
      return await work.run(async () => {
        const { answer, isReplayed = false } = await this.#authorize(incoming, caller, work)
        const pieces = await encodeAnswer(incoming.answers, method.output, answer, work)
        return { pieces, isReplayed }
      })
    } catch (error) {
      // Do not report side effects for `Sync`, which stores only its own position.
      throw method === ServerApi.method.sync ? error : afterEffect(error, work.effect)
    } finally {
      leave()
      caller.end(work)
      void closed.then(() => work.release())
    }
  }

  async #authorize(incoming: Incoming, caller: KeyCaller, work: CallWork): Promise<Answered> {
    const { method: described } = incoming
    const invocation = this.#invocation(caller, described)
    requireCaller(invocation)
    const body = await caller.receive(classOf(described), meter =>
      incoming.receive(work, meter, caller)
    )
    work.debit(body.length)
    await work.pace()
    const admitted = await incoming.requests(described.input, body, caller.shape)
    work.debit(prices.requestValue * admitted.values)
    const given = admitted.convert(defaultsOf(invocation))
    const authorization = incoming.header('authorization')
    const verify = async () =>
      requireCaller({ ...invocation, caller: await this.authenticate(authorization, described) })
    // Verify the key again, because it may have been revoked or lost a scope while a slow request
    // was arriving.
    await verify()
    const request = await this.#pipeline.admit(invocation, given)
    const origin = { secret: secretOf(authorization)!, connection: incoming.connection, verify }
    await work.pace()
    if (described.idempotency !== MethodOptions_IdempotencyLevel.NO_SIDE_EFFECTS) work.accept()
    return await this.#execute(invocation, request, incoming.header(idempotencyHeader), origin)
  }

  /** @param request a request that the pipeline has admitted. */
  async #execute(
    invocation: Invocation,
    request: object,
    idempotencyKey: string | undefined,
    origin?: Origin
  ): Promise<Answered> {
    const { methods } = this.#options
    const { caller, described, method } = invocation
    const { actsAs } = caller
    const key = hasEffects(described) ? keyInHeader(idempotencyKey) : undefined
    const content = () => ({ ...jsonOf(described.input, request), ...invocation.asSent })
    const idempotency = key === undefined ? key : idempotencyOf(described.name, content(), key)
    const { asUser, asBackend } = this.#ports
    const actor = actsAs === undefined ? asBackend() : asUser(actsAs)
    const call: Call = {
      ...this.#ports,
      caller,
      actor,
      keyStamp: caller.keyStamp?.(),
      idempotency,
      origin,
      textSender: phone => methods.textSender(phone, call, this.#ports)
    }
    const run = async (): Promise<object> => {
      await this.#pipeline.checkUsers(invocation, request, call)
      return (await method.run(request, call, methods.stateFor(described, this.#ports))) ?? {}
    }
    const title = this.#auditTitle(method, request, caller)
    const { audit, nodeId: node } = this.#options
    const audited = async (): Promise<object> => {
      const entry = title !== undefined && { actor: caller.name, via: caller.via, node, title }
      await this.#pipeline.requireUsers(invocation, request, call).catch(async error => {
        // An unknown name may be the address of an erased person, which must not be stored again.
        const masked = entry && { ...entry, title: entry.title.replace(/\S+@\S+/g, 'an address') }
        const refuse = () => Promise.reject(new RingsetError(error.code ?? 'INTERNAL'))
        if (masked) await audit.record(masked, refuse).catch(() => {})
        throw error
      })
      return await (entry ? audit.record(entry, run) : run())
    }
    const { retry, sharesKeys } = method
    if (idempotency === undefined || !needsReceipt(retry, idempotency)) {
      const answer = await audited()
      return { answer, isReplayed: 'duplicate' in answer && answer.duplicate === true }
    }
    const keyed = { caller, retry, sharesKeys, idempotency, names: namesOf(method.names, request) }
    return await withReceipt(this.#ports, keyed, async () =>
      jsonOf(described.output, await audited())
    )
  }

  /** Test users from drills and `roll` share one audit entry, so that they do not flood the log. */
  #auditTitle(method: AnyMethod, request: object, caller: Caller): string | undefined {
    const { audit } = method
    if (audit === undefined || caller.hasAuditEntry || caller.actsAs) return undefined
    const isOfAll = typeof audit.of === 'function' ? audit.of(request) : audit.of === 'all'
    if (!caller.isPerson) return isOfAll ? audit.title(request) : undefined
    const names = namesOf(method.names, request)
    const isProbe = names.length > 0 && names.every(name => name?.startsWith(probePrefix))
    if (!isProbe || 'role' in request) return audit.title(request)
    const title = audit
      .title(request)
      ?.replace(new RegExp(`${probePrefix}\\S*`, 'g'), `${probePrefix}…`)
    const key = `${caller.name}\n${title}`
    if (this.#probeEntries.has(key)) return undefined
    this.#probeEntries.set(key, true)
    return title
  }
}
