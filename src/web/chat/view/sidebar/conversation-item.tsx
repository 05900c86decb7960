import type { Conversation, Message } from 'ringset/client'
import type { Chat } from '../../model/chat.ts'
import { Avatar } from '../avatar.tsx'
import { agoText } from '../format.ts'
import { addressOf } from '../page-state.ts'

/** More does not fit into one line. */
const previewLength = 200

interface ConversationItemProps {
  readonly chat: Chat
  readonly conversation: Conversation
}

export function ConversationItem({ chat, conversation }: ConversationItemProps) {
  const { session, peer, latest, unread } = conversation
  const typing = chat.contacts.typing.has(session)
  return (
    <li>
      <a
        class="conversation-item"
        href={addressOf(peer)}
        aria-current={chat.open.value?.session === session ? 'page' : undefined}
      >
        <Avatar name={peer} online={chat.isOnline(peer)} />
        <span class="line">
          <span class="name" dir="auto">
            {peer}
          </span>
          {chat.isOnline(peer) && <span class="for-screen-readers">online</span>}
          {latest && <time>{agoText(latest.atMs, Date.now())}</time>}
        </span>
        <span class="line">
          {typing ? (
            <span class="preview typing-text">typing…</span>
          ) : (
            <Preview message={latest} isOwn={latest?.from === chat.uid} />
          )}
          {unread > 0 && (
            <span class="badge">
              {unread > 99 ? '99+' : unread}
              <span class="for-screen-readers"> unread</span>
            </span>
          )}
        </span>
      </a>
    </li>
  )
}

interface PreviewProps {
  readonly message: Message | undefined
  readonly isOwn: boolean
}

function Preview({ message, isOwn }: PreviewProps) {
  if (message === undefined) return <span class="preview" />
  const { type, text } = message
  const content = type === 'text' || type === 'url' ? text.slice(0, previewLength) : 'Message'
  return (
    <>
      {isOwn && <span class="you">You:</span>}
      <span class="preview" dir="auto">
        {content}
      </span>
    </>
  )
}
