import type { BasicClient, Message } from '@ringset/sdk/client'
import type { OpenConversation } from '../open-conversation.ts'

/** The maximum pages searched, since the list of mentions covers all conversations. */
const pagesMax = 10

/**
 * The msgid of the next mention among the messages that were unread when a place was opened.
 * @param shown the mention that the user saw last. The search wraps around.
 */
export async function nextMention(
  client: BasicClient,
  { live }: OpenConversation,
  shown: number
): Promise<number | undefined> {
  const { items, readTo, unreadAfter = readTo } = live.snapshot
  const msgids = items
    .filter(
      item =>
        item.kind === 'message' &&
        !item.own &&
        (item.mentionsAll || item.content.mentions?.includes(client.uid))
    )
    .map(({ msgid }) => msgid!)
  const isHere = ({ session, thread }: Message): boolean =>
    session === live.session &&
    (live.root ? thread?.root === live.root : thread?.broadcast !== false)
  for (let page = 0, after = 0; page < pagesMax && client.status.state === 'connected'; page++) {
    const { messages, next } = await client.mentions(after)
    const found = messages.filter(isHere).map(({ msgid }) => msgid)
    msgids.push(...found)
    if (next === 0 || found.some(msgid => msgid <= unreadAfter)) break
    after = next
  }
  const unread = msgids.filter(msgid => msgid > unreadAfter).sort((a, b) => a - b)
  return unread.find(msgid => msgid > shown) ?? unread[0]
}
