import { type ErrorCode, errorCodes, RingsetError } from '@ringset/base'
import { pause, signalWithTimeout } from '@ringset/base/async'
import { parseJson } from '@ringset/base/input'
import { isBusyStatus, retryAfterMsOf } from '@ringset/net/portable'
import { isUid } from '@ringset/protocol'
import type { Fetch, HttpMethod, HttpSender, RequestOptions } from '../api.ts'
import { aborted } from '../client-ended.ts'
import { busyDelayMs } from './busy-server.ts'

/** The entry point's response to a sign-in. */
export interface SignedIn {
  readonly uid: string
  /** Connect token for the gateways. */
  readonly token: string
  readonly expiresInMs: number
  /** The secret used to obtain new tokens. */
  readonly renewal: string
  readonly gateways: readonly string[]
  readonly fallbacks: readonly string[]
  readonly relays?: readonly string[]
  /** Whether the entry point is in a drained zone. */
  readonly isDrained?: boolean
}

/**
 * The credentials that a user presents. The entry point's `GET /v1/sign-in` tells which fields it
 * needs.
 */
interface Proof {
  readonly user: string
  readonly password: string | undefined
  readonly credential: string | undefined
  readonly deviceKey?: string | undefined
  readonly deviceName?: string | undefined
}

type Gateways = Pick<SignedIn, 'gateways' | 'fallbacks' | 'relays' | 'isDrained'>
type Fields = Readonly<Record<string, unknown>>

const signInTimeoutMs = 5_000
/** The timeout for a password sign-in, which may wait in two queues at the entry point. */
export const passwordTimeoutMs = 20_000
/**
 * The number of retries after an isolated server refuses a request. The request had no effect, and
 * a retry may reach another server behind the same hostname.
 */
const isolatedRetries = 2
const logoutTimeoutMs = 2_000
const pingTimeoutMs = 2_000
/**
 * Proxy errors that are caused by the request itself. Other proxy responses mean NO_ENTRY_POINT.
 */
const proxyCodes: Partial<Record<number, ErrorCode>> = {
  413: 'REQUEST_TOO_LARGE',
  414: 'REQUEST_TOO_LARGE',
  429: 'RATE_LIMITED',
  431: 'REQUEST_TOO_LARGE'
}
/** After these errors, a request has had no effect or is idempotent. */
const busyCodes: readonly ErrorCode[] = [
  'RATE_LIMITED',
  'OVERLOADED',
  'TOO_MANY_CONNECTIONS',
  'NO_ENTRY_POINT'
]

/** The HTTP calls of an entry point. `GET /v1/openapi.json` describes them. */
export class EntryApi {
  readonly #urls: readonly string[]
  readonly #schemes: string
  readonly #room: () => string | undefined
  readonly #fetch: Fetch | undefined
  #position = 0
  #connecting = new AbortController()

  /**
   * @param urls the URLs of the entry points of one cluster.
   * @param schemes the schemes of the gateway addresses that this client can use.
   * @param room returns the room that the client listens to, which influences the choice of
   *   gateway.
   * @param ownFetch a replacement for the standard `fetch`.
   */
  constructor(
    urls: string | readonly string[],
    schemes: readonly string[],
    room = (): string | undefined => undefined,
    ownFetch?: Fetch
  ) {
    this.#fetch = ownFetch
    this.#room = room
    this.#urls = [urls].flat().map(url => url.replace(/\/+$/, ''))
    this.#schemes = schemes.join(',')
  }

  /** Rejects with SIGN_IN_REFUSED, TOKEN_EXPIRED (of the credential), NO_ENTRY_POINT … */
  login(proof: Proof): Promise<SignedIn> {
    return this.#post('login', proof, proof.password ? passwordTimeoutMs : signInTimeoutMs)
  }

  /** Rejects with BAD_TOKEN, TOKEN_EXPIRED or TOKEN_REVOKED if the user must sign in again. */
  renew(renewal: string, rotates = false): Promise<SignedIn> {
    return this.#post('token', { renewal, rotates })
  }

