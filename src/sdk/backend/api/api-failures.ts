/* Decides what an attempt to call the server API means: its error, outcome and next step. */

import type { IncomingMessage } from 'node:http'
import { type ErrorCode, errorCodes, RingsetError, reasonOf } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import { retryAfterMsOf } from '@ringset/net/portable'
import type { Problem } from './api-types.gen.ts'

/** One failed attempt. */
export interface Failure {
  readonly error: RingsetError
  /**
   * What could help, if the outcome allows a retry:
   * - `stop`: nothing, because every server would refuse the call.
   * - `wait`: the same URL, later.
   * - `move`: another URL, or this one later.
   * - `drop`: only another URL, because this one is configured wrongly.
   */
  readonly next: 'stop' | 'wait' | 'move' | 'drop'
}

const problemType = 'urn:ringset:error:'
const urlRemedy =
  'Check the URL: it must lead to an API server, or to `/api` at the public address.'

/** The errors of Node.js that no retry can cure, by their codes, and what does cure them. */
const lastingErrors: readonly (readonly [RegExp, string])[] = [
  [
    /CERT|^UNABLE_TO_|^INVALID_(CA|PURPOSE)$/,
    "Check the server's certificate and the hostname. For a private CA, pass the option `ca` or set NODE_EXTRA_CA_CERTS."
  ],
  [
    /^EPROTO$|^ERR_SSL_(WRONG_VERSION|PACKET_LENGTH|UNSUPPORTED_PROTOCOL|.*ALERT_(PROTOCOL|HANDSHAKE|UNRECOGNIZED))/,
    'Check the scheme and the port of the URL: a port without TLS needs `http://`.'
  ],
  [/^HPE_INVALID_CONSTANT$/, urlRemedy],
  [/^ERR_INVALID_PROTOCOL$/, 'Pass an `agent` that supports the scheme of the URL.']
]

/**
 * An attempt that got no complete response.
 * @param isSent whether a connection was ready for the request, so that it may have left.
 * @param isLate whether the call's timeout ended the attempt.
 */
export function networkFailure(
  url: string,
  cause: unknown,
  { isSent, isLate }: { readonly isSent: boolean; readonly isLate: boolean }
): Failure {
  const { code = '' } = cause as NodeJS.ErrnoException
  const remedy = lastingErrors.find(([codes]) => codes.test(code))?.[1]
  const reason = isLate ? 'timed out' : reasonOf(cause).trim()
  const text = `${isSent ? 'no response from' : 'cannot connect to'} ${url}: ${reason}`
  const facts = { url, hasEffect: isSent, ...(remedy && { remedy }) }
  const error = new RingsetError(isLate && isSent ? 'TIMEOUT' : 'UNREACHABLE', text, facts, cause)
  return { error, next: remedy ? 'drop' : 'move' }
}

/** The meaning of a complete response. */
export function resultOf(
  url: string,
  response: IncomingMessage,
  content: string
): { readonly answer: unknown } | Failure {
  const body = parseJson<Partial<Problem> | null>(content)
  const isObject = typeof body === 'object' && body !== null && !Array.isArray(body)
  if (isObject && response.statusCode === 200) return { answer: body }
  // Proxies have errors in JSON too, often with a field `code`.
  const isProblem = isObject && body.type === `${problemType}${body.code}`
  return isProblem ? problemFailure(body as Problem) : proxyFailure(url, response)
}

/** A code of a later release becomes INTERNAL, with its name in the fact `code`. */
function problemFailure(problem: Problem): Failure {
  const { code, detail, status, reason, outcome, retry, retryAfterMs, remedy } = problem
  const known = Object.hasOwn(errorCodes, code) ? (code as ErrorCode) : 'INTERNAL'
  const facts = { code, status, reason, retryAfterMs, remedy, hasEffect: outcome !== 'not-done' }
  const error = new RingsetError(known, detail, facts)
  // A server that is stopping or cut off from the cluster answers 503, while the others work.
  return { error, next: retry !== true ? 'stop' : status === 503 ? 'move' : 'wait' }
}

/** A response that is not from an API server. Only a 3xx or 4xx proves that none ran the call. */
function proxyFailure(url: string, { statusCode, headers }: IncomingMessage): Failure {
  const status = statusCode!
  const retryAfterMs = retryAfterMsOf(headers['retry-after'])
  const facts = { url, status, retryAfterMs, hasEffect: status < 300 || status >= 500 }
  const failure = (code: ErrorCode, next: Failure['next'], remedy?: string): Failure => {
    // The query of a redirect can hold a secret.
    const target = headers.location?.replace(/[?#].*/, '').replace(/\/\/[^/]*@/, '//')
    const what = target ? `a redirect to ${target}` : `status ${status}`
    const text = `${url} answered with ${what}, which is not from an API server`
    return { error: new RingsetError(code, text, { ...facts, ...(remedy && { remedy }) }), next }
  }
  if (status === 413) return failure('REQUEST_TOO_LARGE', 'stop')
  if (status === 429)
    return failure('RATE_LIMITED', 'wait', "Retry later, or raise the proxy's limit.")
  const isTemporary = status === 408 || (status >= 500 && status !== 501)
  return isTemporary ? failure('UNREACHABLE', 'move') : failure('UNREACHABLE', 'drop', urlRemedy)
}
