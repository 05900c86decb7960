import type * as api from '../../net/rpc/gen/ringset/api/v1/api_pb.ts'
import type { Plain } from '../../net/rpc/plain.ts'
import type { Message } from '../../sdk/client/message-api.ts'

/** A message as the API returns it. */
export function shownMessage(message: Message): Plain<api.Message> {
  const { session, msgid, from, atMs, type, editedAtMs, recalled, pinned, reactions } = message
  const isOpaque = type === 'bytes' || type === 'other'
  const { content } = message
  return {
    session,
    msgid,
    from,
    atMs,
    type,
    editedAtMs,
    recalled,
    pinned,
    reactions,
    text: isOpaque || type === 'break' ? '' : message.text,
    content:
      type === 'structured'
        ? { ...content, mentions: content.mentions ?? [], files: content.files ?? [] }
        : undefined,
    data: isOpaque ? Buffer.from(message.body) : undefined,
    notice: message.isNotice,
    thread: message.thread?.root,
    broadcast: message.thread?.broadcast,
    replies: message.replies && { count: message.replies.count, uids: message.replies.uids }
  }
}
