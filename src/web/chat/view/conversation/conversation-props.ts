import type { Chat } from '../../model/chat.ts'
import type { OpenConversation } from '../../model/open-conversation.ts'

/** Of the parts of an open conversation. */
export interface ConversationProps {
  readonly chat: Chat
  readonly open: OpenConversation
}
