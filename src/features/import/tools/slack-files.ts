import { RingsetError, reasonOf } from '@ringset/base'
import { HttpClient } from '@ringset/net/http'
import type { ApiCalls, ApiRequest, ApiResponse } from '@ringset/net/rpc'
import { fileLimits } from '@ringset/protocol'
import type { Attachment } from '@ringset/protocol/content'
import { asText, cutToBytes, type JsonFields } from '#slack-format/slack-text.ts'
import { retried } from './retried.ts'
import type { SlackExport } from './slack-export.ts'

/** Why a file is not copied, for the report. */
interface Refusal {
  readonly refusal: string
}

export interface FileOptions {
  readonly api: ApiCalls
  /** If false, files are linked instead of copied. */
  readonly files: boolean
  /** A Slack token with the `files:read` scope. */
  readonly token?: string | undefined
  /** Default: Slack's. */
  readonly origins?: typeof slackOrigins
  readonly signal?: AbortSignal | undefined
}

/** The only origins from which files are downloaded, and those of them that get the token. */
export const slackOrigins = {
  files: /^https:\/\/([\w-]+\.)*slack(-edge|-files)?\.com$/,
  token: /^https:\/\/([\w-]+\.)*slack\.com$/
}

const timeoutMs = 600_000
const redirectsMax = 5
const redirectBytes = 64 * 1_024

/** Copies files from the archive or from Slack into the cluster. */
export class SlackFiles {
  readonly #source: SlackExport
  readonly #options: FileOptions
  readonly #http = new HttpClient()

  constructor(source: SlackExport, options: FileOptions) {
    this.#source = source
    this.#options = options
  }

  /**
   * Copies a file. Returns the reason if the file can never be copied. Other failures reject with
   * IMPORT_STOPPED, because a file cannot be attached later.
   */
  async copy(
    file: JsonFields,
    from: string,
    target: ApiResponse<'importConversation'>
  ): Promise<Attachment | Refusal> {
    const { files, signal } = this.#options
    if (!files) return { refusal: '--no-files' }
    const name = cutToBytes(asText(file.name) || 'file', fileLimits.nameBytes)
    const type =
      /^[\w.+-]{1,30}\/[\w.+-]{1,90}$/.exec(asText(file.mimetype))?.[0] ??
      'application/octet-stream'
    const [width, height] = [file.original_w, file.original_h].map(
      one => Number(/^\d{1,5}$/.exec(asText(one))) || undefined
    )
    try {
      const body = await retried(() => this.#read(file, target.fileBytes), signal)
      if (typeof body === 'string') return { refusal: body }
      const about = { name, type, sizeBytes: body.length }
      const id = await retried(
        () => this.#upload({ ...about, from, session: target.session }, body),
        signal
      )
      return { id, ...about, width, height }
    } catch (error) {
      if ((error as RingsetError).code === 'FILE_TYPE_REFUSED')
        return { refusal: 'refused by files.types' }
      if (signal?.aborted) throw error
      throw new RingsetError(
        'IMPORT_STOPPED',
        `cannot copy the file ${JSON.stringify(name)}: ${reasonOf(error)}; use --no-files to import files as links`
      )
    }
  }

  close(): void {
    this.#http.close()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  async #read(file: JsonFields, limitBytes: number): Promise<Buffer | string> {
    const { zip, uploads } = this.#source
    const { token, signal, origins = slackOrigins } = this.#options
    const included = uploads.get(asText(file.id))
    if ((included ? zip.sizeBytes(included)! : Number(asText(file.size))) > limitBytes)
      return 'above files.maxBytes'
    if (included) return await zip.read(included)
    let url = asText(file.url_private_download ?? file.url_private)
    for (let redirects = 0; redirects <= redirectsMax; redirects++) {
      // Check each origin, so that neither the archive nor a redirect can make this machine send
      // requests, or the token, to another host.
      const { origin = '', searchParams } = URL.canParse(url) ? new URL(url) : {}
      if (!origins.files.test(origin)) return 'not stored at Slack'
      // Without a valid token, Slack redirects to the workspace's sign-in page.
      if (searchParams!.has('redir')) break
      const { status, body, headers } = await this.#http.request(url, {
        headers: token && origins.token.test(origin) ? { authorization: `Bearer ${token}` } : {},
        timeoutMs,
        answerBytes: Math.max(limitBytes, redirectBytes),
        ...(signal && { signal })
      })
      if (status === 404 || status === 410) return 'not stored at Slack'
      if (status === 429 || status >= 500)
        throw new RingsetError('HTTP_FAILED', `Slack returned status ${status}`)
      const isSignInPage =
        headers['content-type']?.startsWith('text/html') &&
        !/html|slack/.test(asText(file.mimetype))
      if (status === 200 && !isSignInPage)
        return body.length > limitBytes ? 'above files.maxBytes' : body
      if (
        status < 300 ||
        status >= 400 ||
        !headers.location ||
        !URL.canParse(headers.location, url)
      )
        break
      url = new URL(headers.location, url).href
    }
    throw new Error(
      'Slack refused the download; set SLACK_TOKEN to a token with the scope files:read'
    )
  }

  async #upload(file: ApiRequest<'createUpload'>, body: Buffer): Promise<string> {
    const { id, url } = await this.#options.api.createUpload(file)
    const headers = { 'content-type': 'application/octet-stream', 'content-length': body.length }
    const { status } = await this.#http.request(url, {
      method: 'PUT',
      headers,
      body,
      timeoutMs,
      answerBytes: 'ignored'
    })
    if (status === 204) return id
    throw new RingsetError(
      status === 415 ? 'FILE_TYPE_REFUSED' : 'HTTP_FAILED',
      `${new URL(url).origin} returned status ${status}`
    )
  }
}
