import type { HistoryPage, Message as ProtocolMessage } from '../../../protocol/packets/layouts.ts'
import { isContent } from '../../../protocol/packets/message-header.ts'
import type { Delivery, History, MessageType } from '../api.ts'
import { textOf, typeName } from '../message-types.ts'

export class ReceivedMessage implements Delivery {
  readonly session: string
  readonly msgid: number
  readonly from: string
  readonly deviceId: string
  readonly clientMsgId: number
  readonly type: MessageType
  readonly body: Uint8Array
  readonly atMs: number
  readonly attempt: number

  constructor(session: string, message: ProtocolMessage, attempt = 1) {
    this.session = session
    this.msgid = message.msgid
    this.from = message.from
    this.deviceId = message.deviceId
    this.clientMsgId = message.clientMsgId
    this.type = typeName(message.type)
    this.body = message.body
    this.atMs = message.atMs
    this.attempt = attempt
  }

  get text(): string {
    return textOf(this.body)
  }
}

export function historyOf(session: string, page: HistoryPage): History {
  const { first, latest, stale } = page
  const messages = page.messages
    .filter(isContent)
    .map(message => new ReceivedMessage(session, message))
  return { first, latest, messages, stale }
}
