import { type Clock, errorCodes, RingsetError } from '@ringset/base'
import type { ClientLinks } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import type { Connection } from './connection.ts'
import type { ConnectionTable } from './connection-table.ts'

/** A traced user's packet or disconnect. It never includes message content. */
export interface TraceEvent {
  /** The event's sequence number within its trace. */
  readonly number: number
  /** The wall-clock time of the event. */
  readonly atMs: number
  readonly device: string
  readonly fromClient: boolean
  /** The kind of the packet, or `CLOSE`. */
  readonly kind: string
  /** The conversation or room, if the packet names one. */
  readonly session: string
  readonly msgid: number
  readonly bodyBytes: number
  /** The error code. */
  readonly error: string
  /** For a response: the time since its request. */
  readonly tookMs: number | undefined
}

export interface Trace {
  /** The wall-clock time at which the trace ends. */
  untilMs: number
  /** The newest events, oldest first. */
  readonly events: TraceEvent[]
}

interface OpenTrace extends Trace {
  /** The arrival time of each pending request, keyed by connection and sequence number. */
  readonly requests: Map<string, number>
}

/** Traced users at a gateway. At the limit: `OVERLOADED`. */
const tracesMax = 8
/** Events per trace at a gateway. At the limit: the oldest event is dropped. */
const eventsMax = 500
/** Duration of a trace. At the limit: the trace ends. */
export const traceMaxMs = 15 * 60_000
/** How long a trace's events stay readable after the trace ends. */
const keepMs = 15 * 60_000

/** Records the packets of a few users. Without a trace, a packet costs one comparison. */
export class Traces {
  readonly #clock: Clock
  readonly #connections: ConnectionTable
  readonly #traces = new Map<string, OpenTrace>()

  constructor(clock: Clock, connections: ConnectionTable) {
    this.#clock = clock
    this.#connections = connections
  }

  /** Starts or extends a user's trace, or ends it if `forMs` is 0. Throws OVERLOADED. */
  set(uid: string, forMs: number): void {
    const nowMs = this.#clock.wallMs()
    const untilMs = nowMs + Math.min(forMs, traceMaxMs)
    const known = this.#traces.get(uid)
    if (known !== undefined) known.untilMs = forMs > 0 ? untilMs : Math.min(known.untilMs, nowMs)
    if (known !== undefined || forMs === 0) return
    if (this.#traces.size >= tracesMax) {
      const ended = [...this.#traces].find(([, trace]) => trace.untilMs <= nowMs)
      if (ended === undefined)
        throw new RingsetError('OVERLOADED', `${tracesMax} users are already being traced`)
      this.#traces.delete(ended[0])
    }
    this.#traces.set(uid, { untilMs, events: [], requests: new Map() })
  }

  of(uid: string): Trace | undefined {
    return this.#traces.get(uid)
  }

  tick(): void {
    if (this.#traces.size === 0) return
    const nowMs = this.#clock.wallMs()
    for (const [uid, { untilMs }] of this.#traces) {
      if (nowMs > untilMs + keepMs) this.#traces.delete(uid)
    }
  }

  received(connection: Connection, packet: Packet): void {
    const trace = this.#traces.size === 0 ? undefined : this.#running(connection)
    if (trace === undefined) return
    if (trace.requests.size >= eventsMax) trace.requests.clear()
    trace.requests.set(`${connection.connId}/${packet.sequence}`, this.#clock.nowMs())
    this.#add(trace, connection, { ...factsOf(packet), fromClient: true })
  }

  /** Wraps the links so that packets sent to traced users are recorded. */
  recording(links: ClientLinks): ClientLinks {
    return {
      send: (connId, packet) => {
        const isSent = links.send(connId, packet)
        if (this.#traces.size > 0) this.#sent(connId, packet, isSent)
        return isSent
      },
      authenticated: (connId, caller) => links.authenticated(connId, caller),
      charge: (caller, workBytes) => links.charge(caller, workBytes),
      close: (connId, code, text, retryAfterMs) => {
        const connection = this.#connections.get(connId)
        if (connection !== undefined && code !== undefined) this.closed(connection, code)
        links.close(connId, code, text, retryAfterMs)
      }
    }
  }

  /**
   * Records that a connection was closed.
   * @param error the gateway's error code, or an empty string if the client closed it.
   */
  closed(connection: Connection, error = ''): void {
    const trace = this.#running(connection)
    if (trace === undefined) return
    this.#add(trace, connection, { kind: 'CLOSE', fromClient: error === '', error })
  }

  #sent(connId: number, packet: Packet, isSent: boolean): void {
    const connection = this.#connections.get(connId)
    const trace = connection && this.#running(connection)
    if (trace === undefined) return
    const request = `${connId}/${packet.sequence}`
    const sinceMs = packet.sequence === 0 ? undefined : trace.requests.get(request)
    trace.requests.delete(request)
    const tookMs = sinceMs === undefined ? undefined : this.#clock.nowMs() - sinceMs
    const dropped = isSent ? {} : { error: 'SLOW_CONSUMER' }
    this.#add(trace, connection!, { ...factsOf(packet), tookMs, ...dropped })
  }

  #running({ uid }: Connection): OpenTrace | undefined {
    if (this.#traces.size === 0) return undefined
    const trace = this.#traces.get(uid)
    return trace !== undefined && this.#clock.wallMs() < trace.untilMs ? trace : undefined
  }

  #add({ events }: Trace, { route }: Connection, facts: Partial<TraceEvent>): void {
    const number = (events.at(-1)?.number ?? 0) + 1
    const place = { number, atMs: this.#clock.wallMs(), device: route?.deviceId ?? '' }
    if (events.push({ ...blankEvent, ...facts, ...place }) > eventsMax) events.shift()
  }
}

const blankEvent = {
  fromClient: false,
  kind: '',
  session: '',
  msgid: 0,
  bodyBytes: 0,
  error: '',
  tookMs: undefined
}

/** Copies named fields only, so that neither a body nor a token can get into a trace. */
function factsOf(packet: Packet): Partial<TraceEvent> {
  const { kind } = packet
  if (kind === 'ERROR') {
    const code = Object.entries(errorCodes).find(([, one]) => one.number === packet.payload.code)
    return { kind, error: code?.[0] ?? `${packet.payload.code}` }
  }
  const payload = packet.payload as Fields & { pages?: Fields[]; cursors?: Fields[] }
  const first = payload.pages?.[0] ?? (kind === 'PUSH_ACK' ? payload.cursors?.[0] : undefined)
  const { session, room, messages, ...message } = first ?? payload
  const { msgid, body } = messages?.at(-1) ?? message
  return {
    kind,
    session: [session, room].find(name => typeof name === 'string') ?? '',
    msgid: typeof msgid === 'number' ? msgid : 0,
    bodyBytes: body instanceof Uint8Array ? body.length : 0
  }
}

interface Fields {
  readonly session?: unknown
  readonly room?: unknown
  readonly msgid?: unknown
  readonly body?: unknown
  readonly messages?: readonly Fields[]
}
