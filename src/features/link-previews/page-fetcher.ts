import { RingsetError } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import { PublicHttpClient } from '@ringset/net/http'
import type { LinkPreview } from '@ringset/protocol/content'
import type { PageParser } from './parsers.ts'

/** These limits apply at each entry point. */
export const previewLimits = {
  /** @limit Bots and link previews: previews that a user requests per minute → `RATE_LIMITED` */
  requestsPerMinute: 60,
  /**
   * The maximum message age, because a preview changes a message without marking it as edited.
   * @limit Bots and link previews: time after a message or its last edit within which a preview can
   * be requested (ms) → no preview
   */
  messageAgeMs: 600_000,
  pageBytes: 1024 * 1024,
  timeoutMs: 5_000,
  /** Pages that are fetched at once. At the limit: `RATE_LIMITED`. */
  fetches: 32,
  /** Pages fetched concurrently per user. At the limit: `RATE_LIMITED`. */
  fetchesOfUser: 2
} as const

/** The user who asks for a preview. */
export interface Requester {
  readonly uid: string
  readonly isGuest: boolean
}

/** Fetches web pages for previews. Results are not cached. */
export class PageFetcher {
  readonly #parser: PageParser
  readonly #http: PublicHttpClient
  /** The HTTP client for guests, who must not read pages in `linkPreviews.allowedNetworks`. */
  readonly #publicHttp: PublicHttpClient
  /** The user of each running fetch. */
  readonly #running: string[] = []

  constructor(config: Pick<ClusterConfig, 'linkPreviews' | 'outbound'>, parser: PageParser) {
    this.#parser = parser
    this.#http = new PublicHttpClient({
      ...config.outbound,
      allowedNetworks: config.linkPreviews.allowedNetworks
    })
    this.#publicHttp = new PublicHttpClient({ ...config.outbound, allowedNetworks: [] })
  }

  /**
   * Fetches a page's preview. Every fetch failure yields undefined, because the cause could reveal
   * private hostnames.
   */
  async previewOf({ uid, isGuest }: Requester, url: string): Promise<LinkPreview | undefined> {
    const own = this.#running.filter(user => user === uid)
    if (this.#running.length >= previewLimits.fetches || own.length >= previewLimits.fetchesOfUser)
      throw new RingsetError('RATE_LIMITED')
    this.#running.push(uid)
    return await this.#fetch(isGuest ? this.#publicHttp : this.#http, uid, url)
      .catch(() => undefined)
      .finally(() => this.#running.splice(this.#running.indexOf(uid), 1))
  }

  close(): void {
    this.#http.close()
    this.#publicHttp.close()
  }

  async #fetch(http: PublicHttpClient, uid: string, url: string): Promise<LinkPreview | undefined> {
    const { status, headers, body } = await http.request(url, {
      headers: { accept: 'text/html', 'user-agent': 'ringset link preview' },
      timeoutMs: previewLimits.timeoutMs,
      answerBytes: previewLimits.pageBytes,
      truncates: true,
      redirects: 3
    })
    const type = headers['content-type'] ?? ''
    if (status !== 200 || !/html/i.test(type)) return undefined
    // Some servers compress the response even when the request did not ask for it.
    const coding = headers['content-encoding'] ?? ''
    const summary = await this.#parser.parse(uid, 'answerSummary', body, type, coding)
    return summary && { url, ...summary }
  }
}
