/** `ringset/client` in Node. */

import { Onboarding as PlainOnboarding } from '../accounts/accounts.ts'
import { SecondFactor as PlainSecondFactor } from '../accounts/second-factor.ts'
import type { BasicClient, CallOptions, ClientOptions } from '../api.ts'
import { MessengerClient } from '../client.ts'
import { connectOn } from '../connect-on.ts'
import type { Platform } from '../platform.ts'
import { nodePlatform, nodeTransports } from './node-platform.ts'
import { nodePolling } from './node-polling.ts'
import { Outbound } from './outbound.ts'

export * from '../sdk.ts'

export interface NodeSettings {
  /**
   * PEM certificates of private CAs, for gateways, entry points and file stores. They are trusted
   * in addition to the CAs of the process, which include those of NODE_EXTRA_CA_CERTS.
   */
  readonly ca?: string | undefined
  /**
   * A `node:http` `Agent` for all HTTP requests and WebSockets, such as one from `proxy-agent`.
   * False: connect directly. By default, the client uses the proxy that `HTTPS_PROXY`, `HTTP_PROXY`
   * and `NO_PROXY` select.
   */
  readonly agent?: object | false | undefined
}

/** Multi-step sign-in flows. Calls also reject with NO_ENTRY_POINT. */
export class Onboarding extends PlainOnboarding {
  /** @param entry absolute URLs of entry points. */
  constructor(entry: string | readonly string[], settings?: NodeSettings) {
    super(entry, new Outbound(settings).fetch)
  }
}

/** Verifies and manages the second factors of a built-in account. See its base class. */
export class SecondFactor extends PlainSecondFactor {
  /**
   * @param ticket the `facts.ticket` of a SECOND_FACTOR_REQUIRED error, or the result of
   *   `Account.factorTicket`.
   */
  constructor(entry: string | readonly string[], ticket: string, settings?: NodeSettings) {
    super(entry, ticket, new Outbound(settings).fetch)
  }
}

/**
 * Signs a user in and connects. Rejects with SIGN_IN_REFUSED, BAD_TOKEN or BANNED if the user is
 * refused, with NO_ENTRY_POINT or NO_GATEWAY after `timeoutMs` (default: 30 s without
 * progress), and with
 * INVALID_ARGUMENT.
 * @example
 * ```ts
 * const ann = await connect({ entry: 'http://127.0.0.1:7080', user: 'ann' })
 * await ann.send({ to: 'bob' }, 'hello')
 * await ann.close()
 * ```
 */
export function connect(options: ClientOptions & CallOptions & NodeSettings): Promise<BasicClient> {
  const { ca, agent, ...given } = options ?? {}
  return connectOn(platformOf({ ca, agent }), given as ClientOptions & CallOptions)
}

/**
 * Creates a client that is not connected yet, so that an application can show unsent messages and
 * accept new ones before `connect` resolves. Throws INVALID_ARGUMENT.
 */
export function createClient(options: ClientOptions & NodeSettings): BasicClient {
  const { ca, agent, ...given } = options ?? {}
  return new MessengerClient(given as ClientOptions, platformOf({ ca, agent }))
}

function platformOf(settings: NodeSettings): Platform {
  const outbound = new Outbound(settings)
  const { fetch, selectAddresses } = outbound
  const platform = nodePlatform(nodeTransports(outbound), nodePolling(undefined, outbound))
  return { ...platform, fetch, selectAddresses }
}
