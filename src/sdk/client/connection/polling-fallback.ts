import { backoffMs, isWebSocket, RingsetError } from '@ringset/base'
import type { ClientTransports } from '@ringset/net/portable'
import { type Packet, packet } from '@ringset/protocol/packets'
import type { PollingMode } from '../api.ts'
import type { DialEvents, Route } from '../core-env.ts'
import { withExtras } from '../lazy.ts'
import { connectFirst, probe } from './gateway-race.ts'
import type { PollingHttp } from './polling-http.ts'

export interface FallbackTimes {
  /** The other transport is tried if the first has neither opened nor failed in this time. */
  readonly otherAfterMs: number
  /**
   * The delay between connecting by polling and the first WebSocket probe. It doubles with each
   * probe.
   */
  readonly firstProbeMs: number
  readonly longestProbeMs: number
  /** A connection that has delivered packets for this long shows that its transport works. */
  readonly stableMs: number
  /**
   * How long probing pauses after WebSockets were cut off, which a probe cannot detect. The pause
   * grows each time.
   */
  readonly firstPauseMs: number
  readonly longestPauseMs: number
}

const defaultTimes: FallbackTimes = {
  otherAfterMs: 3_000,
  firstProbeMs: 5_000,
  longestProbeMs: 60_000,
  stableMs: 60_000,
  firstPauseMs: 120_000,
  longestPauseMs: 3_600_000
}
/**
 * The number of failed attempts after which a client that has used a WebSocket also tries polling.
 * The cause is usually a gateway, and a mass reconnect must not open twice as many connections.
 */
const failuresBeforePolling = 2
/**
 * Some proxies open a connection, and then drop its data or cut it. After this many such
 * connections in a row, the other transport is tried first.
 */
const earlyEndsMax = 2
const pauseGrowth = 4

/**
 * Selects between WebSocket and long polling for the connections of one client, and returns to
 * WebSocket when that works again (ADR 126).
 */
export class PollingFallback {
  readonly #sockets: ClientTransports
  readonly #polling: ClientTransports
  readonly #mode: PollingMode
  readonly #times: FallbackTimes
  /** The transport that most recently delivered a packet. */
  #proven: ClientTransports | undefined
  /** The number of failed attempts since the last packet was received. */
  #failures = 0
  /** For each transport, the number of early disconnects since its last stable connection. */
  readonly #earlyEnds = new Map<ClientTransports, number>()
  #pauseMs: number
  #probesFromMs = 0
  /**
   * Each probe doubles the delay before the next. The count continues across connections: a
   * WebSocket may pass the probe and still fail in use.
   */
  #probes = 0

