/*
 * The logic role: the stateless tier between the gateways, which hold the connections, and the
 * routers, which hold the data. It validates a request, runs the operator's hook, and sends the
 * request through `RouteClient` to the set that owns its slot. Operations that need several
 * requests, such as the first message of a conversation, are coordinated here (`CompoundRequest`).
 *
 * Invariants:
 * - Any logic of the set can handle any request or retry. Deduplication is left to the routers.
 * - A request gets a shorter deadline than the gateway's attempt, so that the gateway normally has
 *   a response before it tries another logic.
 */

import { type ErrorCode, RingsetError } from '@ringset/base'
import {
  Announcer,
  arbitersOf,
  type EndpointId,
  isFrom,
  isGroup,
  memberIndexOf,
  parseSession,
  type Role,
  type RoleEnv,
  routingKeyOf
} from '@ringset/protocol'
import { checkMessage } from '@ringset/protocol/content'
import {
  answer,
  errorPayload,
  hasRouting,
  type Packet,
  type PayloadOf,
  packet,
  type RequestRouted,
  type RequestWith,
  requestsWith,
  type WorkMeter
} from '@ringset/protocol/packets'
import { type Hook, revealsGroup } from '@ringset/protocol/server'
import type { RequestOptions } from '@ringset/route-client'
import {
  findReaders,
  forwardedRefusal,
  HistoryReads,
  outageError,
  postSignal,
  RouteClient
} from '@ringset/route-client'
import {
  beginConversation,
  CompoundRequest,
  changeGroup,
  changeSettings,
  leaveHiddenGroup
} from './compound-requests.ts'
import { HookedSends } from './hooked-sends.ts'
import { laterWorkOf } from './later-work.ts'
import type { LogicOptions } from './logic-options.ts'

/** Requests that gateways send. */
type ForwardedKind = RequestWith<'gateways'>
const forwarded = requestsWith('gateways')

/** Validates the requests of gateways, forwards them to routers, and relays the responses. */
export class Logic implements Role {
  readonly #env: RoleEnv
  readonly #options: LogicOptions
  readonly #route: RouteClient
  readonly #history: HistoryReads
  readonly #announcer: Announcer
  readonly #hooked: HookedSends | undefined
  /** The shutdown deadline. Undefined unless the logic is stopping. */
  #stopByMs: number | undefined

