import type * as api from '@ringset/net/proto/api'
import type { Plain } from '@ringset/net/rpc'
import { workOfDecoding } from '@ringset/protocol/content'
import type { Message } from '@ringset/protocol/packets'
import { ReceivedMessage } from '@ringset/sdk/internal/client'
import { currentWork } from '../../foundation/budgets/call-work.ts'

/**
 * Maps items that may be slow to convert, such as messages, and waits for the budget between them.
 */
export async function mapPaced<T, R>(items: readonly T[], convert: (item: T) => R): Promise<R[]> {
  const work = currentWork()
  const converted: R[] = []
  for (const item of items) {
    await work?.pace()
    converted.push(convert(item))
  }
  return converted
}

/** A message as the API returns it. The values of its content are charged to the current call. */
export function shownMessage(session: string, stored: Message): Plain<api.Message> {
  const message = new ReceivedMessage(session, stored)
  const { msgid, from, atMs, type, editedAtMs, recalled, pinned, reactions, content } = message
  const isOpaque = type === 'bytes' || type === 'other'
  currentWork()?.debit(workOfDecoding(stored))
  return {
    session,
    msgid,
    from,
    atMs,
    type,
    editedAtMs,
    recalled,
    pinned,
    reactions: reactions.map(reaction => ({ ...reaction, own: reaction.own || undefined })),
    text: isOpaque || type === 'break' ? '' : message.text,
    content:
      type === 'structured'
        ? { ...content, mentions: content.mentions ?? [], files: content.files ?? [] }
        : undefined,
    data: isOpaque ? Buffer.from(message.body) : undefined,
    disappearsAtMs: message.disappearsAtMs,
    notice: message.isNotice,
    thread: message.thread?.root,
    broadcast: message.thread?.broadcast,
    replies: message.replies && { count: message.replies.count, uids: message.replies.uids }
  }
}