  /** Ends the sign-in of a renewal secret. */
  async logout(renewal: string): Promise<void> {
    const options = { body: { renewal }, idempotent: true }
    await this.call('POST', 'logout', { ...options, signal: AbortSignal.timeout(logoutTimeoutMs) })
  }

  gateways(token: string): Promise<Gateways> {
    const query = { schemes: this.#schemes, room: this.#room() }
    const options = { query, timeoutMs: signInTimeoutMs, signal: this.#connecting.signal }
    return this.#call<Gateways>('GET', 'gateways', options, token, isGateways)
  }

  /** Rejects with NO_ENTRY_POINT if there is no response. */
  async ping(): Promise<void> {
    const options = { timeoutMs: pingTimeoutMs, signal: this.#connecting.signal }
    await this.#call('GET', 'sign-in', options, undefined).catch(error => {
      if (error.code === 'NO_ENTRY_POINT') throw error
    })
  }

  /** Aborts the pending calls of `login`, `renew`, `gateways` and `ping`. */
  cancel(): void {
    this.#connecting.abort()
    this.#connecting = new AbortController()
  }

  /** The URL of the entry point in use. */
  get url(): string {
    return this.#urls[this.#position]!
  }

  /** Tries each entry point, and again with backoff while they are busy. See `EntryClient`. */
  async call<T>(
    method: HttpMethod,
    path: string,
    options: RequestOptions,
    token?: string
  ): Promise<T> {
    for (let retries = 0; ; retries++) {
      try {
        return await this.#call(method, path, options, token)
      } catch (error) {
        const { code, facts } = error as RingsetError
        // Do not retry with a custom sender, whose body may be readable only once.
        if (!busyCodes.includes(code) || !isBusyStatus(facts.status) || options.send) throw error
        const delayMs = busyDelayMs(retries, Number(facts.retryAfterMs))
        if (delayMs === undefined) throw error
        await pause(delayMs, options.signal)
      }
    }
  }

  /**
   * Sends a request to the entry points.
   * @param isValid validates a response that contains `Gateways`, since the client retains them.
   */
  async #call<T>(
    method: HttpMethod,
    path: string,
    options: RequestOptions,
    token: string | undefined,
    isValid?: (answer: Fields) => boolean
  ): Promise<T> {
    const { idempotent = method !== 'POST' && method !== 'PATCH' } = options
    for (let attempts = 1; ; attempts++) {
      const position = this.#position
      const url = `${this.url}/v1/${path}${queryOf(options)}`
      const leave = (): void => {
        // A concurrent request may already have advanced to the next entry point.
        if (position === this.#position) this.#position = (position + 1) % this.#urls.length
      }
      try {
        const answer = (await send(method, url, options, token, this.#fetch)) as T
        if (isValid?.((answer ?? {}) as Fields) === false) throw refusal(url, 200, undefined, 0)
        if (isValid && (answer as Gateways).isDrained) leave()
        return answer
      } catch (thrown) {
        const error = thrown as RingsetError
        const isOfEntry = error.code === 'NO_ENTRY_POINT' || error.facts?.status === 503
        if (isOfEntry) leave()
        if (isOfEntry && !idempotent && mayHaveArrived(error))
          throw new RingsetError('TIMEOUT', error.message, error.facts, error)
        const extra = attempts - this.#urls.length
        const isIsolated = error.facts?.reason === 'isolated' && !options.send
        if (extra < 0 ? !isOfEntry : !isIsolated || extra >= isolatedRetries) throw error
      }
    }
  }

  #post(path: string, fields: object, timeoutMs = signInTimeoutMs): Promise<SignedIn> {
    const body = { ...fields, schemes: this.#schemes, room: this.#room() }
    const options = { body, idempotent: true, timeoutMs, signal: this.#connecting.signal }
    return this.#call<SignedIn>('POST', path, options, undefined, isSignedIn)
  }
}

const isText = (value: unknown): value is string =>
  typeof value === 'string' && value.isWellFormed()

function isGateways({ gateways, fallbacks, relays = [] }: Fields): boolean {
  return [gateways, fallbacks, relays].every(list => Array.isArray(list) && list.every(isText))
}

function isSignedIn(answer: Fields): boolean {
  const { uid, token, renewal, expiresInMs } = answer
  const hasSecrets = isText(token) && isText(renewal) && typeof expiresInMs === 'number'
  return isText(uid) && isUid(uid) && hasSecrets && isGateways(answer)
}

async function send(
  method: HttpMethod,
  url: string,
  options: RequestOptions,
  token: string | undefined,
  request: Fetch = fetch
): Promise<unknown> {
  const { signal } = options
  const authorization = token === undefined ? '' : `Bearer ${token}`
  const sent =
    options.send?.(url, authorization) ?? fetchText(method, url, options, authorization, request)
  const { status, text, retryAfter } = await sent.catch(cause => {
    throw signal?.aborted ? aborted(signal) : noAnswer(url, cause)
  })
  // The result is undefined if the body is a proxy's error page.
  const answer = parseJson(text)
  if (status === 204 || (status < 300 && typeof answer === 'object' && answer !== null))
    return answer
  throw refusal(url, status, answer, retryAfterMsOf(retryAfter))
}

async function fetchText(
  method: HttpMethod,
  url: string,
  { body, signal, timeoutMs = 10_000, keepalive = false }: RequestOptions,
  authorization: string,
  request: Fetch
): ReturnType<HttpSender> {
  const isJson = body !== undefined && !(body instanceof Blob)
  const response = await request(url, {
    method,
    keepalive,
    headers: {
      ...(authorization !== '' && { authorization }),
      ...(isJson && { 'content-type': 'application/json' })
    },
    body: isJson ? JSON.stringify(body) : ((body as Blob | undefined) ?? null),
    signal: signal
      ? signalWithTimeout(signal, timeoutMs)
      : AbortSignal.timeout(Math.ceil(timeoutMs))
  })
  const retryAfter = response.headers.get('retry-after')
  return { status: response.status, text: await response.text(), retryAfter }
}

function noAnswer(url: string, cause: unknown): RingsetError {
  const text = `no response from ${url}: ${reasonOf(cause)}`
  return new RingsetError('NO_ENTRY_POINT', text, { url }, cause)
}

function queryOf({ query = {} }: RequestOptions): string {
  const pairs = Object.entries(query).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}=${encodeURIComponent(value)}`]
  )
  return pairs.length === 0 ? '' : `?${pairs.join('&')}`
}

/** Whether the request may have reached the server. Browsers do not reveal why a request failed. */
function mayHaveArrived(error: RingsetError): boolean {
  if (error.code !== 'NO_ENTRY_POINT') return error.outcome === 'unknown'
  const status = Number(error.facts.status ?? 0)
  const isRefused = status >= 400 && status < 500
  return !isRefused && !error.message.includes('ECONNREFUSED')
}

/** Extracts the reason from `cause`, because Node reports every failure as `fetch failed`. */
function reasonOf(error: unknown): string {
  const { cause } = error as { readonly cause?: { message?: string; code?: string } | undefined }
  return cause?.message || cause?.code || `${error}`
}

function refusal(url: string, status: number, answer: unknown, headerMs: number): RingsetError {
  const { code, message, remedy, retryAfterMs, ticket, reason } = (answer ?? {}) as Fields
  const facts = {
    url,
    status,
    retryAfterMs: typeof retryAfterMs === 'number' ? retryAfterMs : headerMs,
    ...(typeof ticket === 'string' && { ticket }),
    ...(typeof reason === 'string' && { reason })
  }
  const isWrongUrl = status === 404 && (code ?? 'BAD_REQUEST') === 'BAD_REQUEST' && !reason
  if (isWrongUrl || status < 300) {
    return new RingsetError('NO_ENTRY_POINT', `there is no entry point at ${url}`, facts)
  }
  if (typeof code === 'string' && Object.hasOwn(errorCodes, code)) {
    const all = { ...facts, ...(typeof remedy === 'string' && { remedy }) }
    return new RingsetError(code as ErrorCode, typeof message === 'string' ? message : '', all)
  }
  const proxyCode = proxyCodes[status] ?? 'NO_ENTRY_POINT'
  const hint = status === 407 ? ': it requires a valid user name and password' : ''
  return new RingsetError(proxyCode, `a proxy at ${url} returned status ${status}${hint}`, facts)
}
