import { RingsetError } from '@ringset/base'
import { pause, signalWithTimeout, whenAborted } from '@ringset/base/async'
import { platformBytes } from '@ringset/base/encoding'
import { retryAfterMsOf } from '@ringset/net/portable'
import { fileLimits, isFileId } from '@ringset/protocol'
import * as rules from '@ringset/protocol/arguments'
import {
  type Attachment,
  attachment,
  fileId,
  fileIdsOf,
  mediaDetails,
  pictureSize
} from '@ringset/protocol/content'
import type { BasicClient, Fetch, HttpSender } from '../api.ts'
import { callOptions, sessionOf } from '../client-arguments.ts'
import type { CallOptions, ConversationId } from '../message-api.ts'
import { copyFiles } from './copy-files.ts'
import type { AddressOptions, FileAddress, FileLimits, FileRef, UploadOptions } from './file-api.ts'
import { putBlob } from './put-blob.ts'

const { fields, optional } = rules
const callFields = { signal: optional(rules.signal), timeoutMs: optional(rules.durationMs) }
const blob = rules.instance<Blob>('stream', 'slice')
const uploadFields = fields({
  ...callFields,
  ...mediaDetails,
  name: optional(rules.text(Number.MAX_SAFE_INTEGER)),
  type: optional(rules.text(fileLimits.typeBytes)),
  thumbnail: optional(fields({ data: blob, ...pictureSize })),
  onProgress: optional(rules.callable<NonNullable<UploadOptions['onProgress']>>())
})
const addressFields = fields({ ...callFields, download: optional(rules.flag, false) })

/** Delays before the retries of an upload or a download. */
const retryDelaysMs = [500, 2_000, 8_000]
const askedDelayMaxMs = 60_000
const temporary = [
  'NO_ENTRY_POINT',
  'TIMEOUT',
  'UNREACHABLE',
  'SET_UNAVAILABLE',
  'OVERLOADED',
  'RATE_LIMITED'
]
/** The statuses that a proxy returns while its entry point restarts. */
const temporaryStatuses = [502, 503, 504]
/**
 * The maximum concurrent uploads. Browsers open only six connections per server, and other calls
 * need some of them.
 */
const concurrentUploads = 3
/** Download URLs cached by the SDK. At the limit: the oldest URL is evicted. */
const addressesMax = 500
const anyType = 'application/octet-stream'

interface SignedAddress {
  readonly url: string
  readonly expiresInMs: number
}

interface Part {
  readonly session: string
  readonly name: string
  readonly type: string
  readonly data: Blob
}

/**
 * Uploads and downloads the attachments: see docs/build/features.md. The client needs an
 * entry point. Calls reject with the codes that begin with FILE, and with NO_ENTRY_POINT, CANCELLED
 * and TIMEOUT.
 */
export class Files {
  readonly #client: Pick<BasicClient, 'uid' | 'request' | 'entry' | 'fetch'>
  /** The cached signed URLs, oldest first. */
  readonly #addresses = new Map<string, FileAddress & { readonly reuseUntilMs: number }>()

  /** The start function of each upload: running uploads first, then queued uploads. */
  readonly #uploads: (() => void)[] = []

  constructor(client: Pick<BasicClient, 'uid' | 'request' | 'entry' | 'fetch'>) {
    this.#client = client
  }

  limits(options: CallOptions = {}): Promise<FileLimits> {
    return this.#client.request('GET', 'files/limits', callOptions(options, 'limits.options'))
  }

