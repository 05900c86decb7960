import { RingsetError } from '@ringset/core/base/errors.ts'
import { platformBytes } from '@ringset/core/base/platform-bytes.ts'
import {
  dropBytes,
  encodePollingRequest,
  firstBytes,
  pollingContentType,
  pollingDataBytes,
  pollingOperations,
  pollingStatuses,
  secretBytes
} from '@ringset/net/transports/polling-protocol.ts'
import type { Transport, TransportOwner } from '@ringset/net/transports/transport.ts'

export interface PollingRequest {
  readonly body: Uint8Array<ArrayBuffer>
  readonly signal: AbortSignal
  /** The request should outlive the page. */
  readonly keepalive: boolean
}

export interface PollingResponse {
  readonly status: number
  readonly contentType: string | undefined
  readonly body: Uint8Array
}

/** Sends a POST. Rejects if there is no whole response. */
export type Post = (url: string, request: PollingRequest) => Promise<PollingResponse>

const openTimeoutMs = 5_000
/** More than `pollingWaitMs`, and the time for the data on a slow link. */
const requestTimeoutMs = 45_000
/** Delays before a failed request is repeated. The connection ends after the last attempt. */
const retryDelaysMs = [0, 100, 400]
/** Attempts of a request that a load balancer passes to other gateways. */
const misdirectedMax = 24
/** A request that fails after this time was ended by a proxy, and does not count as a failure. */
const cutByProxyMs = 2_000
/** Browsers limit the size of the requests that outlive a page. */
const keepaliveBytes = 8_192

/** `Post` by the standard `fetch`. */
export function fetchPost(headers: Readonly<Record<string, string>> = {}): Post {
  return async (url, request) => {
    const response = await fetch(url, {
      ...request,
      method: 'POST',
      headers: { ...headers, 'content-type': pollingContentType }
    })
    const contentType = response.headers.get('content-type') ?? undefined
    const body = new Uint8Array(await response.arrayBuffer())
    return { status: response.status, contentType, body }
  }
}

/**
 * Connects by HTTP long polling to the gateway with this `ws://` or `wss://` address. Rejects with
 * UNREACHABLE.
 */
export async function openPolling(post: Post, address: string): Promise<Transport> {
  const url = address.replace(/^ws/, 'http')
  const head = { operation: pollingOperations.open, secret: new Uint8Array(secretBytes), offset: 0 }
  const signal = AbortSignal.timeout(openTimeoutMs)
  const fail = (reason: unknown, cause?: unknown): never => {
    throw new RingsetError('UNREACHABLE', `cannot connect to ${url}: ${reason}`, { address }, cause)
  }
  const request = { body: encodePollingRequest(head), signal, keepalive: false }
  const response = await post(url, request).catch(cause => fail(cause, cause))
  if (!isSuccess(response) || response.body.length < secretBytes) {
    fail(`the response with status ${response.status} does not open a connection`)
  }
  return new PollingClientTransport(request => post(url, request), response.body)
}

/** The sign-in page of a network may also have the status 200. */
function isSuccess({ status, contentType }: PollingResponse): boolean {
  return status === 200 && contentType === pollingContentType
}

/** At any time it has one `receive`, and at most one `send`. */
class PollingClientTransport implements Transport {
  owner!: TransportOwner
  /** As with a WebSocket, reading cannot be stopped. */
  reading = true
  readonly full = false
  readonly error = null
  bytesRead = 0
  pendingBytes = 0
  readonly #post: (request: PollingRequest) => Promise<PollingResponse>
  readonly #secret: Uint8Array
  /** Written bytes that the gateway has not confirmed. */
  readonly #unsent: Uint8Array[] = []
  #sentBytes = 0
  #isSending = false
  #state: 'open' | 'ending' | 'closed' = 'open'
  readonly #requests = new Set<AbortController>()

  /** @param opened the body of the response to `open`. */
  constructor(post: (request: PollingRequest) => Promise<PollingResponse>, opened: Uint8Array) {
    this.#post = post
    this.#secret = opened.slice(0, secretBytes)
    // The owner is set after `openPolling` has resolved.
    setTimeout(() => void this.#receiveAll(opened.subarray(secretBytes)))
  }

  get writable(): boolean {
    return this.#state === 'open'
  }

  write(bytes: Buffer): void {
    this.#unsent.push(bytes)
    this.pendingBytes += bytes.length
    if (!this.#isSending) void this.#sendAll()
  }

  end(): void {
    if (this.#state !== 'open') return
    this.#state = 'ending'
    if (!this.#isSending) void this.#sendAll()
  }

  destroy(): void {
    if (this.#state === 'closed') return
    this.#state = 'closed'
    for (const request of this.#requests) request.abort()
    this.owner.closed()
  }

  reset(): void {
    this.destroy()
  }

  async #receiveAll(first: Uint8Array): Promise<void> {
    let data: Uint8Array | undefined = first
    while (data !== undefined && this.#state !== 'closed') {
      this.bytesRead += data.length
      if (data.length > 0) this.owner.received(platformBytes.view(data))
      data = await this.#call(pollingOperations.receive, this.bytesRead)
    }
    this.destroy()
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true
    // A call of `end` in this turn then shares the request.
    await Promise.resolve()
    while (this.pendingBytes > 0 || this.#state === 'ending') {
      const sizeBytes = Math.min(this.pendingBytes, pollingDataBytes)
      const isLast = this.#state === 'ending' && sizeBytes === this.pendingBytes
      const operation = isLast ? pollingOperations.close : pollingOperations.send
      const response = await this.#call(operation, this.#sentBytes, sizeBytes)
      if (response === undefined || isLast) {
        this.destroy()
        return
      }
      dropBytes(this.#unsent, sizeBytes)
      this.#sentBytes += sizeBytes
      this.pendingBytes -= sizeBytes
    }
    this.#isSending = false
  }

  /** Repeats a request until it succeeds. Resolves with undefined if the connection is lost. */
  async #call(operation: number, offset: number, sizeBytes = 0): Promise<Uint8Array | undefined> {
    const head = { operation, secret: this.#secret, offset }
    const body = encodePollingRequest(head, firstBytes(this.#unsent, sizeBytes))
    const keepalive = operation === pollingOperations.close && sizeBytes <= keepaliveBytes
    let failures = 0
    let misdirected = 0
    while (this.#state !== 'closed') {
      const startMs = performance.now()
      const response = await this.#attempt(body, keepalive)
      if (response !== undefined && isSuccess(response)) return response.body
      if (response?.status === pollingStatuses.ended) return undefined
      if (response?.status === pollingStatuses.unknown) {
        if (++misdirected === misdirectedMax) return undefined
        continue
      }
      if (operation === pollingOperations.receive && performance.now() > startMs + cutByProxyMs) {
        failures = 0
      }
      const delayMs = retryDelaysMs[failures++]
      if (delayMs === undefined) return undefined
      // A hidden tab may run a timer a minute late.
      if (delayMs > 0) await new Promise(resolve => setTimeout(resolve, delayMs))
    }
    return undefined
  }

  async #attempt(
    body: Uint8Array<ArrayBuffer>,
    keepalive: boolean
  ): Promise<PollingResponse | undefined> {
    const controller = new AbortController()
    const timer = setTimeout(() => controller.abort(), requestTimeoutMs)
    this.#requests.add(controller)
    try {
      return await this.#post({ body, signal: controller.signal, keepalive })
    } catch {
      return undefined
    } finally {
      clearTimeout(timer)
      this.#requests.delete(controller)
    }
  }
}
