import type { MessageItem } from '@ringset/sdk/client'
import type { Chat } from '../../model/chat.ts'
import type { OpenConversation } from '../../model/open-conversation.ts'

/** Props for the components of an open conversation. */
export interface ConversationProps {
  readonly chat: Chat
  readonly open: OpenConversation
}

/** Props for the components of one message. */
export interface ItemProps extends ConversationProps {
  readonly item: MessageItem
}
