import { isWebSocket } from '@ringset/base'
import { gatewaySockets, parseAddress, SocketTransport } from '@ringset/net'
import type { ClientTransports } from '@ringset/net/portable'
import { PollingFallback } from '../connection/polling-fallback.ts'
import type { PollingHttp } from '../connection/polling-http.ts'
import type { Platform } from '../platform.ts'
import { FileStore } from './file-store.ts'
import { Outbound } from './outbound.ts'
import { processWarnings } from './process-warnings.ts'

/** Connects to addresses of all schemes. The WebSocket library is loaded when it is needed. */
export function nodeTransports(outbound = new Outbound()): ClientTransports {
  const sockets = gatewaySockets(outbound.ca)
  const openWeb = async (address: string, signal?: AbortSignal) =>
    (await import('./node-web-sockets.ts')).webSockets(undefined, outbound).open(address, signal)
  const openTcp = async (address: string, signal?: AbortSignal) => {
    const tunnel = await outbound.tunnelTo(address, signal)
    return tunnel === undefined ? await sockets.open(address, signal) : new SocketTransport(tunnel)
  }
  return {
    turn: sockets.turn,
    open: (address, signal) => (isWebSocket(address) ? openWeb : openTcp)(address, signal)
  }
}

export function nodePlatform(sockets: ClientTransports, http: PollingHttp): Platform {
  return {
    class: 'bot',
    startAt: 'oldest',
    keepUnsent: false,
    log: processWarnings,
    entry: undefined,
    pageUrl: undefined,
    schemes: ['tcp', 'tls', 'ws', 'wss'],
    addressForm: 'tcp://host:port, tls://host:port or a WebSocket address',
    checkAddress: address =>
      void (isWebSocket(address)
        ? new URL(address)
        : parseAddress(address.replace(/^tls:\/\//, ''))),
    open: (store, _user, _onSignOut, polling) => ({
      store: typeof store === 'string' ? new FileStore(store) : store || undefined,
      network: {
        primary: true,
        dial: new PollingFallback(sockets, http, polling).dial,
        start: () => {},
        close: () => {}
      }
    })
  }
}
