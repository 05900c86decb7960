import type { IncomingMessage } from 'node:http'
import type { Readable } from 'node:stream'
import { RingsetError } from '@ringset/core/base/errors.ts'
import { HttpConnections } from '@ringset/net/http-proxy.ts'
import { AwsV4Signer } from 'aws4fetch'
import pRetry from 'p-retry'
import type { ClusterConfig } from '#config/schema/schema.ts'
import { readKeyFile } from '#config/secrets.ts'
import { markerName, type Presentation, type RawStore } from './file-store.ts'

type S3Settings = ClusterConfig['files']['s3']

interface StoreRequest {
  readonly method: string
  readonly headers?: Record<string, string>
  readonly content?: Readable
  /** A small content, which can be repeated. */
  readonly text?: string
}

interface Answer {
  readonly body: Buffer
  /** Its Content-Length. */
  readonly sizeBytes: number
  readonly etag: string | undefined
}

/** A request ends if the store is silent for this time. */
const silenceMs = 60_000
/** More than a piece of a file for a backup. */
const answerBytesMax = 2 * 1024 * 1024
/** Pauses before the repetitions of a request without content. */
const backoff = { retries: 3, minTimeout: 70, factor: 4, randomize: true } as const
/** Healthy stores also fail in these ways at times, and expect a repetition. */
const temporaryStatuses = [408, 429, 500, 502, 503, 504]
const temporaryCodes = [
  'InternalError',
  'SlowDown',
  'RequestTimeout',
  'ECONNREFUSED',
  'ECONNRESET',
  'EPIPE',
  'EAI_AGAIN'
]
const temporary = { retryAfterMs: 500 }

/**
 * Files in a bucket of an S3-compatible store. Devices download from it directly. The content of an
 * upload is not kept, so after a temporary failure `retryAfterMs` asks its sender to repeat it.
 */
export class S3Store implements RawStore {
  readonly location: string
  readonly #settings: S3Settings
  readonly #connections = new HttpConnections()
  /** The derived signing keys, one for each day. */
  readonly #keys = new Map<string, ArrayBuffer>()
  /** The last answer that had the marker. */
  #marker: Answer | undefined

  constructor(settings: S3Settings) {
    this.#settings = settings
    this.location = settings.url!
  }

  async checkRoom(): Promise<void> {}

  async put(id: string, content: Readable, sizeBytes: number): Promise<void> {
    // The type stays harmless, also if the bucket is made public by mistake.
    const headers = { 'content-length': `${sizeBytes}`, 'content-type': 'application/octet-stream' }
    await this.#request(id, { method: 'PUT', headers, content })
  }