  /**
   * Stores a file for one message to this conversation. Put the result into `files` of its content
   * within a day. After a temporary failure of the network or the store, the upload restarts, up to
   * three times. Three uploads run at once; further ones wait.
   * @param data in Node, `fs.openAsBlob` makes a `Blob` of a file.
   * @throws FILE_TOO_LARGE, FILE_TYPE_REFUSED, FILE_QUOTA_EXCEEDED, FILE_UPLOADS_OFF,
   * FILE_STORE_FAILED
   * @example
   * ```ts
   * const file = await new Files(client).upload({ to: 'bob' }, blob)
   * await client.send({ to: 'bob' }, { text: 'the plan', files: [file] })
   * ```
   */
  async upload(to: ConversationId, data: Blob, options: UploadOptions = {}): Promise<Attachment> {
    const session = sessionOf(this.#client.uid, to, 'upload.to')
    const { size } = blob(data, 'upload.data')
    const given = uploadFields(options, 'upload.options')
    const name = shortened(given.name ?? ((data as { name?: string }).name || 'file'))
    const type = given.type ?? (data.type || anyType)
    const signal = signalWithTimeout(given.signal, given.timeoutMs)
    const report = (sentBytes: number): void => given.onProgress?.({ sentBytes, totalBytes: size })
    const id = await this.#inTurn(signal, () =>
      this.#store({ session, name, type, data }, signal, report)
    )
    const file = { ...given, id, name, type, sizeBytes: size }
    if (given.thumbnail === undefined) return attachment(file, 'upload')
    const { data: picture, ...shape } = given.thumbnail
    const part = { session, name: 'thumbnail', type: picture.type || anyType, data: picture }
    const thumbnailId = await this.#store(part, signal, () => {}).catch(error => {
      this.#abandon(session, id)
      throw error
    })
    const thumbnail = { ...shape, id: thumbnailId, type: part.type, sizeBytes: picture.size }
    return attachment({ ...file, thumbnail }, 'upload')
  }

  /** Deletes the user's own upload that was not sent, and frees its quota. */
  async discard(to: ConversationId, file: Attachment, options: CallOptions = {}): Promise<void> {
    const session = sessionOf(this.#client.uid, to, 'discard.to')
    const checked = callOptions(options, 'discard.options')
    for (const id of fileIdsOf([attachment(file, 'discard.file')])) {
      await this.#client.request('DELETE', `files/${id}`, { ...checked, query: { session } })
    }
  }

  /**
   * Returns the address of a file or a thumbnail, if the user may read its message now. It is valid
   * for a few minutes, and is cached for the first half of that time: call this again for each use.
   * @throws FILE_NOT_FOUND
   */
  async address(
    place: ConversationId,
    file: FileRef,
    options: AddressOptions = {}
  ): Promise<FileAddress> {
    const session = sessionOf(this.#client.uid, place, 'address.conversation')
    const { download, ...call } = addressFields(options, 'address.options')
    const id = fileId(file?.id, 'address.file.id')
    // Save the file under its display name, regardless of the name it was uploaded with.
    const { name: shown } = file as Partial<Attachment>
    const name = typeof shown === 'string' ? shortened(shown || 'file') : undefined
    const key = JSON.stringify([id, download, session, name])
    let known = this.#addresses.get(key)
    if (known === undefined || known.reuseUntilMs <= Date.now()) {
      const nowMs = Date.now()
      const answer = await this.#client.request<SignedAddress>('GET', `files/${id}`, {
        ...call,
        query: { session, download, name }
      })
      if (typeof answer?.url !== 'string') throw malformedAnswer()
      const url = answer.url.startsWith('/') ? this.#client.entry + answer.url : answer.url
      const { expiresInMs } = answer
      known = { url, expiresAtMs: nowMs + expiresInMs, reuseUntilMs: nowMs + expiresInMs / 2 }
      this.#addresses.delete(key)
      this.#addresses.set(key, known)
      const [oldest] = this.#addresses.keys()
      if (this.#addresses.size > addressesMax) this.#addresses.delete(oldest!)
    }
    return { url: known.url, expiresAtMs: known.expiresAtMs }
  }

  /**
   * Downloads a file or a thumbnail, as a `Response` whose body is not read yet. After a temporary
   * failure, the request is retried up to three times, but not after `timeoutMs`.
   * @throws FILE_NOT_FOUND
   */
  async download(
    place: ConversationId,
    file: FileRef,
    options: CallOptions = {}
  ): Promise<Response> {
    const checked = callOptions(options, 'download.options')
    return await repeated(signalWithTimeout(checked.signal, checked.timeoutMs), async () => {
      const { url } = await this.address(place, file, checked)
      try {
        return await fetchFile(url, checked, this.#client.fetch)
      } catch (error) {
        // Drop the cached URL, because a new one may point to a different entry point.
        if (isTemporary(error as RingsetError)) this.#forget(url)
        throw error
      }
    })
  }

  /**
   * Copies files within the store, for one message to another conversation. The copies belong to
   * this user, and outlive the originals. `forward` of a conversation calls it.
   */
  copy(
    from: ConversationId,
    files: readonly Attachment[],
    to: ConversationId,
    options: CallOptions = {}
  ): Promise<Attachment[]> {
    return copyFiles(this.#client, { from, files, to }, callOptions(options, 'copy.options'))
  }

  async #inTurn<T>(signal: AbortSignal, upload: () => Promise<T>): Promise<T> {
    let start = (): void => {}
    const turn = new Promise<void>(resolve => {
      start = resolve
    })
    // An aborted upload skips the queue, since its first request fails anyway.
    if (this.#uploads.push(start) <= concurrentUploads) start()
    const unwatch = whenAborted(signal, start)
    try {
      return await turn.then(upload)
    } finally {
      unwatch()
      this.#uploads.splice(this.#uploads.indexOf(start), 1)
      this.#uploads[concurrentUploads - 1]?.()
    }
  }

  /**
   * Uploads one part. Each attempt uses a new id, so that it cannot overwrite the content of
   * another attempt.
   */
  async #store(part: Part, signal: AbortSignal, report: (bytes: number) => void): Promise<string> {
    const { data, ...about } = part
    return await repeated(signal, async () => {
      let id: string | undefined
      try {
        const body = { ...about, sizeBytes: data.size }
        id = (await this.#client.request<FileRef>('POST', 'files', { body, signal }))?.id
        if (!isFileId(id)) throw malformedAnswer()
        const send: HttpSender = (url, authorization) => {
          const headers = { authorization, 'content-type': anyType }
          return putBlob({ url, headers, data, signal, onProgress: report }, this.#client.fetch)
        }
        const query = { session: part.session }
        await this.#client.request('PUT', `files/${id}`, { query, send, signal, idempotent: false })
        return id
      } catch (error) {
        if (isFileId(id)) this.#abandon(part.session, id)
        if (signal.reason?.name === 'TimeoutError') throw new RingsetError('TIMEOUT')
        throw error
      }
    })
  }

  #forget(url: string): void {
    for (const [key, known] of this.#addresses) if (known.url === url) this.#addresses.delete(key)
  }

  /** Deletes an unfinished upload. If this fails, the cluster deletes it later. */
  #abandon(session: string, id: string): void {
    this.#client.request('DELETE', `files/${id}`, { query: { session } }).catch(() => {})
  }
}

const malformedAnswer = () => new RingsetError('NO_ENTRY_POINT', 'the response is malformed')

async function fetchFile(
  url: string,
  { signal, timeoutMs }: CallOptions,
  request: Fetch = fetch
): Promise<Response> {
  // The timeout must not abort the body, which the caller may take a long time to read.
  const late = new AbortController()
  const timer = timeoutMs === undefined ? undefined : setTimeout(() => late.abort(), timeoutMs)
  const either = signal ? AbortSignal.any([signal, late.signal]) : late.signal
  const response = await request(url, { signal: either })
    .catch(cause => {
      const code = late.signal.aborted ? 'TIMEOUT' : 'UNREACHABLE'
      throw new RingsetError(signal?.aborted ? 'CANCELLED' : code, undefined, {}, cause)
    })
    .finally(() => clearTimeout(timer))
  if (response.ok) return response
  await response.body?.cancel().catch(() => {})
  const { status } = response
  const retryAfterMs = Math.max(
    retryAfterMsOf(response.headers.get('retry-after')),
    retryDelaysMs[0]!
  )
  if (status === 429) {
    const error = new RingsetError('RATE_LIMITED', 'too many downloads', { retryAfterMs })
    // The requested delay may be a minute. If it is long, let the caller decide whether to retry.
    if (retryAfterMs > retryDelaysMs.at(-1)!) leftToCaller.add(error)
    throw error
  }
  if (status === 404) throw new RingsetError('FILE_NOT_FOUND', undefined, { status })
  const retry = temporaryStatuses.includes(status) && { retryAfterMs }
  throw new RingsetError('FILE_STORE_FAILED', undefined, { status, ...retry })
}

/** Temporary errors that are not retried automatically. */
const leftToCaller = new WeakSet<RingsetError>()

function isTemporary(error: RingsetError): boolean {
  if (leftToCaller.has(error)) return false
  const { code, facts } = error
  return Number(facts?.retryAfterMs ?? 0) > 0 || temporary.includes(code)
}

/** Runs `attempt` with retries. If `signal` aborts, the attempt itself must throw a coded error. */
async function repeated<T>(signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
  for (const delayMs of retryDelaysMs) {
    try {
      return await attempt()
    } catch (error) {
      const failure = error as RingsetError
      if (signal.aborted || !isTemporary(failure)) throw error
      const askedMs = Math.min(Number(failure.facts?.retryAfterMs ?? 0), askedDelayMaxMs)
      await pause(Math.max(delayMs, askedMs), signal)
    }
  }
  return await attempt()
}

/** Truncates a file name from the front, to preserve the extension. */
function shortened(name: string): string {
  const characters = [...name.toWellFormed()].slice(-fileLimits.nameBytes)
  while (platformBytes.encodedLength(characters.join('')) > fileLimits.nameBytes) characters.shift()
  return characters.join('')
}
