import { type BasicClient, type MessageRef, RingsetError } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import { PageError } from '../explanation.ts'

/** Reads a message that unsent work refers to. Rejects with a `PageError` if it is gone. */
export async function storedMessage(client: BasicClient, { session, msgid }: MessageRef) {
  const { messages, stale } = await client.history(session, { from: msgid, limit: 1 })
  // A stale page may lack the deletion or the edit that the caller has to know of.
  if (stale) throw new RingsetError('SET_UNAVAILABLE')
  if (messages[0]?.msgid !== msgid) throw new PageError(t.message.originalMissing)
  return messages[0]
}
