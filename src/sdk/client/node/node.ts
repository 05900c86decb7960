/** `ringset/client` in Node. */
import type { BasicClient, CallOptions, ClientOptions } from '../api.ts'
import { connectOn, MessengerClient } from '../client.ts'
import type { Platform } from '../platform.ts'
import { nodePlatform, nodeTransports } from './node-platform.ts'
import { nodePost } from './node-polling.ts'

export * from '../sdk.ts'

export interface NodeSettings {
  /**
   * PEM certificates of private authorities, in addition to the public ones, for gateways with
   * `tls://` or `wss://`. An entry point with such a certificate needs the environment variable
   * NODE_EXTRA_CA_CERTS.
   */
  readonly ca?: string | undefined
}

/**
 * Signs a user in and connects. Rejects with SIGN_IN_REFUSED, BAD_TOKEN or BANNED if the user is
 * refused, with NO_ENTRY_POINT or NO_GATEWAY after `timeoutMs` (default 30 s), and with
 * INVALID_ARGUMENT.
 * @example
 * ```ts
 * const ann = await connect({ entry: 'http://127.0.0.1:7080', user: 'ann' })
 * await ann.send({ to: 'bob' }, 'hello')
 * await ann.close()
 * ```
 */
export function connect(options: ClientOptions & CallOptions & NodeSettings): Promise<BasicClient> {
  const { ca, ...given } = options ?? {}
  return connectOn(platformOf(ca), given as ClientOptions & CallOptions)
}

/**
 * Creates a client that is not connected yet, so that an application can show unsent messages and
 * accept new ones before `connect` resolves. Throws INVALID_ARGUMENT.
 */
export function createClient(options: ClientOptions & NodeSettings): BasicClient {
  const { ca, ...given } = options ?? {}
  return new MessengerClient(given as ClientOptions, platformOf(ca))
}

function platformOf(ca: string | undefined): Platform {
  return nodePlatform(nodeTransports(ca), nodePost(undefined, ca))
}
