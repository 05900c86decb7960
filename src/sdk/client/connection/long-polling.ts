import { backoffMs, RingsetError, withJitter } from '@ringset/base'
import { pause, signalWithTimeout } from '@ringset/base/async'
import { platformBytes } from '@ringset/base/encoding'
import {
  dropBytes,
  encodePollingRequest,
  exchangeFields,
  firstBytes,
  isBusyStatus,
  offsetBytes,
  pollingContentType,
  pollingDataBytes,
  pollingHeader,
  pollingHeaderDataBytes,
  pollingOperations,
  pollingParameter,
  pollingStatuses,
  readOffset,
  retryAfterMsOf,
  secretBytes,
  type Transport,
  type TransportOwner,
  type WriteTurn
} from '@ringset/net/portable'
import { busyDelayMs, refusedDial } from './busy-server.ts'
import type { PollingHttp, PollingPlace, PollingRequest, PollingResponse } from './polling-http.ts'

const openTimeoutMs = 5_000
/**
 * The timeout for a request. It covers `pollingWaitMs`, and the time for the data on a slow link.
 */
const requestTimeoutMs = 45_000
/** Delays before a failed request is retried. The connection ends after the last attempt. */
const retryDelaysMs = [0, 100, 400]
/** The maximum attempts for a request that reaches other gateways too old to forward it. */
const misdirectedMax = 24
const misdirectedDelaysMs = [10, 200] as const
/** A request that fails after this long was cut off by a proxy, and does not count as a failure. */
const cutByProxyMs = 2_000
/** The maximum size of a request that outlives its page. Browsers limit such requests. */
const keepaliveBytes = 8_192
/** The pause after an empty response, for a connection that is not allowed to hold a socket. */
const briefPauseMs = 750

/**
 * Connects by HTTP long polling to the gateway with this `ws://` or `wss://` address. Rejects with
 * UNREACHABLE or RATE_LIMITED.
 * @param turn the `WriteTurn` of the transport's owner.
 */
export async function openPolling(
  http: PollingHttp,
  turn: WriteTurn,
  address: string,
  abort?: AbortSignal
): Promise<Transport> {
  const url = address.replace(/^ws/, 'http')
  const head = { operation: pollingOperations.open, secret: new Uint8Array(secretBytes), offset: 0 }
  const signal = abort
    ? signalWithTimeout(abort, openTimeoutMs)
    : AbortSignal.timeout(openTimeoutMs)
  const request = { ...byPost(encodePollingRequest(head)), signal }
  const response = await http.send(url, request).catch(cause => {
    throw new RingsetError('UNREACHABLE', `cannot connect to ${url}: ${cause}`, { address }, cause)
  })
  if (!isSuccess(response) || response.body.length < secretBytes) {
    throw refusedDial(url, response.status, response.retryAfter)
  }
  return new PollingClientTransport(http, turn, url, response.body)
}

/** Also checks the content type, because a captive portal may return status 200 too. */
function isSuccess({ status, contentType }: PollingResponse): boolean {
  return status === 200 && contentType === pollingContentType
}

type Prepared = Omit<PollingRequest, 'signal'>

function byPost(body: Uint8Array<ArrayBuffer>, keepalive = false): Prepared {
  return { method: 'POST', headers: { 'content-type': pollingContentType }, body, keepalive }
}

function byGet(request: Uint8Array): Prepared {
  let digits = ''
  for (const byte of request) digits += (256 + byte).toString(16).slice(1)
  return { method: 'GET', headers: { [pollingHeader]: digits }, keepalive: false }
}

/** One attempt of a request. */
interface Attempt {
  readonly request: Prepared
  /** Returns the data of a successful response; undefined if it belongs to another request. */
  read(body: Uint8Array): Uint8Array | undefined
}

/**
 * The client side of a long-polling connection. At any time it has one pending poll, and at most
 * one `send`.
 */
