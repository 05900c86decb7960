/* A typed client for the server API, over HTTP. Its types are generated from api.proto. */

import http from 'node:http'
import https from 'node:https'
import { RingsetError, retryIdPrefix } from '@ringset/base'
import * as rules from '@ringset/protocol/arguments'
import { Outbound } from '../../client/node/outbound.ts'
import { apiMethods } from './api-methods.gen.ts'
import { ApiTransport } from './api-transport.ts'
import type { Methods } from './api-types.gen.ts'

/** The options of `createApiClient`. It needs `url`, `urls` or both. */
export interface ApiClientOptions {
  /** The address of an API server or its load balancer, without `/v1`. */
  readonly url?: string | undefined
  /** Several such addresses of one cluster. The client uses one until it fails. */
  readonly urls?: readonly string[] | undefined
  /** An API key, a bot's key or a user's connect token. */
  readonly key: string
  /** The default timeout of a call, including its retries. Default: 30 s. */
  readonly timeoutMs?: number | undefined
  /** PEM certificates of private CAs, which are trusted in addition to those of the process. */
  readonly ca?: string | undefined
  /**
   * A `node:http` `Agent`, such as one for a proxy. By default, the client uses a proxy only
   * if `fetch` does: with `NODE_USE_ENV_PROXY=1`, or after `http.setGlobalProxyFromEnv()`.
   */
  readonly agent?: object | undefined
}

/** The options of one call. */
export interface ApiCallOptions {
  /**
   * Makes a change take effect once even if the application repeats the call, such as after a
   * crash. By default a retry id covers only this call's own retries.
   */
  readonly idempotencyKey?: string | undefined
  /** Aborts the call with CANCELLED. A change may still take effect. */
  readonly signal?: AbortSignal | undefined
  readonly timeoutMs?: number | undefined
}

/** All methods of the server API. Each rejects with a `RingsetError`. */
export type ApiClient = Methods<ApiCallOptions>

const defaultTimeoutMs = 30_000
/** How long `sync` waits for events by default. The timeout begins after that wait. */
const syncWaitSeconds = 50
const urlsMax = 100

/** Its error does not repeat the URL, which may contain a password. */
const baseUrl: rules.Rule<string> = (value, name) => {
  const url = typeof value === 'string' ? URL.parse(value) : null
  const isPlain = url !== null && url.href === url.origin + url.pathname
  if (isPlain && /^https?:$/.test(url.protocol)) return url.href.replace(/\/+$/, '')
  const text = `${name} must be an http or https URL without a password or a query`
  throw new RingsetError('INVALID_ARGUMENT', text, { argument: name })
}
const headerValue = rules.parsed('printable ASCII', text => /^[ -~]+$/.exec(text)![0])
const timeout = rules.optional(rules.durationMs)
const clientFields = rules.fields({
  url: rules.optional(baseUrl),
  urls: (value: unknown, name: string) =>
    rules.list(baseUrl, 0, urlsMax)([value ?? []].flat(), name),
  ca: rules.optional(rules.text(Number.POSITIVE_INFINITY)),
  agent: (value: unknown) => (value ?? undefined) as ApiClientOptions['agent'],
  // Unlike `headerValue`, this rule does not repeat the secret in its error.
  key: (value: unknown, name: string): string => {
    if (typeof value === 'string' && /^[!-~]+$/.test(value)) return value
    throw new RingsetError('INVALID_ARGUMENT', `${name} must be a key or a token`)
  },
  timeoutMs: timeout
})
const callFields = rules.fields({
  idempotencyKey: rules.optional(headerValue),
  signal: rules.optional(rules.signal),
  timeoutMs: timeout
})

/**
 * Creates a client for the server API. It retries a call after a temporary error, with an id that
 * makes a change take effect once.
 * @throws INVALID_ARGUMENT
 * @example
 * ```ts
 * const api = createApiClient({ url: 'http://127.0.0.1:7090', key })
 * await api.sendMessage({ from: 'shop', to: 'ann', text: 'Shipped' }, { idempotencyKey: 'o-17' })
 * ```
 */
export function createApiClient(options: ApiClientOptions): ApiClient {
  const {
    url,
    urls,
    key,
    timeoutMs: usualMs = defaultTimeoutMs,
    ...outbound
  } = clientFields(options, 'createApiClient')
  const all =
    url === undefined && urls.length > 0 ? urls : [baseUrl(url, 'createApiClient.url'), ...urls]
  const transport = new ApiTransport([...new Set(all)], new Outbound(outbound, proxyVariables()))
  const methods = Object.entries(apiMethods).map(([name, method]) => [
    name,
    async (request: { waitSeconds?: number } = {}, given: ApiCallOptions = {}) => {
      const {
        idempotencyKey = retryIdPrefix + crypto.randomUUID(),
        signal,
        timeoutMs
      } = callFields(given, name)
      const waitMs = name === 'sync' ? 1_000 * (request.waitSeconds ?? syncWaitSeconds) : 0
      const headers = {
        authorization: `Bearer ${key}`,
        'content-type': 'application/json',
        ...(method.hasKey && { 'idempotency-key': idempotencyKey })
      }
      return await transport.call({
        path: method.path,
        headers,
        body: jsonOf(request, name),
        // A handler decides by itself whether it runs a request twice.
        isRepeatable: name !== 'request',
        signal,
        timeoutMs: timeoutMs ?? usualMs + waitMs
      })
    }
  ])
  return Object.fromEntries(methods)
}

/**
 * The variables by which Node's `fetch` selects a proxy; none unless the process has opted in.
 * A back end often has `HTTPS_PROXY` for the internet, which must not get its calls and its key.
 */
function proxyVariables(): NodeJS.ProcessEnv {
  const envOf = (agent: object): NodeJS.ProcessEnv | undefined =>
    (agent as { options?: http.AgentOptions }).options?.proxyEnv
  const env = envOf(https.globalAgent) ?? envOf(http.globalAgent) ?? {}
  return { ...env, HTTPS_PROXY: env.HTTPS_PROXY || env.http_proxy || env.HTTP_PROXY }
}

function jsonOf(request: unknown, name: string): string {
  try {
    return JSON.stringify(request)
  } catch (cause) {
    throw new RingsetError('INVALID_ARGUMENT', `the request of ${name} is not JSON`, {}, cause)
  }
}
