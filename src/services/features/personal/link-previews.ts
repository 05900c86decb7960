import { randomUUID } from 'node:crypto'
import { isFinalRefusal } from '../../../base/errors.ts'
import { RateLimit } from '../../../base/rate-limit.ts'
import { decodeBody, encodeBody } from '../../../protocol/content/content.ts'
import type { LinkPreview } from '../../../protocol/content/content-types.ts'
import type { Message } from '../../../protocol/packets/layouts.ts'
import {
  messageKinds,
  plainHeader,
  serviceFieldsLevel
} from '../../../protocol/packets/message-header.ts'
import { parseSession } from '../../../protocol/session.ts'
import { hasLevel } from '../../../protocol/table/feature-level.ts'
import type { ParserThread } from '../../foundation/parsing/parser-thread.ts'
import type { BotPorts } from '../bots/bots.ts'
import type { Moderation } from '../bots/incoming-webhooks.ts'
import { checkAsUser, checkQuotas } from '../bots/user-rights.ts'
import { PageFetcher, previewLimits } from './page-fetcher.ts'

/** Adds the preview of a link to a message that is stored, as an edit of its sender (ADR 204). */
export class LinkPreviews {
  readonly #ports: BotPorts
  readonly #moderation: Moderation | undefined
  readonly #pages: PageFetcher
  readonly #requests: RateLimit
  readonly #deviceId = randomUUID()
  #lastId = 0

  constructor(ports: BotPorts, parser: ParserThread, moderation: Moderation | undefined) {
    this.#ports = ports
    this.#moderation = moderation
    this.#pages = new PageFetcher(ports.config, parser)
    this.#requests = new RateLimit(previewLimits.requestsPerMinute, ports.clock.nowMs)
  }

  /** Undefined if there is no preview, or the user may not add it. */
  async add(
    uid: string,
    session: string,
    msgid: number,
    link: string
  ): Promise<LinkPreview | undefined> {
    const { config, table } = this.#ports
    if (!config.linkPreviews.enabled || !hasLevel(table().table, serviceFieldsLevel))
      return undefined
    this.#requests.take(uid)
    try {
      return await this.#add(uid, session, msgid, link)
    } catch (error) {
      if (isFinalRefusal(error)) return undefined
      throw error
    }
  }

  close(): void {
    this.#pages.close()
  }

  async #add(uid: string, session: string, target: number, link: string) {
    const edit = { ...plainHeader, kind: messageKinds.edit, target }
    await checkAsUser(this.#ports, uid, session, edit)
    const message = await this.#read(uid, session, target)
    if (message === undefined) return undefined
    const { mentions, status } = message.header ?? plainHeader
    const previewOf = { asOf: status?.asOf ?? target, editedAtMs: status?.editedAtMs ?? 0 }
    const ageMs = this.#ports.clock.wallMs() - (previewOf.editedAtMs || message.atMs)
    const { type, content } = decodeBody(message)
    const hasLink = content.text.includes(link) && !content.text.includes(`<${link}`)
    if (!hasLink || ageMs > previewLimits.messageAgeMs || !['text', 'structured'].includes(type))
      return undefined
    const url = /^www\./i.test(link) ? `https://${link}` : link
    if (content.preview?.url === url) return content.preview
    await checkQuotas(this.#ports, uid, session)

    const preview = await this.#pages.previewOf(uid, url)
    if (preview === undefined) return undefined
    const shown = `${preview.title}\n${preview.description}`
    // A rewritten text cannot be divided into its parts again.
    const allowed = (await this.#moderation?.examineMessage(uid, session, shown)) ?? shown
    if (allowed !== shown) return undefined
    await this.#ports.request(parseSession(session).routingKey, 'APPEND', {
      session,
      uid,
      deviceId: this.#deviceId,
      clientMsgId: ++this.#lastId,
      header: { ...edit, mentions, previewOf },
      ...encodeBody({ ...content, preview }, 'preview')
    })
    return preview
  }

  /** From the home of the session: a copy may not have the message yet. */
  async #read(uid: string, session: string, msgid: number): Promise<Message | undefined> {
    const read = { uid, session, from: msgid, limit: 1, copy: false }
    const page = await this.#ports.request(parseSession(session).routingKey, 'HISTORY_READ', read)
    return page.messages.find(message => message.msgid === msgid && message.from === uid)
  }
}