class PollingClientTransport implements Transport {
  owner!: TransportOwner
  /** As with a WebSocket, reading cannot be stopped. */
  reading = true
  readonly full = false
  readonly error = null
  bytesRead = 0
  pendingBytes = 0
  readonly start: () => void
  readonly #http: PollingHttp
  readonly #turn: WriteTurn
  readonly #urls: Readonly<Record<PollingRequest['method'], string>>
  readonly #place: PollingPlace | undefined
  readonly #secret: Uint8Array
  /** Written bytes that the gateway has not acknowledged. */
  readonly #unsent: Uint8Array[] = []
  #sentBytes = 0
  /** The end offset of the outgoing bytes that the pending poll carries. */
  #carriedBytes = 0
  #isSending = false
  /** A proxy may refuse GET. The connection then uses only POST. */
  #get: 'untried' | 'works' | 'refused' = 'untried'
  #endPause = (): void => {}
  #state: 'open' | 'ending' | 'closed' = 'open'
  readonly #requests = new Set<AbortController>()
  /** Ends the pauses between attempts. */
  readonly #closed = new AbortController()

  /** Continues an opened connection. @param opened the body of the response to `open`. */
  constructor(http: PollingHttp, turn: WriteTurn, url: string, opened: Uint8Array) {
    this.#http = http
    this.#turn = turn
    // Each connection has its own URL, so that no cache can give it another connection's response.
    const query = `${pollingParameter}=${crypto.getRandomValues(new Uint32Array(2)).join('')}`
    this.#urls = { POST: url, GET: `${url}${url.includes('?') ? '&' : '?'}${query}` }
    this.#place = http.placeAt?.(url)
    this.#secret = opened.slice(0, secretBytes)
    this.start = () => void this.#receiveAll(opened.subarray(secretBytes))
  }

  get writable(): boolean {
    return this.#state === 'open'
  }

  write(bytes: Buffer): void {
    this.#unsent.push(bytes)
    this.pendingBytes += bytes.length
    this.#endPause()
    this.#startSending()
  }

  end(): void {
    if (this.#state !== 'open') return
    this.#state = 'ending'
    this.#startSending()
  }

  destroy(): void {
    if (this.#state === 'closed') return
    this.#state = 'closed'
    for (const request of this.#requests) request.abort()
    this.#closed.abort()
    this.#endPause()
    this.#place?.leave()
    this.owner.closed()
  }

  reset(): void {
    this.destroy()
  }

  get #isOpenOrEnding(): boolean {
    return this.#state !== 'closed'
  }

  async #receiveAll(first: Uint8Array): Promise<void> {
    let data: Uint8Array | undefined = first
    while (data !== undefined && this.#isOpenOrEnding) {
      this.bytesRead += data.length
      if (data.length > 0) this.owner.received(platformBytes.view(data))
      if (!this.#isOpenOrEnding) return
      const isBrief = this.#place?.mayWait() === false
      if (isBrief && data !== first && data.length + this.pendingBytes === 0) await this.#pause()
      // Flush first, so that the next request carries the acknowledgement.
      this.#turn.flush()
      data = await this.#call(() => this.#receiveAttempt(isBrief), true)
    }
    this.destroy()
  }

  #pause(): Promise<void> {
    return new Promise(resolve => {
      const timer = setTimeout(resolve, briefPauseMs)
      this.#endPause = () => {
        clearTimeout(timer)
        resolve()
      }
    })
  }

