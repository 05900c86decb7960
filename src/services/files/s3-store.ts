import { Readable } from 'node:stream'
import { RingsetError } from '@ringset/base'
import { type ClusterConfig, readS3Key } from '@ringset/control/config'
import {
  type BucketPlace,
  type HttpAnswer,
  S3Client,
  type S3Failure,
  type S3Request
} from '@ringset/net/http'
import { checksummedUpload } from './checksummed-upload.ts'
import { markerName, type Presentation, type RawStore } from './file-store.ts'

type S3Settings = ClusterConfig['files']['s3']

/** The idle timeout for store requests. */
const silenceMs = 60_000
/** The response size limit, which must exceed the size of a backup chunk. */
const answerBytesMax = 2 * 1024 * 1024
/** Retry backoff for requests without a body. */
const backoff = { retries: 3, minTimeout: 70, factor: 4, randomize: true } as const
const copiedBytes = 1_024 * 1_024
const temporary = { retryAfterMs: 500 }

/**
 * Files in a bucket of an S3-compatible store. Devices download from it directly. The content of an
 * upload is not kept, so after a temporary failure `retryAfterMs` asks its sender to retry it.
 */
export class S3Store implements RawStore {
  readonly location: string
  readonly #settings: S3Settings
  readonly #client: S3Client
  readonly #confirm: ((path: string) => Promise<void>) | undefined
  /** The most recent response that contained the ownership marker. */
  #marker: HttpAnswer | undefined
  #place: BucketPlace | undefined
  /** Set once the store has asked for checksums. Not all stores can read one after the content. */
  #needsChecksums = false