  async copy(fromId: string, toId: string): Promise<void> {
    const { hostname, pathname } = objectUrl(this.location, fromId)
    // In a virtual-hosted address, the bucket is the part of the host before `.s3.` or `.s3-`.
    const bucket = /^(.+?)\.s3[.-]/.exec(hostname)?.[1]
    const source = bucket === undefined ? pathname : `/${bucket}${pathname}`
    await this.#requestWithRetries(toId, {
      method: 'PUT',
      headers: { 'x-amz-copy-source': source }
    })
  }

  async remove(id: string): Promise<void> {
    await this.#requestWithRetries(id, { method: 'DELETE' }).catch(unlessAbsent)
  }

  async sizeOf(id: string): Promise<number | undefined> {
    return (await this.#requestWithRetries(id, { method: 'HEAD' }).catch(unlessAbsent))?.sizeBytes
  }

  async read(id: string, offset: number, sizeBytes: number): Promise<Buffer | undefined> {
    const request = {
      method: 'GET',
      headers: { range: `bytes=${offset}-${offset + sizeBytes - 1}` }
    }
    const answer = await this.#requestWithRetries(id, request).catch(unlessAbsent)
    if (answer === undefined || answer.body.length === sizeBytes) return answer?.body
    throw new RingsetError('FILE_STORE_FAILED', 'the store has ignored the range of a request')
  }

  /** A store can confirm the ETag without the machines that have the bytes (ADR 286). */
  async readMarker(): Promise<string | undefined> {
    const ask = (method: string) =>
      this.#requestWithRetries(markerName, { method }).catch(unlessAbsent)
    const known = this.#marker
    const isSame = known?.etag !== undefined && (await ask('HEAD'))?.etag === known.etag
    const answer = isSame ? known : await ask('GET')
    this.#marker = answer
    return answer?.body.toString()
  }

  async writeMarker(text: string): Promise<void> {
    await this.#requestWithRetries(markerName, { method: 'PUT', text })
  }

  async address(id: string, presentation: Presentation, lifetimeMs: number): Promise<string> {
    const url = objectUrl(this.#settings.publicUrl ?? this.location, id)
    const seconds = Math.ceil(lifetimeMs / 1_000)
    url.searchParams.set('response-content-type', presentation.contentType)
    url.searchParams.set('response-content-disposition', presentation.disposition)
    url.searchParams.set('response-cache-control', `private, max-age=${seconds}`)
    url.searchParams.set('X-Amz-Expires', `${seconds}`)
    const signed = await this.#sign({ url: url.href, signQuery: true })
    // Not all stores read a plus sign as a space.
    return signed.url.href.replaceAll('+', '%20')
  }

  async #sign(request: {
    url: string
    method?: string
    headers?: Record<string, string>
    signQuery?: boolean
  }) {
    const { credentialsFile, region } = this.#settings
    try {
      const [accessKeyId = '', secretAccessKey = ''] = readKeyFile(credentialsFile!).split(/\s+/)
      if (this.#keys.size > 8) this.#keys.clear()
      const account = { accessKeyId, secretAccessKey, region, service: 's3', cache: this.#keys }
      return await new AwsV4Signer({ ...request, ...account }).sign()
    } catch (cause) {
      throw failure(cause)
    }
  }

  async #requestWithRetries(id: string, request: Omit<StoreRequest, 'content'>): Promise<Answer> {
    return await pRetry(() => this.#request(id, request), {
      ...backoff,
      shouldRetry: ({ error }) => (error as RingsetError).facts?.retryAfterMs !== undefined
    })
  }

  async #request(
    id: string,
    { method, headers = {}, content, text }: StoreRequest
  ): Promise<Answer> {
    const signed = await this.#sign({ url: objectUrl(this.location, id).href, method, headers })
    const options = { method, headers: Object.fromEntries(signed.headers), timeout: silenceMs }
    if (content?.errored) throw content.errored
    const request = this.#connections.request(signed.url, options)
    const response = new Promise<IncomingMessage>((resolve, reject) => {
      request.on('response', resolve).on('error', reject)
      request.on('timeout', () => request.destroy(new Error('the store does not respond')))
      if (content === undefined) request.end(text)
      else content.on('error', error => request.destroy(error)).pipe(request)
    })
    try {
      return await readAnswer(method, await response)
    } catch (error) {
      request.destroy()
      throw error instanceof RingsetError ? error : failure(error)
    }
  }
}

/** A copy that fails late has the status 200, and the error in its body. */
async function readAnswer(method: string, response: IncomingMessage): Promise<Answer> {
  const pieces: Buffer[] = []
  let readBytes = 0
  for await (const piece of response) {
    pieces.push(piece)
    readBytes += piece.length
    if (readBytes > answerBytesMax) break
  }
  const body = Buffer.concat(pieces)
  const status = response.statusCode!
  const text = method === 'GET' && status < 300 ? '' : body.toString('utf8', 0, 4_096)
  const code = /<Error>.*?<Code>(\w+)</s.exec(text)?.[1] ?? ''
  const sizeBytes = Number(response.headers['content-length'])
  if (status < 300 && code === '') return { body, sizeBytes, etag: response.headers.etag }
  // AWS denies the read of a missing object to a key that may not list the bucket.
  const isAbsent =
    code === 'NoSuchKey' ||
    (method === 'GET' && code === 'AccessDenied') ||
    (method === 'HEAD' && (status === 403 || status === 404))
  if (isAbsent) throw new RingsetError('FILE_NOT_FOUND')
  const reason = `the store has answered with ${status} ${code}`.trim()
  const isTemporary = temporaryStatuses.includes(status) || temporaryCodes.includes(code)
  throw new RingsetError('FILE_STORE_FAILED', reason, isTemporary ? temporary : {})
}

function unlessAbsent(error: RingsetError): undefined {
  if (error.code === 'FILE_NOT_FOUND') return undefined
  throw error
}

const objectUrl = (bucketUrl: string, id: string): URL =>
  new URL(`${bucketUrl.replace(/\/+$/, '')}/${id}`)

/** Users get the text, so the address of the store is only in the cause. */
function failure(cause: unknown): RingsetError {
  const isTemporary = temporaryCodes.includes(`${(cause as NodeJS.ErrnoException).code}`)
  return new RingsetError('FILE_STORE_FAILED', undefined, isTemporary ? temporary : {}, cause)
}
