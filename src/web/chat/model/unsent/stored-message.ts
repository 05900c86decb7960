import type { BasicClient, MessageItem } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import { PageError } from '../explanation.ts'
import type { Original } from '../files/uploads.ts'

/** Reads a message that unsent work refers to. Rejects with a `PageError` if it is gone. */
export async function storedMessage(client: BasicClient, { session, msgid }: Original) {
  const { messages } = await client.history(session, { from: msgid, limit: 1 })
  if (messages[0]?.msgid !== msgid) throw new PageError(t.message.originalMissing)
  return messages[0]
}

export async function forwardStored(
  client: BasicClient,
  original: Original,
  session: string
): Promise<void> {
  const { type, body, content, from, atMs, recalled } = await storedMessage(client, original)
  if (recalled) throw new PageError(t.errors.MESSAGE_RECALLED)
  const item = { kind: 'message', type, body, content, from, atMs } as MessageItem
  await client.conversation({ session: original.session }).forward(item, { session })
}