  /** @param confirm waits until the object at a URL's path survives the loss of a machine. */
  constructor(settings: S3Settings, confirm?: (path: string) => Promise<void>) {
    this.#confirm = confirm
    this.#settings = settings
    this.location = settings.url!
    this.#client = new S3Client({
      region: settings.region,
      credentials: () => readS3Key(settings.credentialsFile!),
      silenceMs,
      answerBytes: answerBytesMax,
      backoff,
      shouldRetry: ({ isTemporary }) => isTemporary
    })
  }

  async checkRoom(): Promise<void> {}

  async put(id: string, content: Readable, sizeBytes: number): Promise<void> {
    const request: S3Request = this.#needsChecksums
      ? checksummedUpload(content, sizeBytes)
      : { method: 'PUT', headers: { 'content-length': `${sizeBytes}` }, body: content }
    // Use a harmless content type in case the bucket is accidentally made public.
    const headers = { ...request.headers, 'content-type': 'application/octet-stream' }
    await this.#request(id, { ...request, headers })
    await this.#confirm?.(objectUrl(this.location, id).pathname)
  }

  async copy(fromId: string, toId: string): Promise<void> {
    this.#place ??= await this.#client.locate(this.location).catch((failure: S3Failure) => {
      if (failure.status === 0 || failure.isTemporary) throw storeError(failure)
      return undefined
    })
    if (this.#place === undefined) return await this.#copyThroughNode(fromId, toId)
    const { name, prefix } = this.#place
    const headers = { 'x-amz-copy-source': `/${name}/${prefix}${fromId}` }
    await this.#request(toId, { method: 'PUT', headers })
    await this.#confirm?.(objectUrl(this.location, toId).pathname)
  }

  /** A key that may not list the bucket cannot learn its name, which a copy by the store needs. */
  async #copyThroughNode(fromId: string, toId: string): Promise<void> {
    const sizeBytes = await this.sizeOf(fromId)
    if (sizeBytes === undefined) throw new RingsetError('FILE_NOT_FOUND')
    const read = (offset: number) =>
      this.read(fromId, offset, Math.min(copiedBytes, sizeBytes - offset))
    async function* pieces(): AsyncGenerator<Buffer> {
      for (let offset = 0; offset < sizeBytes!; offset += copiedBytes) {
        const piece = await read(offset)
        if (piece === undefined) throw new RingsetError('FILE_NOT_FOUND')
        yield piece
      }
    }
    await this.put(toId, Readable.from(pieces(), { objectMode: false }), sizeBytes)
  }

  async remove(id: string): Promise<void> {
    await this.#request(id, { method: 'DELETE' }).catch(unlessAbsent)
  }

  async sizeOf(id: string): Promise<number | undefined> {
    const answer = await this.#request(id, { method: 'HEAD' }).catch(unlessAbsent)
    return answer && Number(answer.headers['content-length'])
  }

  async read(id: string, offset: number, sizeBytes: number): Promise<Buffer | undefined> {
    const request = {
      method: 'GET',
      headers: { range: `bytes=${offset}-${offset + sizeBytes - 1}` }
    }
    const answer = await this.#request(id, request).catch(unlessAbsent)
    if (answer === undefined || answer.body.length === sizeBytes) return answer?.body
    throw new RingsetError('FILE_STORE_FAILED', 'the store ignored the Range header')
  }

  /**
   * Reads the ownership marker. A cached copy is validated by its ETag, because a store can confirm
   * the ETag without contacting the machines that hold the data.
   */
  async readMarker(): Promise<string | undefined> {
    const ask = (method: string) => this.#request(markerName, { method }).catch(unlessAbsent)
    const known = this.#marker
    const etag = known?.headers.etag
    const isSame = etag !== undefined && (await ask('HEAD'))?.headers.etag === etag
    const answer = isSame ? known : await ask('GET')
    this.#marker = answer
    return answer?.body.toString()
  }

  async writeMarker(text: string): Promise<void> {
    await this.#request(markerName, { method: 'PUT', body: Buffer.from(text) })
  }

  async address(id: string, presentation: Presentation, lifetimeMs: number): Promise<string> {
    const url = objectUrl(this.#settings.publicUrl ?? this.location, id)
    const seconds = Math.ceil(lifetimeMs / 1_000)
    url.searchParams.set('response-content-type', presentation.contentType)
    url.searchParams.set('response-content-disposition', presentation.disposition)
    url.searchParams.set('response-cache-control', `private, max-age=${seconds}`)
    return await this.#client.presign(url, seconds).catch(failure => {
      throw storeError(failure)
    })
  }

  async #request(id: string, request: S3Request): Promise<HttpAnswer> {
    return await this.#client.request(objectUrl(this.location, id).href, request).catch(failure => {
      // An upload stream fails with its own error code, for example on a size mismatch.
      const own = request.body instanceof Readable && request.body.errored
      if (own instanceof RingsetError && failure.cause === own) throw own
      if (failure.lacksChecksum && !this.#needsChecksums) {
        this.#needsChecksums = true
        throw new RingsetError('FILE_STORE_FAILED', 'the store needs a checksum', temporary)
      }
      throw isAbsent(request.method, failure)
        ? new RingsetError('FILE_NOT_FOUND')
        : storeError(failure)
    })
  }
}

/**
 * Whether a failure means that the object does not exist. AWS reports a missing object as access
 * denied if the key may not list the bucket.
 */
const isAbsent = (method: string, { status, code }: S3Failure): boolean =>
  code === 'NoSuchKey' ||
  (method === 'GET' && code === 'AccessDenied') ||
  (method === 'HEAD' && (status === 403 || status === 404))

function unlessAbsent(error: RingsetError): undefined {
  if (error.code === 'FILE_NOT_FOUND') return undefined
  throw error
}

const objectUrl = (bucketUrl: string, id: string): URL =>
  new URL(`${bucketUrl.replace(/\/+$/, '')}/${id}`)

function storeError(failure: S3Failure): RingsetError {
  const { status, message, isTemporary } = failure
  // Users see the error message, so the store's addresses and accounts appear only in the cause.
  const said = message.replace('status ', '').replace(/(arn:|https?:)\S+/g, '…')
  const text = status === 0 ? undefined : `the store returned ${said}`
  return new RingsetError(
    'FILE_STORE_FAILED',
    text,
    isTemporary ? temporary : {},
    failure.cause ?? failure
  )
}
