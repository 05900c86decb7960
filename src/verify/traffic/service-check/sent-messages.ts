import type { BasicClient, Message, Sent } from '@ringset/sdk/internal/client'

const fields = ['from', 'deviceId', 'clientMsgId', 'type', 'text', 'atMs'] as const
/** The maximum number of characters of a value to quote in a description. */
const textMax = 80

type Content = Partial<Pick<Message, (typeof fields)[number]>>

/** Messages as their senders sent them. All devices, lists and history pages must agree. */
export class SentMessages {
  readonly #sent = new Map<string, Content>()

  /** Records what this client sends from now on. */
  record(client: BasicClient): void {
    client.on('outgoing', ({ message, sent }) => {
      if (sent === undefined) return
      const { clientMsgId, type, text } = message
      const { uid: from, deviceId } = client
      this.add(sent, { from, deviceId, clientMsgId, type, text })
    })
  }

  /** @param content the message fields that are known. */
  add(sent: Sent, content: Content): void {
    const key = keyOf(sent)
    // A duplicate may repeat the key of another device, whose acknowledgement is late.
    if (!sent.duplicate && !this.#sent.has(key))
      this.#sent.set(key, { ...content, atMs: sent.atMs })
  }

  /** Describes the first difference; undefined if there is none. Other messages are ignored. */
  difference(shown: readonly Message[]): string | undefined {
    for (const message of shown) {
      const sent = this.#sent.get(keyOf(message))
      const field = fields.find(name => sent?.[name] !== undefined && sent[name] !== message[name])
      if (field === undefined) continue
      const [found, expected] = [message, sent!].map(one => String(one[field]).slice(0, textMax))
      return `\`${field}\` of message ${message.msgid} is ${found} instead of ${expected}`
    }
    return undefined
  }
}

const keyOf = ({ session, msgid }: Pick<Message, 'session' | 'msgid'>): string =>
  `${session} ${msgid}`
