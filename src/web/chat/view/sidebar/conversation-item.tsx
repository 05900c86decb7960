import { useLayoutEffect, useRef } from 'preact/hooks'
import type { Conversation } from 'ringset/client'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { placeOf, placeOfSession, titleOf } from '../../model/destination.ts'
import type { OpenRoom } from '../../model/open-room.ts'
import { nameOf } from '../../model/people/names.ts'
import { Avatar, Name } from '../avatar.tsx'
import { showConversationMenu } from '../conversation/conversation-menu.tsx'
import { roomStatus } from '../conversation/room-status.ts'
import { agoText } from '../format.ts'
import { MutedIcon, PeopleIcon, PinIcon } from '../icons.tsx'
import { previewOf } from '../message/message-text.tsx'
import { addressOf } from '../page-state.ts'

interface ConversationItemProps {
  readonly chat: Chat
  readonly conversation: Conversation
}

export function ConversationItem({ chat, conversation }: ConversationItemProps) {
  const { session, peer, atMs, settings } = conversation
  const open = chat.open.value
  const isOpen = open?.kind === 'conversation' && open.live.session === session
  const item = useRef<HTMLLIElement>(null)
  useLayoutEffect(() => {
    if (isOpen) item.current!.scrollIntoView({ block: 'nearest' })
  }, [isOpen])
  const draft = isOpen || conversation.unread > 0 ? '' : chat.drafts.draftOf(session).trim()
  const requests = chat.joinRequests.of(conversation)
  const place = placeOf(conversation)
  const title = titleOf(conversation)
  return (
    <li ref={item}>
      <a
        class="conversation-item"
        href={addressOf(place)}
        aria-current={isOpen ? 'page' : undefined}
        onContextMenu={event =>
          showConversationMenu(event, chat, { ...conversation, isListed: true })
        }
      >
        <Avatar name={peer || title} kind={place.kind} online={chat.isOnline(peer)} />
        <span class="line">
          <span class="name" dir="auto">
            {peer ? <Name uid={peer} /> : title}
          </span>
          {chat.isOnline(peer) && <span class="for-screen-readers">{t.conversation.online}</span>}
          {settings.muted && (
            <span class="mark" role="img" aria-label={t.list.muted}>
              <MutedIcon />
            </span>
          )}
          {settings.pinned && (
            <span class="mark" role="img" aria-label={t.list.pinned}>
              <PinIcon />
            </span>
          )}
          {atMs > 0 && <time>{agoText(atMs, Date.now())}</time>}
        </span>
        <span class="line">
          {draft === '' ? (
            <Preview chat={chat} conversation={conversation} />
          ) : (
            <DraftPreview text={draft} />
          )}
          {requests > 0 && (
            <span
              class="badge"
              role="img"
              title={t.group.requestCount(requests)}
              aria-label={t.group.requestCount(requests)}
            >
              <PeopleIcon />
            </span>
          )}
          <Badges conversation={conversation} />
        </span>
      </a>
    </li>
  )
}

function Preview({ chat, conversation: { session, latest, group } }: ConversationItemProps) {
  if (chat.contacts.typing.has(session))
    return <span class="preview typing-text">{t.conversation.typing}</span>
  const state = group?.dissolved
    ? t.list.dissolved
    : group && group.state !== 'member'
      ? t.list.formerStates[group.state]
      : undefined
  if (state || !latest || (group && chat.contacts.blocked.value.has(latest.from))) {
    return <span class="preview">{state ?? (group && t.group.memberCount(group.memberCount))}</span>
  }
  const author = latest.from === chat.uid ? t.common.you : group && nameOf(latest.from)
  const sender = !latest.isNotice && author
  return (
    <>
      {sender && <bdi class="preview-sender">{sender}:</bdi>}
      <span class="preview" dir="auto">
        {previewOf(latest)}
      </span>
    </>
  )
}

function DraftPreview({ text }: { readonly text: string }) {
  return (
    <>
      <span class="preview-sender draft">{t.list.draft}:</span>
      <span class="preview" dir="auto">
        {text.slice(0, 200)}
      </span>
    </>
  )
}

function Badges({ conversation }: { readonly conversation: Conversation }) {
  const { unread, unreadMentions, settings } = conversation
  return (
    <>
      {unreadMentions > 0 && (
        <span class="badge" role="img" aria-label={t.list.mentions(unreadMentions)}>
          @
        </span>
      )}
      {(unread > 0 || settings.markedUnread) && (
        <span class={`badge ${unread === 0 ? 'dot' : settings.muted ? 'quiet' : ''}`}>
          {unread > 99 ? '99+' : unread || ''}
          <span class="for-screen-readers"> {t.list.unread}</span>
        </span>
      )}
    </>
  )
}

/** A conversation that has only a draft. */
export function DraftItem({ chat, session }: { readonly chat: Chat; readonly session: string }) {
  const place = placeOfSession(chat.uid, session)
  const open = chat.open.value
  const isOpen = open?.kind === 'conversation' && open.live.session === session
  return (
    <li>
      <a
        class="conversation-item"
        href={addressOf(place)}
        aria-current={isOpen ? 'page' : undefined}
      >
        <Avatar name={place.name} />
        <span class="line">
          <span class="name" dir="auto">
            <Name uid={place.name} />
          </span>
        </span>
        <span class="line">
          <DraftPreview text={isOpen ? open.draft.text : chat.drafts.draftOf(session)} />
        </span>
      </a>
    </li>
  )
}

export function RoomItem({ chat, open }: { readonly chat: Chat; readonly open: OpenRoom }) {
  const { name } = open.room
  return (
    <li>
      <a
        class="conversation-item"
        href={addressOf({ kind: 'room', name })}
        aria-current={chat.open.value === open ? 'page' : undefined}
      >
        <Avatar name={name} kind="room" />
        <span class="name" dir="auto">
          {name}
        </span>
        <span class="preview">
          {t.room.kind} · {roomStatus(open)}
        </span>
      </a>
    </li>
  )
}
