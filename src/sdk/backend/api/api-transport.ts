/*
 * Carries the calls of the typed client to the API servers, and retries them.
 *
 * It speaks HTTP/1.1, where a connection has one call at a time. With HTTP/2, a proxy that ends a
 * connection, or a connection that goes silent, takes all concurrent calls with it.
 *
 * `api_transport.py` is the same policy for Python. One table of cases tests both.
 */

import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { TLSSocket } from 'node:tls'
import { backoffMs, RingsetError, retryIdMs, withJitter } from '@ringset/base'
import { pause, signalWithTimeout } from '@ringset/base/async'
import type { Outbound } from '../../client/node/outbound.ts'
import { type Failure, networkFailure, resultOf } from './api-failures.ts'

export interface ApiRequest {
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
  /** Whether it may be sent again after an attempt with an unknown outcome. */
  readonly isRepeatable: boolean
  readonly signal: AbortSignal | undefined
  readonly timeoutMs: number
}

const retryMs = { first: 100, max: 2_000 }

/** Sends all calls to one URL, and moves on to the next when that one fails. */
export class ApiTransport {
  readonly #urls: readonly string[]
  readonly #outbound: Outbound
  #current: string

  /** @param urls distinct URLs without a trailing slash; at least one. */
  constructor(urls: readonly string[], outbound: Outbound) {
    this.#urls = urls
    this.#outbound = outbound
    this.#current = urls[0]!
  }

  /** Resolves with the response. Rejects with an error whose outcome covers all attempts. */
  async call(request: ApiRequest): Promise<unknown> {
    const signal = signalWithTimeout(request.signal, request.timeoutMs)
    const endMs = performance.now() + request.timeoutMs
    const repeatUntilMs = request.isRepeatable ? performance.now() + retryIdMs / 2 : 0
    const tried = new Set<string>()
    const unusable = new Set<string>()
    let url: string | undefined = this.#current
    let hasEffect = false
    let last: RingsetError | undefined
    for (let pauses = 0; !signal.aborted;) {
      const result = await this.#attempt(url, request, signal)
      if ('answer' in result) return result.answer
      const { error, next } = result
      hasEffect ||= error.outcome === 'unknown'
      if (request.signal?.aborted) break
      // An attempt that the timeout cut off before it was sent says less than the one before.
      if (!signal.aborted || last === undefined || error.outcome === 'unknown') last = error
      if (next === 'stop') break
      tried.add(url)
      if (next === 'drop') unusable.add(url)
      if (next !== 'wait') url = this.#leave(url, unusable)
      if (url === undefined) break
      const askedMs = Number(error.facts.retryAfterMs ?? 0)
      const delayMs = tried.has(url) ? Math.max(askedMs, ownDelayMs(pauses++)) : 0
      if (performance.now() + delayMs > (hasEffect ? Math.min(endMs, repeatUntilMs) : endMs)) break
      if (delayMs > 0) await pause(delayMs, signal)
    }
    const error = request.signal?.aborted
      ? new RingsetError('CANCELLED')
      : (last ?? new RingsetError('TIMEOUT'))
    // A refusal of the last attempt does not undo an earlier attempt.
    throw new RingsetError(error.code, error.message, { ...error.facts, hasEffect }, error.cause)
  }

  /** Returns the next usable URL, which later calls then also begin with. */
  #leave(url: string, unusable: ReadonlySet<string>): string | undefined {
    const after = this.#urls.indexOf(url) + 1
    const inTurn = [...this.#urls.slice(after), ...this.#urls.slice(0, after)]
    const next = inTurn.find(other => !unusable.has(other))
    // A concurrent call may have moved on already.
    if (this.#current === url) this.#current = next ?? url
    return next
  }

  async #attempt(
    url: string,
    { path, headers, body }: ApiRequest,
    signal: AbortSignal
  ): Promise<{ readonly answer: unknown } | Failure> {
    let isSent = false
    const onConnected = (): void => {
      isSent = true
    }
    try {
      const sent = this.#outbound.request(new URL(url + path), { method: 'POST', headers, signal })
      sent.on('error', () => {})
      sent.once('socket', (socket: Socket) => {
        // An agent may hand over a socket that is still connecting, or a tunnel before its
        // handshake.
        const isSecure = socket instanceof TLSSocket
        if (isSecure ? socket.getFinished() : !socket.connecting) onConnected()
        else socket.once(isSecure ? 'secureConnect' : 'connect', onConnected)
      })
      const [response] = (await once(sent.end(body), 'response', { signal })) as [IncomingMessage]
      return resultOf(url, response, await text(response))
    } catch (cause) {
      return networkFailure(url, cause, { isSent, isLate: signal.aborted })
    }
  }
}

function ownDelayMs(pauses: number): number {
  return withJitter(backoffMs(pauses, retryMs.first, retryMs.max), Math.random())
}
