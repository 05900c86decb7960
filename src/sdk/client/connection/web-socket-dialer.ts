import { RingsetError } from '@ringset/core/base/errors.ts'
import { WriteTurn } from '@ringset/net/packet-stream.ts'
import type { Network, Platform } from '../platform.ts'
import { connectFirst } from './gateway-race.ts'
import { type CreateWebSocket, openWebSocket } from './web-sockets.ts'

/** For platforms that have no other sockets. */
export const webSocketAddresses: Pick<Platform, 'addressForm' | 'checkAddress'> = {
  addressForm: 'ws://host:port/path or wss://…',
  checkAddress: address => {
    if (!/^wss?:$/.test(new URL(address).protocol)) throw new RingsetError('CONFIG_INVALID')
  }
}

/** `Network.dial` for these platforms. */
export function webSocketDialer(create: CreateWebSocket): Network['dial'] {
  const turn = new WriteTurn(run => queueMicrotask(run))
  return (routes, events) => {
    connectFirst({ turn, open: address => openWebSocket(create, address) }, routes, events)
  }
}
