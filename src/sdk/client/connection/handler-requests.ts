import { errorCodes, RingsetError } from '@ringset/base'
import { platformBytes } from '@ringset/base/encoding'
import * as rules from '@ringset/protocol/arguments'
import {
  dataShape,
  exactJson,
  exactValue,
  handlerLimits,
  isHandlerName,
  resultShape
} from '@ringset/protocol/features'
import { admitJson, type PayloadOf } from '@ringset/protocol/packets'
import type { HandlerRequestOptions } from '../api.ts'
import { isHttpMethod } from '../client-arguments.ts'
import { aborted, refuseIfAborted } from '../client-ended.ts'
import { onAbort } from '../promises.ts'

/**
 * The maximum number of in-flight requests per client. Excess requests queue here, so that they do
 * not delay messages.
 */
const requestsAtOnce = 16
/**
 * The request size that counts as one unit of the window. Large requests use several units, because
 * messages queue behind their data.
 */
const placeBytes = 16 * 1024
/** How long a refused request keeps occupying the window, so that refusals are never charged. */
const refusedMs = 200
/** @limit Handlers: requests waiting in a client → `OVERLOADED` */
const waitingMax = 1_000
const retryMs = 100

/** Sends one attempt. Rejects with UNREACHABLE or NOT_CONNECTED if it was not sent. */
export type Attempt = (request: PayloadOf<'REQUEST'>) => Promise<PayloadOf<'REQUEST_OK'>>

export const handlerName: rules.Rule<string> = (value, name) => {
  if (typeof value === 'string' && isHandlerName(value) && !isHttpMethod(value)) return value
  throw rules.invalid(name, 'up to 64 letters, digits, _ and -, with dots between words', value)
}

const optionFields = rules.fields({
  signal: rules.optional(rules.signal),
  timeoutMs: rules.optional(rules.integer(1, handlerLimits.timeoutMs), 10_000),
  key: rules.optional(rules.text(handlerLimits.idBytes))
})

/** Encodes a request's data. Throws INVALID_ARGUMENT, BODY_TOO_LARGE and REQUEST_TOO_LARGE. */
function encoded(data: unknown): Buffer {
  let json: string
  try {
    json = exactJson(data)
  } catch (cause) {
    const text = `request.data must be a JSON value: ${(cause as Error).message}`
    throw new RingsetError('INVALID_ARGUMENT', text, { argument: 'request.data' }, cause)
  }
  const bytes = rules.body(json, 'request.data')
  if (bytes.length > handlerLimits.dataBytes) {
    const text = `the data exceeds ${handlerLimits.dataBytes} bytes`
    throw new RingsetError('BODY_TOO_LARGE', text)
  }
  admitJson(json, dataShape)
  return bytes
}

/** Decodes a handler's result. Throws HANDLER_REFUSED and HANDLER_FAILED. */
function decoded({ reason, data }: PayloadOf<'REQUEST_OK'>): unknown {
  if (reason !== '') {
    const text = platformBytes.decode(data, 0, data.length)
    throw new RingsetError('HANDLER_REFUSED', text || reason, { reason })
  }
  try {
    return exactValue(data, resultShape)
  } catch (cause) {
    throw new RingsetError(
      'HANDLER_FAILED',
      'the result cannot be serialized without loss',
      {},
      cause
    )
  }
}

/**
 * Decides whether a request is retried (ADR 288). After an attempt that may have arrived, a request
 * without a key only asks for the result of that attempt. The gateway limits a key's retries.
 */
export class Retries {
  readonly #hasKey: boolean
  #losses = 0

  constructor(hasKey: boolean) {
    this.#hasKey = hasKey
  }

  /** The mode of the next attempt. */
  get mode(): PayloadOf<'REQUEST'>['mode'] {
    return this.#hasKey ? 'keyed' : this.#losses > 0 ? 'recover' : 'once'
  }

