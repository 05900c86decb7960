import { isWebSocket } from '@ringset/core/base/host-port.ts'
import { parseAddress } from '@ringset/net/address.ts'
import type { ClientTransports } from '@ringset/net/clients/client-connection.ts'
import { gatewaySockets } from '@ringset/net/clients/gateway-sockets.ts'
import type { Post } from '../connection/long-polling.ts'
import { PollingFallback } from '../connection/polling-fallback.ts'
import type { Platform } from '../platform.ts'
import { FileStore } from './file-store.ts'
import { processWarnings } from './process-warnings.ts'

/**
 * Connects to addresses of all schemes. The library for WebSocket is loaded when it is needed.
 * @param ca PEM certificates of further authorities to trust.
 */
export function nodeTransports(ca?: string): ClientTransports {
  const sockets = gatewaySockets(ca)
  const openWeb = async (address: string) =>
    (await import('./node-web-sockets.ts')).webSockets(undefined, ca).open(address)
  return {
    turn: sockets.turn,
    open: address => (isWebSocket(address) ? openWeb(address) : sockets.open(address))
  }
}

/** @param post for long polling. */
export function nodePlatform(sockets: ClientTransports, post: Post): Platform {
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
        dial: new PollingFallback(sockets, post, polling).dial,
        start: () => {},
        close: () => {}
      }
    })
  }
}
