import { RingsetError } from '@ringset/core/base/errors.ts'
import { isWebSocket } from '@ringset/core/base/host-port.ts'
import { packet } from '@ringset/core/protocol/packets/packet.ts'
import type { ClientTransports } from '@ringset/net/clients/client-connection.ts'
import type { PollingMode } from '../api.ts'
import type { DialEvents, Route } from '../core-env.ts'
import { connectFirst, probe } from './gateway-race.ts'
import { openPolling, type Post } from './long-polling.ts'

export interface FallbackTimes {
  /** The other transport is tried if the first has neither opened nor failed in this time. */
  readonly otherAfterMs: number
  /** Time from a connection by polling to the first probe of a WebSocket. It doubles. */
  readonly firstProbeMs: number
  readonly longestProbeMs: number
}

const defaultTimes: FallbackTimes = {
  otherAfterMs: 3_000,
  firstProbeMs: 5_000,
  longestProbeMs: 60_000
}
/**
 * Failed attempts after which a client that has used a WebSocket also tries polling. The cause is
 * mostly a gateway, and a crowd that returns must not open twice as many connections.
 */
const failuresBeforePolling = 2
/** Some proxies open a WebSocket and drop its data. After this number, polling is first. */
const silentOpensMax = 2

/**
 * Selects between WebSocket and long polling for the connections of one client, and returns to
 * WebSocket when that works again (ADR 299).
 */
export class PollingFallback {
  readonly #sockets: ClientTransports
  readonly #polling: ClientTransports
  readonly #mode: PollingMode
  readonly #times: FallbackTimes
  /** The transport that has last delivered a packet. */
  #proven: ClientTransports | undefined
  /** Attempts since then, and those among them whose WebSocket has opened. */
  #failures = 0
  #silentOpens = 0
  /** Grows across connections: a WebSocket may pass the probe and still fail in use. */
  #probeMs: number

  constructor(sockets: ClientTransports, post: Post, mode: PollingMode, times = defaultTimes) {
    this.#sockets = sockets
    this.#polling = { turn: sockets.turn, open: address => openPolling(post, address) }
    this.#mode = mode
    this.#times = times
    this.#probeMs = times.firstProbeMs
  }

  /** See `Network.dial`. Reports the error of the WebSocket if both transports fail. */
  readonly dial = (routes: readonly Route[], events: DialEvents): void => {
    const polled = routes.filter(route => typeof route === 'string' && isWebSocket(route))
    const untried = polled.length > 0 ? this.#order() : [this.#sockets]
    const errors = new Map<ClientTransports, RingsetError | undefined>()
    const count = untried.length
    let winner: ClientTransports | undefined
    let timer: ReturnType<typeof setTimeout> | undefined
    this.#failures++

    const tryNext = (): void => {
      clearTimeout(timer)
      const transports = untried.shift()
      if (transports === undefined) return
      if (untried.length > 0) timer = setTimeout(tryNext, this.#times.otherAfterMs)
      const observed = this.#observe(transports, events)
      connectFirst(transports, transports === this.#polling ? polled : routes, {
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
          else events.onClose(errors.get(this.#sockets) ?? error ?? new RingsetError('UNREACHABLE'))
        }
      })
    }
    tryNext()
  }

  #order(): ClientTransports[] {
    const sockets = this.#sockets
    const polling = this.#polling
    if (this.#mode !== 'fallback') return [this.#mode === 'always' ? polling : sockets]
    if (this.#proven === polling || this.#silentOpens >= silentOpensMax) return [polling, sockets]
    const isTrusted = this.#proven === sockets && this.#failures < failuresBeforePolling
    return isTrusted ? [sockets] : [sockets, polling]
  }

  /** The same events, from which it learns whether a transport works. */
  #observe(transports: ClientTransports, events: DialEvents): DialEvents {
    const isPolling = transports === this.#polling
    let isProven = false
    let onEnd = (): void => {}
    return {
      onOpen: link => {
        if (!isPolling) this.#silentOpens++
        if (!isPolling) onEnd = this.#watchLifetime()
        else if (this.#mode === 'fallback') onEnd = this.#probeUntilOpen(link.address!, events)
        const close = (): void => {
          onEnd()
          link.close()
        }
        events.onOpen({ ...link, isPolling, close })
      },
      onPacket: received => {
        if (!isProven) this.#prove(transports)
        isProven = true
        events.onPacket(received)
      },
      onClose: error => {
        onEnd()
        events.onClose(error)
      }
    }
  }

  #prove(transports: ClientTransports): void {
    this.#proven = transports
    this.#failures = 0
    this.#silentOpens = 0
  }

  /** Returns the function for the end of a WebSocket. */
  #watchLifetime(): () => void {
    const { firstProbeMs, longestProbeMs } = this.#times
    const stableAtMs = performance.now() + longestProbeMs
    return () => {
      if (performance.now() > stableAtMs) this.#probeMs = firstProbeMs
    }
  }

  /** Redirects the client when a WebSocket carries a packet. Returns a function that stops this. */
  #probeUntilOpen(address: string, events: DialEvents): () => void {
    let timer: ReturnType<typeof setTimeout> | undefined
    let endProbe = (): void => {}
    const onAnswer = (): void => {
      this.#prove(this.#sockets)
      events.onPacket(packet('REDIRECT', { addresses: [address] }))
    }
    const schedule = (): void => {
      // The clients behind one proxy must not return together.
      timer = setTimeout(run, this.#probeMs * (1 - Math.random() / 3))
    }
    const run = (): void => {
      this.#probeMs = Math.min(2 * this.#probeMs, this.#times.longestProbeMs)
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
