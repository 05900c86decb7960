/** `ringset/client` in browsers. See src/sdk/client/node/node.ts, which has the same exports. */

import type { BasicClient, CallOptions, ClientOptions } from '../api.ts'
import { MessengerClient } from '../client.ts'
import { connectOn } from '../connect-on.ts'
import { browserPlatform } from './browser-platform.ts'

export * from '../sdk.ts'

export function connect(options: ClientOptions & CallOptions): Promise<BasicClient> {
  return connectOn(browserPlatform, options)
}

export function createClient(options: ClientOptions): BasicClient {
  return new MessengerClient(options, browserPlatform)
}