  constructor(
    sockets: ClientTransports,
    http: PollingHttp,
    mode: PollingMode,
    times = defaultTimes
  ) {
    this.#sockets = sockets
    const { turn } = sockets
    this.#polling = {
      turn,
      open: async (address, signal) =>
        await withExtras(({ openPolling }) => openPolling(http, turn, address, signal), { signal })
    }
    this.#mode = mode
    this.#times = times
    this.#pauseMs = times.firstPauseMs
  }

  /** Connects as `Network.dial` describes. Reports both errors if both transports fail. */
  readonly dial = (routes: readonly Route[], events: DialEvents): void => {
    const polled = routes.filter(route => typeof route === 'string' && isWebSocket(route))
    const untried = polled.length > 0 ? this.#order() : [this.#sockets]
    const errors = new Map<ClientTransports, RingsetError | undefined>()
    const count = untried.length
    let winner: ClientTransports | undefined
    let timer: ReturnType<typeof setTimeout> | undefined
    this.#failures++
    events.signal?.addEventListener('abort', () => clearTimeout(timer))

    const tryNext = (): void => {
      clearTimeout(timer)
      const transports = untried.shift()
      if (transports === undefined) return
      if (untried.length > 0) timer = setTimeout(tryNext, this.#times.otherAfterMs)
      const observed = this.#observe(transports, events)
      const raced: DialEvents = {
        signal: events.signal,
        onOpen: link => {
          clearTimeout(timer)
          winner ??= transports
          if (winner === transports) observed.onOpen(link)
          else link.close()
        },
        onPacket: observed.onPacket,
        onClose: error => {
          if (winner === transports) observed.onClose(error)
          if (winner !== undefined) return
          errors.set(transports, error)
          if (errors.size < count) tryNext()
          else {
            this.#onOutage()
            events.onClose(errorOfBoth(errors.get(this.#sockets), errors.get(this.#polling)))
          }
        }
      }
      const used = transports === this.#polling ? polled : routes
      connectFirst(transports, used, raced, observed.onStall)
    }
    tryNext()
  }

  #order(): ClientTransports[] {
    const sockets = this.#sockets
    const polling = this.#polling
    if (this.#mode !== 'fallback') return [this.#mode === 'always' ? polling : sockets]
    const ofSockets = this.#earlyEndsOf(sockets)
    const ofPolling = this.#earlyEndsOf(polling)
    if (Math.max(ofSockets, ofPolling) >= earlyEndsMax) {
      return ofSockets > ofPolling ? [polling, sockets] : [sockets, polling]
    }
    if (this.#proven === polling) return [polling, sockets]
    const isTrusted = this.#proven === sockets && this.#failures < failuresBeforePolling
    return isTrusted ? [sockets] : [sockets, polling]
  }

  /** Wraps the events of a connection, to learn from them whether its transport works. */
  #observe(transports: ClientTransports, events: DialEvents): DialEvents & { onStall(): void } {
    const isPolling = transports === this.#polling
    let openedAtMs = 0
    let lastPacketAtMs: number | undefined
    let isExplained = false
    let hasEnded = false
    let stopProbes = (): void => {}
    const onEnd = (): void => {
      if (hasEnded) return
      hasEnded = true
      stopProbes()
      const livedMs = lastPacketAtMs === undefined ? undefined : lastPacketAtMs - openedAtMs
      if (livedMs !== undefined && livedMs >= this.#times.stableMs) this.#onStable(transports)
      else if (!isExplained) this.#onEarlyEnd(transports, livedMs !== undefined)
    }
    return {
      onOpen: link => {
        openedAtMs = performance.now()
        if (isPolling && this.#mode === 'fallback') {
          stopProbes = this.#probeUntilOpen(link.address!, redirection => {
            isExplained = true
            events.onPacket(redirection)
          })
        }
        const close = (): void => {
          onEnd()
          link.close()
        }
        events.onOpen({ ...link, isPolling, close })
      },
      onPacket: received => {
        if (lastPacketAtMs === undefined) this.#prove(transports)
        lastPacketAtMs = performance.now()
        isExplained ||= announcesEnd(received)
        events.onPacket(received)
      },
      onClose: error => {
        onEnd()
        events.onClose(error)
      },
      onStall: onEnd
    }
  }

  #prove(transports: ClientTransports): void {
    this.#proven = transports
    this.#failures = 0
  }

  #earlyEndsOf(transports: ClientTransports): number {
    return this.#earlyEnds.get(transports) ?? 0
  }

  #onStable(transports: ClientTransports): void {
    this.#earlyEnds.delete(transports)
    if (transports !== this.#sockets) return
    this.#probes = 0
    this.#pauseMs = this.#times.firstPauseMs
  }

  /**
   * Counts a connection that has ended early.
   * @param hasDelivered whether the connection delivered a packet, so a probe would have passed.
   */
  #onEarlyEnd(transports: ClientTransports, hasDelivered: boolean): void {
    const count = this.#earlyEndsOf(transports) + 1
    this.#earlyEnds.set(transports, count)
    if (transports !== this.#sockets || !hasDelivered || count < earlyEndsMax) return
    this.#probesFromMs = performance.now() + this.#pauseMs
    this.#pauseMs = Math.min(pauseGrowth * this.#pauseMs, this.#times.longestPauseMs)
  }

  /**
   * Called if no connection could be opened, which means that an outage closed the previous
   * connection.
   */
  #onOutage(): void {
    const last = this.#proven
    if (last === undefined || this.#failures !== 1 || this.#earlyEndsOf(last) === 0) return
    this.#earlyEnds.set(last, this.#earlyEndsOf(last) - 1)
  }

  /**
   * Redirects the client when a WebSocket carries a packet. Returns a function that stops the
   * probing.
   */
  #probeUntilOpen(address: string, redirect: (redirection: Packet) => void): () => void {
    let timer: ReturnType<typeof setTimeout> | undefined
    let endProbe = (): void => {}
    const onAnswer = (): void => {
      this.#prove(this.#sockets)
      // One more early disconnect is then enough to return to polling.
      this.#earlyEnds.set(this.#sockets, Math.min(this.#earlyEndsOf(this.#sockets), 1))
      redirect(packet('REDIRECT', { addresses: [address] }))
    }
    const schedule = (): void => {
      const probeMs = backoffMs(this.#probes, this.#times.firstProbeMs, this.#times.longestProbeMs)
      const delayMs = Math.max(probeMs, this.#probesFromMs - performance.now())
      // Add jitter, so that clients behind one proxy do not all switch back at the same time.
      timer = setTimeout(run, delayMs * (1 - Math.random() / 3))
    }
    const run = (): void => {
      this.#probes++
      this.#probesFromMs = 0
      endProbe()
      endProbe = probe(this.#sockets, [address], onAnswer)
      schedule()
    }
    schedule()
    return () => {
      clearTimeout(timer)
      endProbe()
    }
  }
}

/** Combines both errors. If a proxy forbids WebSocket, only the polling error shows the cause. */
function errorOfBoth(ofSockets?: RingsetError, ofPolling?: RingsetError): RingsetError {
  if (ofSockets === undefined || ofPolling === undefined) {
    return ofSockets ?? ofPolling ?? new RingsetError('UNREACHABLE')
  }
  const text = `${ofSockets.message}; by long polling: ${ofPolling.message}`
  // Use the polling error, because browsers hide the status of a refused WebSocket upgrade.
  const asksToWait = ofPolling.code === 'RATE_LIMITED' || Number(ofPolling.facts.retryAfterMs) > 0
  const { code, facts, cause } = asksToWait ? ofPolling : ofSockets
  return new RingsetError(code, text, facts, cause)
}

/** Whether this packet is the gateway's explanation of an imminent close. */
function announcesEnd({ kind, bootId }: Packet): boolean {
  return kind === 'ERROR' ? bootId === 0 : ['REDIRECT', 'RECONNECT', 'KICK'].includes(kind)
}
