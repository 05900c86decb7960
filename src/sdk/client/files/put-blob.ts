import type { Fetch, HttpSender } from '../api.ts'

/** One HTTP request with a file as its body. */
export interface BlobRequest {
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  readonly data: Blob
  readonly signal: AbortSignal
  onProgress(sentBytes: number): void
}

type TextAnswer = Awaited<ReturnType<HttpSender>>

/** The part of `XMLHttpRequest` that is used. Node does not have its type. */
interface BrowserRequest {
  readonly status: number
  readonly responseText: string
  readonly upload: { onprogress: (event: { loaded: number }) => void }
  onloadend: () => void
  open(method: string, url: string): void
  setRequestHeader(name: string, value: string): void
  getResponseHeader(name: string): string | null
  send(body: Blob): void
  abort(): void
}

/** Sends a PUT without reading the whole file into memory. Rejects if there is no response. */
export function putBlob(request: BlobRequest, send: Fetch = fetch): Promise<TextAnswer> {
  const scope = globalThis as unknown as { XMLHttpRequest?: new () => BrowserRequest }
  return scope.XMLHttpRequest
    ? putInBrowser(new scope.XMLHttpRequest(), request)
    : putStream(request, send)
}

/**
 * Uploads with `XMLHttpRequest`, because in browsers `fetch` reports no progress and streams a body
 * only over HTTP/2.
 */
function putInBrowser(http: BrowserRequest, request: BlobRequest): Promise<TextAnswer> {
  const { url, headers, data, signal, onProgress } = request
  return new Promise((resolve, reject) => {
    signal.throwIfAborted()
    const abort = (): void => http.abort()
    http.open('PUT', url)
    for (const [name, value] of Object.entries(headers)) http.setRequestHeader(name, value)
    http.upload.onprogress = ({ loaded }) => onProgress(loaded)
    http.onloadend = () => {
      signal.removeEventListener('abort', abort)
      const retryAfter = http.getResponseHeader('retry-after')
      if (http.status === 0) reject(new Error('the connection failed'))
      else resolve({ status: http.status, text: http.responseText, retryAfter })
    }
    signal.addEventListener('abort', abort)
    http.send(data)
  })
}

async function putStream(request: BlobRequest, send: Fetch): Promise<TextAnswer> {
  const { url, headers, data, signal, onProgress } = request
  let sentBytes = 0
  const counter = new TransformStream<Uint8Array, Uint8Array>({
    transform(piece, output) {
      sentBytes += piece.length
      output.enqueue(piece)
      onProgress(sentBytes)
    }
  })
  const response = await send(url, {
    method: 'PUT',
    headers: { ...headers, 'content-length': `${data.size}` },
    body: data.stream().pipeThrough(counter),
    signal,
    // Disable redirects, or `fetch` would keep a copy of the body in case it has to resend it.
    redirect: 'error',
    window: null,
    duplex: 'half'
  } as RequestInit)
  const retryAfter = response.headers.get('retry-after')
  return { status: response.status, text: await response.text(), retryAfter }
}
