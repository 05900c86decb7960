import { LRUCache } from 'lru-cache'
import { RingsetError } from '../../base/errors.ts'
import type { ClusterConfig } from '../../config/schema/schema.ts'
import { PublicHttpClient } from '../../net/http-client.ts'
import type { LinkPreview } from '../../protocol/content/content-types.ts'
import type { ParserThread } from '../parsing/parser-thread.ts'

export const previewLimits = {
  pageBytes: 512 * 1024,
  timeoutMs: 5_000,
  fetches: 32,
  fetchesOfUser: 2
} as const
const keptMs = 600_000

type PreviewConfig = Pick<ClusterConfig, 'linkPreviews' | 'outbound'>

/** Fetches previews for senders, who add them to their messages (ADR 194). */
export class LinkPreviews {
  readonly #config: PreviewConfig
  readonly #parser: ParserThread
  readonly #http: PublicHttpClient
  /** By user and address. A fast answer must not reveal that another user has written a link. */
  readonly #recent = new LRUCache<string, Promise<LinkPreview | undefined>>({
    max: 1_000,
    ttl: keptMs
  })
  /** The user of each running fetch. */
  readonly #running: string[] = []

  constructor(config: PreviewConfig, parser: ParserThread) {
    this.#parser = parser
    this.#config = config
    this.#http = new PublicHttpClient({
      ...config.outbound,
      allowedNetworks: config.linkPreviews.allowedNetworks
    })
  }

  /** All failures have the result undefined: their causes would reveal private names. */
  async of(uid: string, url: string): Promise<LinkPreview | undefined> {
    if (!this.#config.linkPreviews.enabled) return undefined
    const key = JSON.stringify([uid, url])
    const known = this.#recent.get(key)
    if (known !== undefined) return await known
    const own = this.#running.filter(one => one === uid)
    if (
      this.#running.length >= previewLimits.fetches ||
      own.length >= previewLimits.fetchesOfUser
    ) {
      throw new RingsetError('RATE_LIMITED')
    }
    this.#running.push(uid)
    const fetched = this.#fetch(uid, url)
      .catch(() => undefined)
      .finally(() => this.#running.splice(this.#running.indexOf(uid), 1))
    this.#recent.set(key, fetched)
    return await fetched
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
