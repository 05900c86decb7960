import type { MessageItem } from '@ringset/sdk/client'
import type { Chat } from '../../model/chat.ts'
import type { OpenConversation } from '../../model/open-conversation.ts'

/** Of the parts of an open conversation. */
export interface ConversationProps {
  readonly chat: Chat
  readonly open: OpenConversation
}

/** Of the parts of one of its messages. */
export interface ItemProps extends ConversationProps {
  readonly item: MessageItem
}