  #receiveAttempt(isBrief: boolean): Attempt {
    const offset = this.bytesRead
    const usesGet = this.#get !== 'refused'
    const sizeBytes = usesGet && this.pendingBytes <= pollingHeaderDataBytes ? this.pendingBytes : 0
    this.#carriedBytes = this.#sentBytes + sizeBytes
    this.#startSending()
    if (!usesGet) {
      return { request: byPost(this.#encode(pollingOperations.receive, offset)), read: all => all }
    }
    const rest = [exchangeFields(this.#sentBytes, isBrief), ...firstBytes(this.#unsent, sizeBytes)]
    return {
      request: byGet(this.#encode(pollingOperations.exchange, offset, rest)),
      read: body => {
        const dataAt = 2 * offsetBytes
        if (body.length < dataAt || readOffset(body, offsetBytes) !== offset) return undefined
        this.#confirm(readOffset(body, 0))
        return body.subarray(dataAt)
      }
    }
  }

  get #mustSend(): boolean {
    const isCarried = this.#sentBytes + this.pendingBytes <= this.#carriedBytes
    return (
      this.#state === 'ending' || (this.#state === 'open' && this.pendingBytes > 0 && !isCarried)
    )
  }

  #startSending(): void {
    if (!this.#isSending && this.#mustSend) void this.#sendAll()
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true
    // Yield, so that an `end` in this turn can share the request, or a poll can carry the bytes.
    await Promise.resolve()
    while (this.#mustSend) {
      const offset = this.#sentBytes
      const sizeBytes = Math.min(this.pendingBytes, pollingDataBytes)
      const isLast = this.#state === 'ending' && sizeBytes === this.pendingBytes
      const operation = isLast ? pollingOperations.close : pollingOperations.send
      const bytes = this.#encode(operation, offset, firstBytes(this.#unsent, sizeBytes))
      const response = await this.#call(() => {
        if (isLast || sizeBytes > pollingHeaderDataBytes || this.#get === 'refused') {
          return { request: byPost(bytes, isLast && sizeBytes <= keepaliveBytes), read: all => all }
        }
        const isRead = (body: Uint8Array) =>
          body.length === offsetBytes && readOffset(body, 0) >= offset + sizeBytes
        return { request: byGet(bytes), read: body => (isRead(body) ? body : undefined) }
      }, false)
      if (response === undefined || isLast) this.destroy()
      else this.#confirm(offset + sizeBytes)
    }
    this.#isSending = false
  }

  /** Drops the bytes that the gateway has acknowledged, up to `offset`. */
  #confirm(offset: number): void {
    const sizeBytes = Math.min(offset - this.#sentBytes, this.pendingBytes)
    if (sizeBytes <= 0) return
    dropBytes(this.#unsent, sizeBytes)
    this.#sentBytes += sizeBytes
    this.pendingBytes -= sizeBytes
  }

  #encode(operation: number, offset: number, data?: readonly Uint8Array[]) {
    return encodePollingRequest({ operation, secret: this.#secret, offset }, data)
  }

  /**
   * Retries a request until it succeeds. Resolves with undefined if the connection is lost.
   * @param waits whether the gateway delays the response until it has data.
   */
  async #call(prepare: () => Attempt, waits: boolean): Promise<Uint8Array | undefined> {
    let failures = 0
    let misdirected = 0
    let refusals = 0
    while (this.#state !== 'closed') {
      const startMs = performance.now()
      const { request, read } = prepare()
      const response = await this.#attempt(request)
      const data = response && isSuccess(response) ? read(response.body) : undefined
      const status = response?.status ?? 0
      if (data !== undefined) {
        if (request.method === 'GET' && this.#get === 'untried') this.#get = 'works'
        return data
      }
      if (status === pollingStatuses.ended) return undefined
      const wasCut = waits && performance.now() > startMs + cutByProxyMs
      let delayMs: number | undefined
      if (status === pollingStatuses.unknown) {
        if (misdirected + 1 === misdirectedMax) return undefined
        delayMs = withJitter(backoffMs(misdirected++, ...misdirectedDelaysMs), Math.random())
      } else if (isBusyStatus(status) && !wasCut) {
        delayMs = busyDelayMs(refusals++, retryAfterMsOf(response?.retryAfter))
      } else if (request.method === 'GET' && !wasCut && this.#isRefusalOfGet(status)) {
        this.#get = 'refused'
        delayMs = 0
      } else {
        if (wasCut) failures = 0
        delayMs = retryDelaysMs[failures++]
      }
      if (delayMs === undefined) return undefined
      // Avoid a timer if there is no delay, because a hidden tab may run it a minute late.
      if (delayMs > 0) await pause(delayMs, this.#closed.signal)
    }
    return undefined
  }

  /**
   * Whether a failed GET shows that the method is refused.
   * @param status the HTTP status; 0 without a response, as when a browser forbids the header.
   */
  #isRefusalOfGet(status: number): boolean {
    return this.#get !== 'works' || (status > 0 && status < 500)
  }

  async #attempt(request: Prepared): Promise<PollingResponse | undefined> {
    const controller = new AbortController()
    const timer = setTimeout(() => controller.abort(), requestTimeoutMs)
    this.#requests.add(controller)
    try {
      const url = this.#urls[request.method]
      return await this.#http.send(url, { ...request, signal: controller.signal })
    } catch {
      return undefined
    } finally {
      clearTimeout(timer)
      this.#requests.delete(controller)
    }
  }
}
