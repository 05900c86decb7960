import { createHash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { Readable } from 'node:stream'
import { reasonOf } from '@ringset/base'
import { AwsV4Signer } from 'aws4fetch'
import pRetry, { type Options as RetryOptions } from 'p-retry'
import { type HttpAnswer, readBody } from './http-client.ts'
import { HttpConnections } from './http-proxy.ts'
import { PieceBudget } from './piece-budget.ts'
import { xmlTexts } from './xml-texts.ts'

export interface S3Options {
  readonly region: string
  /** Returns the access key id and secret, separated by white space. Called for each request. */
  credentials(): string
  /** A request fails if the store is silent for this long. */
  readonly silenceMs: number
  /** An attempt fails if it takes longer than this. Default: no limit. */
  readonly attemptMs?: number
  /** The size limit of a response. A request with a longer response fails. */
  readonly answerBytes: number
  readonly backoff: Pick<RetryOptions, 'retries' | 'minTimeout' | 'factor' | 'randomize'>
  shouldRetry(failure: S3Failure): boolean
}

export interface S3Request {
  readonly method: string
  readonly headers?: Record<string, string>
  /**
   * A stream cannot be replayed, so its request is not retried. A stream also requires
   * `content-length`.
   */
  readonly body?: Uint8Array | Readable
}

/** Where a URL's objects are. */
export interface BucketPlace {
  readonly name: string
  /** The address of the bucket itself. */
  readonly url: string
  /** The common start of the keys: empty, or ending in a slash. It is percent-encoded. */
  readonly prefix: string
}

/** Transient failures, which even healthy stores return at times and expect clients to retry. */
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
/** Limit on the cached signing keys. Each day has its own key. */
const signingKeysMax = 8

/** A failed request. Callers of `S3Client` convert it into their own coded errors. */
export class S3Failure extends Error {
  /** The HTTP status; 0 if there was no usable response. In that case, `cause` gives the reason. */
  readonly status: number
  /** The store's error code, such as `NoSuchKey`, or a system error code. It may be empty. */
  readonly code: string

  /** @param said the store's own explanation. */
  constructor(status: number, code: string, cause?: unknown, said = '') {
    const answer = `status ${status} ${code}`.trim() + (said && `: ${said}`)
    super(status === 0 ? reasonOf(cause) : answer, { cause })
    this.status = status
    this.code = code
  }

  /** Whether an upload was refused because it had no checksum, as under Object Lock. */
  get lacksChecksum(): boolean {
    return this.status === 400 && /Content-MD5|x-amz-checksum/i.test(this.message)
  }

  get isTemporary(): boolean {
    return temporaryStatuses.includes(this.status) || temporaryCodes.includes(this.code)
  }
}

/** Signs (AWS Signature Version 4), sends and retries requests to an S3-compatible store. */
export class S3Client {
  readonly #options: S3Options
  readonly #connections = new HttpConnections()
  readonly #signingKeys = new Map<string, ArrayBuffer>()

  constructor(options: S3Options) {
    this.#options = options
  }

  /** Resolves with a successful response. Rejects with the `S3Failure` of the last attempt. */
  request(url: string, request: S3Request): Promise<HttpAnswer> {
    const attempt = () => this.#exchange(url, request).catch(throwAsFailure)
    if (request.body instanceof Readable) return attempt()
    const { backoff, shouldRetry } = this.#options
    return pRetry(attempt, {
      ...backoff,
      shouldRetry: ({ error }) => shouldRetry(error as S3Failure)
    })
  }

  /**
   * Finds the bucket of a URL, whose name can be in the host or in the path. Only the store knows
   * which, so this asks it for a listing in each way. Rejects with `S3Failure`.
   */
  async locate(address: string): Promise<BucketPlace> {
    const { origin, pathname } = new URL(withEncodedPlus(address))
    const parts = pathname.split('/').filter(part => part !== '')
    const failures: S3Failure[] = []
    for (const inPath of parts.length > 0 ? [1, 0] : [0]) {
      const url = [origin, ...parts.slice(0, inPath)].join('/')
      const prefix = parts
        .slice(inPath)
        .map(part => `${part}/`)
        .join('')
      const query = `?list-type=2&max-keys=1&prefix=${encodeURIComponent(decodeURIComponent(prefix))}`
      const answer = await this.request(url + query, { method: 'GET' }).catch(
        (failure: S3Failure) => {
          if (failure.status === 0 || failure.isTemporary) throw failure
          failures.push(failure)
        }
      )
      const name = answer && xmlTexts(answer.body)('ListBucketResult/Name')[0]
      if (name !== undefined && (inPath === 0 || name === parts[0])) return { name, url, prefix }
    }
    // A wrong guess looks like a request for an object that does not exist.
    throw (
      failures.find(({ code }) => code !== 'NoSuchKey') ??
      new S3Failure(404, 'NoSuchBucket', undefined, 'the address has no bucket that can be listed')
    )
  }

  /** Creates a presigned GET URL. Rejects with `S3Failure`. */
  async presign(url: URL, lifetimeSeconds: number): Promise<string> {
    const expiring = new URL(url)
    expiring.searchParams.set('X-Amz-Expires', `${lifetimeSeconds}`)
    const signed = await this.#sign({ url: expiring.href, signQuery: true }).catch(throwAsFailure)
    // Encode spaces as %20, because not all stores read a plus sign as a space.
    return signed.url.href.replaceAll('+', '%20')
  }

  async #sign(
    request: Omit<S3Request, 'body' | 'method'> & {
      url: string
      method?: string
      signQuery?: boolean
    }
  ) {
    const { credentials, region } = this.#options
    const [accessKeyId = '', secretAccessKey = ''] = credentials().split(/\s+/)
    if (this.#signingKeys.size > signingKeysMax) this.#signingKeys.clear()
    const account = { accessKeyId, secretAccessKey, region, cache: this.#signingKeys }
    return await new AwsV4Signer({
      ...request,
      url: withEncodedPlus(request.url),
      ...account,
      service: 's3'
    }).sign()
  }

  async #exchange(url: string, { method, headers = {}, body }: S3Request): Promise<HttpAnswer> {
    const { silenceMs, attemptMs, answerBytes } = this.#options
    const checksum = body instanceof Uint8Array && {
      'content-md5': createHash('md5').update(body).digest('base64')
    }
    const signed = await this.#sign({ url, method, headers: { ...headers, ...checksum } })
    if (body instanceof Readable && body.errored) throw body.errored
    const options = { method, headers: Object.fromEntries(signed.headers), timeout: silenceMs }
    const request = this.#connections.request(signed.url, options)
    let timer: NodeJS.Timeout | undefined
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        // Reject explicitly: a request waiting for a proxy tunnel emits no error when destroyed.
        const fail = (error: Error): void => {
          reject(error)
          request.destroy(error)
        }
        const timeOut = (): void => fail(new Error('the store did not respond in time'))
        if (attemptMs !== undefined) timer = setTimeout(timeOut, attemptMs)
        request.on('response', resolve).on('error', reject).on('timeout', timeOut)
        request.on('close', () => reject(new Error('the connection closed without a response')))
        if (body instanceof Readable) body.on('error', fail).pipe(request)
        else request.end(body)
      })
      return await readAnswer(method, response, answerBytes)
    } catch (error) {
      request.destroy()
      throw error
    } finally {
      clearTimeout(timer)
    }
  }
}

/** Stores disagree about whether a plus sign in a path is a space. */
const withEncodedPlus = (url: string): string =>
  url.replace(/^[^?]*/, path => path.replaceAll('+', '%2B'))

async function readAnswer(
  method: string,
  response: IncomingMessage,
  limitBytes: number
): Promise<HttpAnswer> {
  const { body, isCut } = await readBody(response, limitBytes, new PieceBudget())
  const status = response.statusCode!
  // Look for an error in the body, because a copy that fails late returns status 200.
  const texts = xmlTexts(body.subarray(0, method === 'GET' && status < 300 ? 0 : 4_096))
  const code = texts('Error/Code')[0]?.match(/\w+/)?.[0] ?? ''
  const said = texts('Error/Message')[0]?.slice(0, 300)
  if (status >= 300 || code !== '') throw new S3Failure(status, code, undefined, said)
  if (isCut) throw new Error(`the response exceeds ${limitBytes} bytes`)
  return { status, headers: response.headers, body }
}

function throwAsFailure(error: NodeJS.ErrnoException): never {
  throw error instanceof S3Failure ? error : new S3Failure(0, `${error.code ?? ''}`, error)
}
