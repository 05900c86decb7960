import { type BasicClient, type Message, type MessageItem, RingsetError } from '@ringset/sdk/client'
import { changeTexts } from '../../language/change-texts.ts'
import { t } from '../../language/language.ts'
import { explanation, isOutage, PageError } from '../explanation.ts'
import type { Forwarder, Original } from '../files/uploads.ts'
import type { Notices } from '../notices.ts'

/** Reads a message that unsent work refers to. Rejects with a `PageError` if it is gone. */
export async function storedMessage(client: BasicClient, { session, msgid }: Original) {
  const { messages, stale } = await client.history(session, { from: msgid, limit: 1 })
  // A stale page may lack the deletion or the edit that the caller has to know of.
  if (stale) throw new RingsetError('SET_UNAVAILABLE')
  if (messages[0]?.msgid !== msgid) throw new PageError(t.message.originalMissing)
  return messages[0]
}

/** Like `storedMessage`, but also rejects if the message was deleted. */
export async function intactMessage(client: BasicClient, original: Original): Promise<Message> {
  const message = await storedMessage(client, original)
  if (message.recalled) throw new RingsetError('MESSAGE_RECALLED')
  return message
}

export function forwarderOf(client: BasicClient, notices: Notices): Forwarder {
  return {
    read: original =>
      intactMessage(client, original).catch((error: unknown) => {
        if (isOutage(error) || client.status.state !== 'connected') return undefined
        const refusal = new PageError(changeTexts().notForwarded(explanation(error)))
        void notices.attempt(() => Promise.reject(refusal))
        throw refusal
      }),
    send({ session: source, type, body, content, from, atMs }, { session, confirmation }) {
      const item = { kind: 'message', type, body, content, from, atMs } as MessageItem
      const send = () => client.conversation({ session: source }).forward(item, { session })
      return notices.attempt(send, confirmation)
    }
  }
}
