import { isContent, isThreadOnly, type Message, messageKinds } from '@ringset/protocol/packets'

/** Whether a message belongs in the main timeline or, if `root` is given, in that thread. */
export function isItem(message: Partial<Message>, root?: number): boolean {
  const { kind, thread } = message.header ?? {}
  if (root) return isContent(message) && (thread?.root ?? message.msgid) === root
  if (isContent(message)) return !isThreadOnly(message)
  return kind === messageKinds.membership || kind === messageKinds.retention
}
