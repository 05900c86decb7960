import { RingsetError } from '@ringset/base'
import { ClientConnection, type ClientTransports } from '@ringset/net/portable'
import { packet } from '@ringset/protocol/packets'
import { asRingsetError } from '../client-ended.ts'
import type { ClientLink, DialEvents, Route } from '../core-env.ts'
import { StallWatch } from './stall-watch.ts'
import { hasValidSessions } from './valid-sessions.ts'

/** The recommended "Connection Attempt Delay" of RFC 8305, section 5. */
const staggerMs = 250
/** How long a relay has to answer RELAY. */
const relayAnswerMs = 5_000
const probedRoutesMax = 3

/**
 * Connects over the first route that responds. If that gateway freezes, `events` gets a REDIRECT to
 * one that works.
 * @param onStall called before such a REDIRECT, which does not come from the gateway.
 */
export function connectFirst(
  transports: ClientTransports,
  routes: readonly Route[],
  events: DialEvents,
  onStall = (): void => {}
): void {
  let watch: StallWatch | undefined
  race(transports, routes, {
    signal: events.signal,
    onOpen: link => {
      const { address, relay, send, close } = link
      watch = new StallWatch(address!, {
        send,
        compare: (gateways, onAnswer) =>
          probe(transports, relay ? [{ relay, gateways }, ...gateways] : gateways, onAnswer),
        move: to => {
          onStall()
          events.onPacket(packet('REDIRECT', { addresses: [to] }))
        },
        giveUp: () => {
          watch!.stop()
          events.onClose(new RingsetError('IDLE_TIMEOUT', 'the gateway is not responding'))
          close()
        }
      })
      events.onOpen({
        ...link,
        send: sent => {
          watch?.sent(sent)
          return send(sent)
        },
        close: () => {
          watch?.stop()
          close()
        }
      })
    },
    onPacket: received => {
      // Drop the packet but keep the connection, as for a packet that cannot be decoded.
      if (!hasValidSessions(received.payload)) return
      watch?.received(received)
      events.onPacket(received)
    },
    onClose: error => {
      watch?.stop()
      events.onClose(error)
    }
  })
}

/** See `StallPorts.compare`. */
export function probe(
  transports: ClientTransports,
  routes: readonly Route[],
  onAnswer: (address: string) => void
): () => void {
  let opened: ClientLink | undefined
  const ended = new AbortController()
  race(transports, routes.slice(0, probedRoutesMax), {
    signal: ended.signal,
    onOpen: link => {
      opened = link
      link.send(packet('LINK_PING', {}))
    },
    onPacket: ({ kind }) => {
      if (kind === 'LINK_PONG') onAnswer(opened!.address!)
      opened!.close()
    },
    onClose: () => {}
  })
  return () => {
    ended.abort()
    opened?.close()
  }
}

/**
 * Races connection attempts. Each starts 250 ms after the previous attempt, or as soon as that
 * attempt fails (RFC 8305, "Happy Eyeballs"). Reports the error of the first direct route if all
 * fail.
 */
function race(transports: ClientTransports, routes: readonly Route[], events: DialEvents): void {
  const errors = new Map<Route | undefined, RingsetError>()
  const opened = new Set<ClientConnection>()
  let started = 0
  let winner: ClientConnection | undefined
  let timer: ReturnType<typeof setTimeout> | undefined
  /** One for each attempt that has not opened yet. */
  const attempts = new Set<AbortController>()
  let isOver = false

  /** Ends all attempts except the winner's. */
  const end = (): void => {
    isOver = true
    clearTimeout(timer)
    events.signal?.removeEventListener('abort', end)
    for (const pending of attempts) pending.abort()
    for (const other of opened) if (other !== winner) other.close()
  }

  const start = (): void => {
    clearTimeout(timer)
    const route = routes[started]
    if (route === undefined || isOver) return
    started++
    timer = setTimeout(start, staggerMs)
    attempt(route)
  }

  const fail = (route: Route, error: RingsetError): void => {
    if (isOver) return
    errors.set(route, error)
    if (errors.size < started) return
    if (started < routes.length) start()
    else {
      end()
      events.onClose(errors.get(routes.find(route => typeof route === 'string')) ?? error)
    }
  }

  const win = (connection: ClientConnection, ends: Pick<ClientLink, 'address' | 'relay'>): void => {
    winner = connection
    end()
    events.onOpen({ ...ends, send: sent => connection.send(sent), close: () => connection.close() })
  }

  const attempt = (route: Route): void => {
    const isDirect = typeof route === 'string'
    let own: ClientConnection | undefined
    let answerTimer: ReturnType<typeof setTimeout> | undefined
    const pending = new AbortController()
    attempts.add(pending)
    const hasWon = (): boolean => own !== undefined && own === winner
    ClientConnection.connect(transports, isDirect ? route : route.relay, {
      signal: pending.signal,
      onOpen: connection => {
        attempts.delete(pending)
        own = connection
        opened.add(connection)
        if (isOver) connection.close()
        else if (isDirect) win(connection, { address: route })
        else {
          connection.send(packet('RELAY', { addresses: [...route.gateways] }))
          answerTimer = setTimeout(() => connection.close(), relayAnswerMs)
        }
      },
      onPacket: received => {
        clearTimeout(answerTimer)
        if (hasWon()) events.onPacket(received)
        else if (isDirect || isOver || received.kind !== 'RELAY_OK') own?.close()
        else win(own!, { address: received.payload.address, relay: route.relay })
      },
      onClose: error => {
        clearTimeout(answerTimer)
        if (hasWon()) events.onClose(error)
        else fail(route, error ?? new RingsetError('UNREACHABLE'))
      }
    }).catch(error => fail(route, asRingsetError(error)))
  }
  if (events.signal?.aborted) return
  events.signal?.addEventListener('abort', end)
  start()
}