  /** Returns the delay in ms before the next attempt, or the error with which the request fails. */
  after(error: RingsetError, leftMs: number): number | RingsetError {
    const { code, outcome, facts } = error
    if (code === 'HANDLER_LOST') this.#losses++
    const waitMs = Number(facts.retryAfterMs) || retryMs
    const isPassing = errorCodes[code].retry || code === 'NOT_CONNECTED'
    const isOver =
      code === 'TIMEOUT' ||
      code === 'CANCELLED' ||
      (code === 'NO_HANDLER' && (this.#losses === 0 || !this.#hasKey)) ||
      // If the loss is recoverable, only the connection to the gateway was lost, and the instance
      // may have the result.
      (code === 'HANDLER_LOST' && !this.#hasKey && !facts.isRecoverable)
    if (!isOver && isPassing && waitMs < leftMs) return waitMs
    const hidesDoubt =
      this.#losses > 0 && outcome === 'not-done' && code !== 'IDEMPOTENCY_KEY_REUSED'
    return hidesDoubt ? new RingsetError('HANDLER_LOST', '', {}, error) : error
  }
}

/** Requests the result of a handler, and retries the request where that is safe. */
export async function requestHandler(
  attempt: Attempt,
  name: string,
  data: unknown,
  options: HandlerRequestOptions
): Promise<unknown> {
  const { key, signal, timeoutMs } = optionFields(options, 'request.options')
  const id = key ?? crypto.getRandomValues(new Uint32Array(3)).join('-')
  const request = { name: handlerName(name, 'request.name'), id, data: encoded(data) }
  const deadlineAtMs = performance.now() + timeoutMs
  const leftMs = (): number => Math.ceil(deadlineAtMs - performance.now())
  const retries = new Retries(key !== undefined)
  for (;;) {
    if (signal?.aborted) throw aborted(signal)
    const { mode } = retries
    const result = await attempt({ ...request, mode, timeoutMs: Math.max(leftMs(), 1) }).catch(
      error => (error instanceof RingsetError ? error : Promise.reject(error))
    )
    if (!(result instanceof RingsetError)) return decoded(result)
    const waitMs = retries.after(result, leftMs())
    if (waitMs instanceof RingsetError) throw waitMs
    await new Promise(resolve => setTimeout(resolve, waitMs))
  }
}

/** Limits the count and total size of a client's in-flight attempts. */
export class AttemptWindow {
  /** The attempts waiting for room in the window, oldest first. */
  readonly #waiting = new Set<{ readonly places: number; begin(): void }>()
  #free = requestsAtOnce

  /**
   * Runs an attempt once the window has room. Rejects with OVERLOADED if there is no room before
   * the deadline, and with CANCELLED.
   */
  async run(
    request: PayloadOf<'REQUEST'>,
    signal: AbortSignal | undefined,
    attempt: Attempt
  ): Promise<PayloadOf<'REQUEST_OK'>> {
    const deadlineAtMs = performance.now() + request.timeoutMs
    const places = Math.ceil(request.data.length / placeBytes)
    if (this.#waiting.size === 0 && places <= this.#free) this.#free -= places
    else await this.#turn(places, request.timeoutMs, signal)
    let isRefused = false
    try {
      const timeoutMs = Math.max(Math.ceil(deadlineAtMs - performance.now()), 1)
      return await attempt({ ...request, timeoutMs })
    } catch (error) {
      isRefused = ['OVERLOADED', 'RATE_LIMITED'].includes((error as RingsetError).code)
      throw error
    } finally {
      if (isRefused) setTimeout(() => this.#release(places), refusedMs)
      else this.#release(places)
    }
  }

  #turn(places: number, timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    const overload = (): RingsetError =>
      new RingsetError('OVERLOADED', 'too many earlier requests are still pending', {
        retryAfterMs: timeoutMs
      })
    return new Promise((resolve, reject) => {
      refuseIfAborted(signal)
      if (this.#waiting.size >= waitingMax) throw overload()
      const end = (error?: RingsetError): void => {
        this.#waiting.delete(waiting)
        clearTimeout(timer)
        unwatch()
        if (error) {
          reject(error)
          // The next request may be smaller, so it may fit now.
          this.#release(0)
        } else resolve()
      }
      const waiting = { places, begin: end }
      const timer = setTimeout(() => end(overload()), timeoutMs)
      const unwatch = onAbort(signal, end)
      this.#waiting.add(waiting)
    })
  }

  #release(places: number): void {
    this.#free += places
    for (const next of this.#waiting) {
      if (next.places > this.#free) return
      this.#free -= next.places
      next.begin()
    }
  }
}
