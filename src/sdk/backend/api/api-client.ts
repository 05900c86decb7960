/* A typed client for the server API, over HTTP. Its types are generated from api.proto. */

import {
  backoffMs,
  type ErrorCode,
  errorCodes,
  RingsetError,
  retryIdMs,
  retryIdPrefix,
  withJitter
} from '@ringset/base'
import { pause, signalWithTimeout } from '@ringset/base/async'
import { parseJson } from '@ringset/base/input'
import { retryAfterMsOf } from '@ringset/net/portable'
import * as rules from '@ringset/protocol/arguments'
import { apiMethods } from './api-methods.gen.ts'
import type { Methods, Problem } from './api-types.gen.ts'

/** The options of `createApiClient`. */
export interface ApiClientOptions {
  /** The address of an API server or its load balancer, without `/v1`. */
  readonly url: string
  /** An API key, a bot's key or a user's connect token. */
  readonly key: string
  /** The default timeout of a call, including its retries. Default: 30 s. */
  readonly timeoutMs?: number | undefined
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

type Method = (typeof apiMethods)[keyof typeof apiMethods]

/** One failed attempt. `mayRetry` does not take the attempt's outcome into account. */
interface Failure {
  readonly error: RingsetError
  readonly mayRetry: boolean
}

const defaultTimeoutMs = 30_000
/** How long `sync` waits for events by default. The timeout begins after that wait. */
const syncWaitSeconds = 50
const retryMs = { first: 100, max: 2_000 }
/** With these errors no connection was made, so the request was not sent. */
const dialErrors = ['ECONNREFUSED', 'ENOTFOUND', 'EAI_AGAIN', 'UND_ERR_CONNECT_TIMEOUT']

const headerValue = rules.parsed('printable ASCII', text => /^[ -~]+$/.exec(text)![0])
const timeout = rules.optional(rules.durationMs)
const clientFields = rules.fields({
  url: rules.parsed('an http or https URL', text => /^https?:$/.exec(new URL(text).protocol)![0]),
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
    key,
    timeoutMs: usualMs = defaultTimeoutMs
  } = clientFields(options, 'createApiClient')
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
      const init = { method: 'POST', headers, body: jsonOf(request, name) }
      const address = url.replace(/\/+$/, '') + method.path
      return await call(method, address, init, { signal, timeoutMs: timeoutMs ?? usualMs + waitMs })
    }
  ])
  return Object.fromEntries(methods)
}

function jsonOf(request: unknown, name: string): string {
  try {
    return JSON.stringify(request)
  } catch (cause) {
    throw new RingsetError('INVALID_ARGUMENT', `the request of ${name} is not JSON`, {}, cause)
  }
}

async function call(
  method: Method,
  url: string,
  init: RequestInit,
  { signal: own, timeoutMs }: { signal: AbortSignal | undefined; timeoutMs: number }
): Promise<unknown> {
  const signal = signalWithTimeout(own, timeoutMs)
  const endMs = performance.now() + timeoutMs
  // A handler decides by itself whether it runs a request twice.
  const repeatUntilMs = method === apiMethods.request ? 0 : performance.now() + retryIdMs / 2
  let hasEffect = false
  let last: RingsetError | undefined
  for (let failures = 0; !signal.aborted; failures++) {
    const result = await attempt(url, { ...init, signal })
    if ('answer' in result) return result.answer
    hasEffect ||= result.error.outcome === 'unknown'
    last = signal.aborted ? undefined : result.error
    const askedMs = Number(result.error.facts.retryAfterMs ?? 0)
    const ownMs = withJitter(backoffMs(failures, retryMs.first, retryMs.max), Math.random())
    const delayMs = Math.max(askedMs, ownMs)
    const isSafe = !hasEffect || performance.now() + delayMs < repeatUntilMs
    if (!result.mayRetry || !isSafe || performance.now() + delayMs > endMs) break
    await pause(delayMs, signal)
  }
  const error = own?.aborted ? new RingsetError('CANCELLED') : (last ?? new RingsetError('TIMEOUT'))
  // A refusal of the last attempt does not undo an earlier attempt.
  throw new RingsetError(error.code, error.message, { ...error.facts, hasEffect }, error.cause)
}

async function attempt(url: string, init: RequestInit): Promise<{ answer: unknown } | Failure> {
  try {
    const response = await fetch(url, { ...init, redirect: 'manual' })
    const body = parseJson<Partial<Problem> | null>(await response.text())
    if (response.ok && typeof body === 'object' && body !== null) return { answer: body }
    return typeof body?.code === 'string' ? failureOf(body as Problem) : proxyFailure(response)
  } catch (cause) {
    const { code = '' } = ((cause as Error | undefined)?.cause ?? {}) as { code?: string }
    const facts = { hasEffect: !dialErrors.includes(code) }
    const text = `no response from ${new URL(url).origin} ${code}`.trim()
    return { error: new RingsetError('UNREACHABLE', text, facts, cause), mayRetry: true }
  }
}

/** A code of a later release becomes INTERNAL, with its name in the fact `code`. */
function failureOf({
  code,
  detail,
  status,
  reason,
  outcome,
  retry,
  retryAfterMs
}: Problem): Failure {
  const known = Object.hasOwn(errorCodes, code) ? (code as ErrorCode) : 'INTERNAL'
  const facts = { code, status, reason, retryAfterMs, hasEffect: outcome !== 'not-done' }
  return { error: new RingsetError(known, detail, facts), mayRetry: retry === true }
}

/** A response that does not come from an API server. Only a 4xx proves that none got the call. */
function proxyFailure({ status, headers }: Response): Failure {
  const known: Record<number, ErrorCode> = { 413: 'REQUEST_TOO_LARGE', 429: 'RATE_LIMITED' }
  const retryAfterMs = retryAfterMsOf(headers.get('retry-after'))
  const facts = { status, retryAfterMs, hasEffect: status < 400 || status >= 500 }
  const text = `status ${status}, but not from an API server: check the URL and its proxy`
  const error = new RingsetError(known[status] ?? 'UNREACHABLE', text, facts)
  return { error, mayRetry: status === 429 || status >= 500 }
}
