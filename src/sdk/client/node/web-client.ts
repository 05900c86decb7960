import type { BasicClient, ClientOptions } from '../api.ts'
import { MessengerClient } from '../client.ts'
import type { Platform } from '../platform.ts'
import { nodePlatform } from './node-platform.ts'
import { nodePolling } from './node-polling.ts'
import { type OriginFor, webSockets } from './node-web-sockets.ts'

function webPlatform(originFor: OriginFor): Platform {
  return {
    ...nodePlatform(webSockets(originFor), nodePolling(originFor)),
    schemes: ['ws', 'wss'],
    addressForm: 'ws://host:port or wss://host:port',
    checkAddress: address => void new URL(address)
  }
}

/**
 * Like `createClient`, but connects only over WebSocket, as browsers do. For drills and benchmarks
 * of gateways. Not part of the SDK.
 */
export function createWebClient(
  options: ClientOptions,
  originFor: OriginFor = () => undefined
): BasicClient {
  return new MessengerClient({ polling: 'never', ...options }, webPlatform(originFor))
}
