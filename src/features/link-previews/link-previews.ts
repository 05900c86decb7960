import { isFinalRefusal } from '@ringset/base'
import { Limiter, limiterEnv } from '@ringset/limits'
import { parseSession } from '@ringset/protocol'
import { decodeBody, type LinkPreview } from '@ringset/protocol/content'
import { type Message, plainHeader } from '@ringset/protocol/packets'
import type { ServiceContext } from '@ringset/services/foundation'
import { PageFetcher, previewLimits, type Requester } from './page-fetcher.ts'
import type { PageParser } from './parsers.ts'
import { rateLimits } from './rate-limits.ts'

/**
 * Adds a link preview to a stored message, as an edit by its sender. A link in a draft may be
 * secret or valid only once, so only a stored message may cause a request.
 */
export class LinkPreviews {
  readonly #context: ServiceContext
  readonly #pages: PageFetcher
  readonly #requests: Limiter

  constructor(context: ServiceContext, parser: PageParser) {
    this.#context = context
    this.#pages = new PageFetcher(context.config, parser)
    this.#requests = new Limiter(
      rateLimits.linkPreviews,
      limiterEnv(context),
      previewLimits.requestsPerMinute
    )
  }

  /**
   * Adds the preview and returns it. Returns undefined if there is none, or if the user may not add
   * it.
   */
  async add(
    requester: Requester,
    session: string,
    msgid: number,
    link: string
  ): Promise<LinkPreview | undefined> {
    if (!this.#context.config.linkPreviews.enabled) return undefined
    this.#requests.of(requester.uid).take()
    try {
      return await this.#add(requester, session, msgid, link)
    } catch (error) {
      if (isFinalRefusal(error)) return undefined
      throw error
    }
  }

  close(): void {
    this.#pages.close()
  }

  async #add(requester: Requester, session: string, target: number, link: string) {
    const { uid } = requester
    const user = this.#context.asUser(uid)
    await user.check(session)
    const message = await this.#read(uid, session, target)
    if (message === undefined) return undefined
    const { status } = message.header ?? plainHeader
    const previewOf = { asOf: status?.asOf ?? target, editedAtMs: status?.editedAtMs ?? 0 }
    const ageMs = this.#context.clock.wallMs() - (previewOf.editedAtMs || message.atMs)
    const { type, content } = decodeBody(message)
    const hasLink = content.text.replaceAll(/<[^<>\s]*>/g, ' ').includes(link)
    if (!hasLink || ageMs > previewLimits.messageAgeMs || !['text', 'structured'].includes(type))
      return undefined
    const url = /^www\./i.test(link) ? `https://${link}` : link
    // Replacing the preview would change what readers have seen, without marking the message as
    // edited.
    const shown = content.preview
    if (shown && content.text.includes(shown.url.replace(/^https:\/\//, ''))) {
      return shown.url === url ? shown : undefined
    }

    const preview = await this.#pages.previewOf(requester, url)
    if (preview === undefined) return undefined
    await user.edit({ session, msgid: target, body: { ...content, preview } }, { previewOf })
    return preview
  }

  /** Reads from the session's home set: a copy may not have the message yet. */
  async #read(uid: string, session: string, msgid: number): Promise<Message | undefined> {
    const read = { uid, session, from: msgid, limit: 1, copy: false }
    const page = await this.#context
      .asBackend()
      .request(parseSession(session).routingKey, 'HISTORY_READ', read)
    return page.messages.find(message => message.msgid === msgid && message.from === uid)
  }
}
