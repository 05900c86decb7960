import { RingsetError } from '@ringset/base'
import { WriteTurn } from '@ringset/net/portable'
import type { PollingMode } from '../api.ts'
import type { Network, Platform } from '../platform.ts'
import { PollingFallback } from './polling-fallback.ts'
import type { PollingHttp } from './polling-http.ts'
import { type CreateWebSocket, openWebSocket } from './web-sockets.ts'

/** The address rules for platforms that support only WebSocket. */
export const webSocketAddresses: Pick<Platform, 'addressForm' | 'checkAddress'> = {
  addressForm: 'ws://host:port/path or wss://…',
  checkAddress: address => {
    if (!/^wss?:$/.test(new URL(address).protocol)) throw new RingsetError('CONFIG_INVALID')
  }
}

/** Implements `Network.dial` for platforms that support only WebSocket. */
export function webSocketDialer(
  create: CreateWebSocket,
  http: PollingHttp,
  polling: PollingMode
): Network['dial'] {
  const turn = new WriteTurn(run => queueMicrotask(run))
  const sockets = {
    turn,
    open: (address: string, signal?: AbortSignal) => openWebSocket(create, address, signal)
  }
  return new PollingFallback(sockets, http, polling).dial
}
