export interface PollingRequest {
  readonly method: 'GET' | 'POST'
  readonly headers: Readonly<Record<string, string>>
  readonly body?: Uint8Array<ArrayBuffer>
  readonly signal: AbortSignal
  /** Whether the request should outlive the page. */
  readonly keepalive: boolean
}

export interface PollingResponse {
  readonly status: number
  readonly contentType: string | undefined
  /** The `Retry-After` header. */
  readonly retryAfter?: string | undefined
  readonly body: Uint8Array
}

/** One connection's share of the sockets that a browser opens to a server. */
export interface PollingPlace {
  /** Whether a request may hold a socket for a long poll. Called before each poll. */
  mayWait(): boolean
  leave(): void
}

/** How a platform sends the long-polling requests. */
export interface PollingHttp {
  /** Sends a request. Rejects if no complete response arrives. */
  send(url: string, request: PollingRequest): Promise<PollingResponse>
  /** Claims a share of the sockets to a server. Returns undefined if sockets are unlimited. */
  placeAt?(url: string): PollingPlace | undefined
}

/** Implements `PollingHttp.send` with the standard `fetch`. */
export function sendByFetch(headers: Readonly<Record<string, string>> = {}): PollingHttp['send'] {
  return async (url, request) => {
    // Disable the cache, or a browser would make a second GET for a URL wait for the first.
    const init = { ...request, headers: { ...headers, ...request.headers }, cache: 'no-store' }
    const response = await fetch(url, init as RequestInit)
    const contentType = response.headers.get('content-type') ?? undefined
    const body = new Uint8Array(await response.arrayBuffer())
    const retryAfter = response.headers.get('retry-after') ?? undefined
    return { status: response.status, contentType, retryAfter, body }
  }
}
