import { WebSocket } from 'ws'
import type { ClientTransports } from '../../../net/clients/client-connection.ts'
import { WriteTurn } from '../../../net/packet-stream.ts'
import { turnEnd } from '../../../net/turn-end.ts'
import type { BasicClient, ClientOptions } from '../api.ts'
import { MessengerClient } from '../client.ts'
import { type CreateWebSocket, openWebSocket } from '../connection/web-sockets.ts'
import type { Platform } from '../platform.ts'
import { nodePlatform } from './node-platform.ts'

/** The origin of the page that connects to a gateway; undefined: no browser. */
type OriginFor = (gateway: URL) => string | undefined

const turn = new WriteTurn(turnEnd)

/** Connects clients in Node to `ws://` and `wss://`. */
export function webSockets(originFor: OriginFor = () => undefined): ClientTransports {
  const create: CreateWebSocket = url => {
    const socket = new WebSocket(url, { perMessageDeflate: false, origin: originFor(new URL(url)) })
    // Browsers report errors only by the `close` event.
    return socket.on('error', () => {})
  }
  return { turn, open: address => openWebSocket(create, address) }
}

function webPlatform(originFor: OriginFor): Platform {
  return {
    ...nodePlatform(webSockets(originFor)),
    schemes: ['ws', 'wss'],
    addressForm: 'ws://host:port or wss://host:port',
    checkAddress: address => void new URL(address)
  }
}

/**
 * Like `createClient`, but connects over WebSocket, as browsers do. For drills and benchmarks of
 * gateways. Not part of the SDK: programs connect over TCP.
 */
export function createWebClient(
  options: ClientOptions,
  originFor: OriginFor = () => undefined
): BasicClient {
  return new MessengerClient(options, webPlatform(originFor))
}
