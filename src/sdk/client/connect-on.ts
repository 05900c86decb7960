import type { BasicClient, CallOptions, ClientOptions } from './api.ts'
import { MessengerClient } from './client.ts'
import type { Platform } from './platform.ts'

/** Creates a client and waits for its first connection. */
export async function connectOn(
  platform: Platform,
  options: ClientOptions & CallOptions
): Promise<BasicClient> {
  const { signal, timeoutMs, ...given } = options ?? {}
  const client = new MessengerClient(given, platform)
  await client.connect({ signal, timeoutMs })
  return client
}
