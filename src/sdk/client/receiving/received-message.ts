import {
  decodeShown,
  type Encoded,
  messageTypes,
  textOf,
  typeName
} from '@ringset/protocol/content'
import type { MessageStatus, Message as ProtocolMessage } from '@ringset/protocol/packets'
import type { Content, Delivery, MessageType, Reaction } from '../api.ts'
import { statusOf } from '../conversations/amendments.ts'
import { endOfLifeMs } from '../conversations/retention.ts'

/** A body as applications see it. A plain text is decoded only on request. */
export class DecodedBody {
  readonly type: MessageType
  readonly body: Uint8Array
  #content: Content | undefined

  constructor(encoded: Encoded) {
    const decoded = encoded.type === messageTypes.structured ? decodeShown(encoded) : undefined
    this.type = decoded?.type ?? typeName(encoded.type)
    this.body = encoded.body
    this.#content = decoded?.content
  }

  get content(): Content {
    this.#content ??= { text: textOf(this.body) }
    return this.#content
  }

  get text(): string {
    return this.content.text
  }
}

export class ReceivedMessage extends DecodedBody implements Delivery {
  readonly session: string
  readonly msgid: number
  readonly from: string
  readonly deviceId: string
  readonly clientMsgId: number
  readonly atMs: number
  readonly attempt: number
  readonly isNotice: boolean
  readonly isReminder: boolean | undefined
  readonly isDeferred: boolean | undefined
  readonly importedAtMs: number | undefined
  readonly disappearsAtMs: number | undefined
  readonly thread: Delivery['thread']
  readonly mentionsAll: boolean
  readonly replies: Delivery['replies']
  readonly #status: MessageStatus

  constructor(session: string, message: ProtocolMessage, attempt = 1) {
    super(message)
    this.session = session
    this.msgid = message.msgid
    this.from = message.from
    this.deviceId = message.deviceId
    this.clientMsgId = message.clientMsgId
    this.atMs = message.atMs
    this.attempt = attempt
    this.importedAtMs = message.header?.importedAtMs
    this.disappearsAtMs = message.header?.lifetimeMs && endOfLifeMs(message)
    this.isNotice = message.header?.notice === true
    this.isReminder = message.header?.reminder
    this.isDeferred = message.header?.deferred
    this.thread = message.header?.thread
    this.mentionsAll = message.header?.mentionsAll === true
    this.replies = message.header?.replies
    this.#status = statusOf(message)
  }

  get editedAtMs(): number | undefined {
    return this.#status.editedAtMs || undefined
  }

  get recalled(): boolean {
    return this.#status.recalledAtMs > 0
  }

  get recalledBy(): string | undefined {
    return this.recalled ? this.#status.recalledBy : undefined
  }

  get reactions(): readonly Reaction[] {
    return this.#status.reactions
  }

  get pinned(): boolean {
    return this.#status.pinned
  }
}