  constructor(env: RoleEnv, options: LogicOptions, hook?: Hook) {
    this.#env = env
    this.#options = options
    this.#route = new RouteClient(env, { maxPending: options.maxPending })
    this.#history = new HistoryReads(env, this.#route)
    this.#hooked = hook && new HookedSends(hook, options, () => env.nowMs())
    this.#announcer = new Announcer(
      env,
      () => arbitersOf(env.table(), options.arbiters),
      () => this.#announcement(),
      options.announceMs
    )
  }

  start(): void {}

  isDue(): boolean {
    return this.#route.pending > 0
  }

  tick(): void {
    this.#route.tick()
    this.#announcer.tick()
    this.#env.metrics.gauge('logic_route_pending', this.#route.pending)
  }

  onPacket(from: EndpointId, received: Packet): void {
    if (forwarded.has(received.kind)) this.#take(from, received as Packet<ForwardedKind>)
    else if (received.kind === 'SIGNAL') this.#signal(received)
    else if (!this.#announcer.onPacket(received) && !this.#route.onPacket(from, received)) {
      this.#env.metrics.count('logic_stray_packets_total')
    }
  }

  onPeer(peer: EndpointId, up: boolean): void {
    this.#route.onPeer(peer, up)
  }

  onTable(): void {
    this.#route.onTable()
  }

  flush(): void {}

  stopping(): boolean {
    const now = this.#env.nowMs()
    if (this.#stopByMs === undefined) {
      this.#stopByMs = now + this.#options.stopMs
      this.#announcer.announceNow()
    }
    const isIdle = this.#route.pending === this.#history.probes && this.#hooked?.isIdle !== false
    return isIdle || now >= this.#stopByMs
  }

  #signal({ payload }: Packet<'SIGNAL'>): void {
    const sent = postSignal(this.#env, this.#route, payload)
    this.#env.metrics.count(sent ? 'logic_signals_total' : 'logic_signals_dropped_total')
  }

  #take(from: EndpointId, request: Packet<ForwardedKind>): void {
    this.#env.metrics.count('logic_requests_total')
    if (this.#stopByMs !== undefined) {
      this.#refuse(from, request, 'UNREACHABLE')
      return
    }
    const view = this.#env.table()
    if (view.epoch === 0) {
      this.#refuse(from, request, 'NO_TABLE', 100)
      return
    }
    try {
      if (request.kind === 'HISTORY_READ') this.#readHistory(from, request)
      else if (request.kind === 'APPEND') this.#append(from, request)
      else if (request.kind === 'SEARCH_OPEN') this.#searchOpenGroups(from, request)
      else if (request.kind === 'READ_BY') this.#findReaders(from, request)
      else if (request.kind === 'GROUP_INFO' || request.kind === 'GROUP_MEMBERS') {
        this.#readGroup(from, request)
      } else if (hasRouting(request, 'memberOrVisitor')) {
        this.#readAsMemberOrVisitor(from, request)
      } else if (request.kind === 'SETTINGS') {
        changeSettings(this.#compound(this.#answering(from, request)), request.payload)
      } else if (request.kind === 'GROUP_CHANGE') {
        const compound = this.#compound<'GROUP_CHANGE'>(this.#answering(from, request))
        if (request.payload.change.action === 'leave' && this.#namesHiddenGroup(request))
          leaveHiddenGroup(compound, request.payload)
        else if (this.#hooked !== undefined) this.#hooked.changeGroup(compound, request.payload)
        else changeGroup(compound, request.payload)
      } else if (request.kind === 'ROOM_PUBLISH' && this.#hooked !== undefined) {
        this.#hooked.publish(this.#compound(this.#answering(from, request)), request.payload)
      } else {
        // Nothing else is validated here. In particular, a SYNC may have thousands of sessions, and
        // the router ignores cursors for the sessions of other users.
        if (request.kind === 'REGISTER') this.#checkOwnUser(request.payload.uid)
        const options = this.#answering<ForwardedKind>(from, request)
        this.#route.forward(request.kind, request.payload, options)
      }
    } catch (error) {
      if (!(error instanceof RingsetError) || error.code === 'INTERNAL') throw error
      this.#refuse(from, request, error.code)
    }
  }

  /** A gateway serves only its own set's users, so a mismatch means that our tables differ. */
  #checkOwnUser(uid: string): void {
    const view = this.#env.table()
    if (view.owner(view.slotOf(uid))?.setId !== this.#options.setId) throw new RingsetError('MOVED')
  }

  #append(from: EndpointId, request: Packet<'APPEND'>): void {
    const { payload } = request
    const routingKey = this.#checkedMessage(from, payload)
    const options = this.#answering<'APPEND'>(from, request)
    const deadlineAtMs = this.#env.nowMs() + options.deadlineMs
    if (this.#hooked === undefined) this.#store(routingKey, payload, deadlineAtMs, options)
    else {
      this.#hooked.append(this.#compound(options), payload, (message, onDone) =>
        this.#store(routingKey, message, deadlineAtMs, { ...options, onDone })
      )
    }
  }

  #store(
    routingKey: string,
    payload: PayloadOf<'APPEND'>,
    deadlineAtMs: number,
    { meter, onDone }: RequestOptions<'APPEND'>
  ): void {
    this.#route.request({ key: routingKey }, 'APPEND', payload, {
      deadlineMs: Math.max(deadlineAtMs - this.#env.nowMs(), 1),
      meter,
      onDone: result => {
        // Also check `facts.reason`, because the route client reports every refusal as CANCELLED
        // once an attempt has gone unanswered.
        const isError = result instanceof RingsetError
        if (!isError || (result.facts.reason ?? result.code) !== 'QUOTA_NEEDED') {
          onDone(result)
          return
        }
        const maybeDone = result.outcome === 'unknown'
        const rest = this.#compound<'APPEND'>({
          deadlineMs: deadlineAtMs - this.#env.nowMs(),
          meter,
          onDone: last =>
            onDone(last instanceof RingsetError ? forwardedRefusal(last, maybeDone) : last)
        })
        beginConversation(rest, payload, this.#options.refusesUnknownUsers)
      }
    })
  }

  #compound<K extends ForwardedKind>(options: RequestOptions<K>): CompoundRequest<K> {
    return new CompoundRequest(this.#env, this.#route, options)
  }

  #checkedMessage(from: EndpointId, message: PayloadOf<'APPEND'>): string {
    const { session, uid, body } = message
    const routingKey = checkedKeyOf(session, uid)
    // A scheduled message has a permit. Its size was checked when it was scheduled.
    if (body.length > this.#options.bodyLimitBytes && !message.header?.permit)
      throw new RingsetError('BODY_TOO_LARGE')
    checkMessage(message, isFrom(from, 'control') ? 'service' : 'user')
    return routingKey
  }

  #readHistory(from: EndpointId, request: Packet<'HISTORY_READ'>): void {
    const { uid, session, limit } = request.payload
    checkedKeyOf(session, uid)
    const range = { ...request.payload, limit: Math.min(limit, this.#options.historyMessages) }
    this.#history.read(range, this.#answering(from, request))
  }

  /**
   * Reads a group from its home set, or from the copy in the user's set while the home is down. The
   * copy may be stale, so its refusals are reported as an outage.
   */
  #readGroup(from: EndpointId, request: Packet<'GROUP_INFO' | 'GROUP_MEMBERS'>): void {
    const { kind, payload } = request
    const view = this.#env.table()
    const home = parseSession(payload.session).routingKey
    const setId = view.owner(view.slotOf(home))?.setId ?? ''
    const asksCopy = this.#route.isDown(setId)
    const { onDone, ...options } = this.#answering<typeof kind>(from, request)
    this.#route.request({ key: asksCopy ? payload.uid : home }, kind, payload, {
      ...options,
      onDone: result =>
        onDone(asksCopy && result instanceof RingsetError ? outageError(setId) : result)
    })
  }

  /**
   * Asks the user's own set, which has a copy for members. After NOT_MEMBER it asks the group's
   * home, which alone can admit a *visitor*: a user who reads an open group without joining.
   */
  #readAsMemberOrVisitor(
    from: EndpointId,
    request: Packet<RequestRouted<'memberOrVisitor'>>
  ): void {
    const { kind, payload } = request
    const options = this.#answering<typeof kind>(from, request)
    const deadlineAtMs = this.#env.nowMs() + options.deadlineMs
    this.#route.forward(kind, payload, {
      ...options,
      onDone: result => {
        const isOutsider = result instanceof RingsetError && result.code === 'NOT_MEMBER'
        const deadlineMs = deadlineAtMs - this.#env.nowMs()
        if (!isOutsider || deadlineMs <= 0) return options.onDone(result)
        const key = parseSession(payload.session).routingKey
        this.#route.request({ key }, kind, payload, { ...options, deadlineMs })
      }
    })
  }

  /** Sends the search to the first available home set among those of the groups. */
  #searchOpenGroups(from: EndpointId, request: Packet<'SEARCH_OPEN'>): void {
    const { payload } = request
    const view = this.#env.table()
    const key = payload.sessions
      .map(session => parseSession(session).routingKey)
      .find(home => !this.#route.isDown(view.owner(view.slotOf(home))?.setId ?? ''))
    if (key !== undefined) {
      this.#route.request({ key }, 'SEARCH_OPEN', payload, this.#answering(from, request))
      return
    }
    const isPartial = payload.sessions.length > 0
    const nothing = { results: [], next: '', isPartial, costBytes: 0, others: [] }
    this.#env.send(from, answer(request, 'SEARCH_OPEN_OK', nothing))
  }

  #findReaders(from: EndpointId, request: Packet<'READ_BY'>): void {
    const options = this.#answering<'READ_BY'>(from, request)
    findReaders(this.#env, this.#route, request.payload, options, result =>
      options.onDone(result instanceof RingsetError ? result : packet('READ_BY_OK', result))
    )
  }

  /** Request options that relay the result to the gateway, with the total work that it cost. */
  #answering<K extends ForwardedKind>(from: EndpointId, request: Packet): RequestOptions<K> {
    const meter = { bytes: 0 }
    return {
      deadlineMs: this.#budgetMs(request),
      meter,
      onDone: result => {
        if (!(result instanceof RingsetError)) meter.bytes += laterWorkOf(request)
        const shown =
          result instanceof RingsetError
            ? this.#concealed(request, result)
            : withoutCost(result as Packet)
        this.#answer(from, request, shown, meter)
      }
    }
  }

  /**
   * Gives a confined user the same answer for a missing group as for a closed one. Routers answer
   * with the truth, because back ends need it.
   */
  #concealed(request: Packet, error: RingsetError): RingsetError {
    if (!revealsGroup(error) || !this.#namesHiddenGroup(request)) return error
    return forwardedRefusal(new RingsetError('NOT_MEMBER'), error.outcome === 'unknown')
  }

  #namesHiddenGroup(request: Packet): boolean {
    const { uid, session } = request.payload as { uid: string; session?: string }
    const sessions = request.kind === 'SEARCH_OPEN' ? request.payload.sessions : [session ?? '']
    return sessions.some(one => this.#options.hidesGroup(uid, one))
  }

  #answer(from: EndpointId, request: Packet, result: Packet | RingsetError, work: WorkMeter): void {
    if (!(result instanceof RingsetError)) {
      this.#env.send(from, answer(request, result.kind, result.payload, result.term, work.bytes))
      return
    }
    const refusal = errorPayload(
      result.code,
      result.message,
      Number(result.facts.retryAfterMs ?? 0)
    )
    this.#env.metrics.count('logic_refused_total')
    this.#env.send(from, answer(request, 'ERROR', refusal, 0, work.bytes))
  }

  /**
   * Returns slightly less than the caller's timeout, so that the caller gets a response before it
   * tries another logic.
   */
  #budgetMs(request: Packet): number {
    return request.deadlineMs === 0 ? this.#options.defaultDeadlineMs : request.deadlineMs * 0.9
  }

  #refuse(from: EndpointId, request: Packet, code: ErrorCode, waitMs = 0): void {
    this.#env.metrics.count('logic_refused_total')
    this.#env.send(from, answer(request, 'ERROR', errorPayload(code, undefined, waitMs)))
  }

  #announcement(): PayloadOf<'ANNOUNCE'> {
    const { id, setId, nodeId, address, version } = this.#options
    return {
      role: 'logic',
      id,
      setId,
      nodeId,
      bootId: this.#env.bootId,
      address,
      clientAddresses: [],
      version,
      stopping: this.#stopByMs !== undefined
    }
  }
}

/** Validates a user's session and returns its routing key. Routers check group membership. */
function checkedKeyOf(session: string, uid: string): string {
  const routingKey = routingKeyOf(session)
  if (routingKey === undefined) throw new RingsetError('BAD_SESSION')
  if (memberIndexOf(session, uid) < 0 && !isGroup(session)) throw new RingsetError('FORBIDDEN')
  return routingKey
}

/** The cost of a search includes the size of each group's row, and so shows whether it exists. */
function withoutCost(found: Packet): Packet {
  if (found.kind !== 'SEARCH_OK' && found.kind !== 'SEARCH_OPEN_OK') return found
  return { ...found, payload: { ...found.payload, costBytes: 0 } } as Packet
}
