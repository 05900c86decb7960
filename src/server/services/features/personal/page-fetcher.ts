import { RingsetError } from '@ringset/core/base/errors.ts'
import type { LinkPreview } from '@ringset/core/protocol/content/content-types.ts'
import { PublicHttpClient } from '@ringset/net/http-client.ts'
import type { ClusterConfig } from '#config/schema/schema.ts'
import type { ParserThread } from '../../foundation/parsing/parser-thread.ts'

/** See docs/reference/limits.md. They apply at each entry point. */
export const previewLimits = {
  requestsPerMinute: 60,
  /** A preview changes a message without the mark of an edit. */
  messageAgeMs: 600_000,
  pageBytes: 512 * 1024,
  timeoutMs: 5_000,
  fetches: 32,
  fetchesOfUser: 2
} as const

/** Fetches web pages for previews. It keeps no results. */
export class PageFetcher {
  readonly #parser: ParserThread
  readonly #http: PublicHttpClient
  /** The user of each running fetch. */
  readonly #running: string[] = []

  constructor(config: Pick<ClusterConfig, 'linkPreviews' | 'outbound'>, parser: ParserThread) {
    this.#parser = parser
    this.#http = new PublicHttpClient({
      ...config.outbound,
      allowedNetworks: config.linkPreviews.allowedNetworks
    })
  }

  /** All failures of a fetch have the result undefined: their causes would reveal private names. */
  async previewOf(uid: string, url: string): Promise<LinkPreview | undefined> {
    const own = this.#running.filter(user => user === uid)
    if (this.#running.length >= previewLimits.fetches || own.length >= previewLimits.fetchesOfUser)
      throw new RingsetError('RATE_LIMITED')
    this.#running.push(uid)
    return await this.#fetch(uid, url)
      .catch(() => undefined)
      .finally(() => this.#running.splice(this.#running.indexOf(uid), 1))
  }

  close(): void {
    this.#http.close()
  }

  async #fetch(uid: string, url: string): Promise<LinkPreview | undefined> {
    const { status, headers, body } = await this.#http.request(url, {
      headers: { accept: 'text/html', 'user-agent': 'ringset link preview' },
      timeoutMs: previewLimits.timeoutMs,
      answerBytes: previewLimits.pageBytes,
      truncates: true,
      redirects: 3
    })
    const type = headers['content-type'] ?? ''
    if (status !== 200 || !/html/i.test(type)) return undefined
    const summary = await this.#parser.parse(uid, 'pageSummary', body, type)
    return summary && { url, ...summary }
  }
}
