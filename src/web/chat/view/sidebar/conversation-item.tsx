import { useComputed } from '@preact/signals'
import type { Conversation } from '@ringset/sdk/client'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { placeOf, placeOfSession, titleOf } from '../../model/destination.ts'
import { sessionOfKey } from '../../model/draft.ts'
import type { OpenRoom } from '../../model/open-room.ts'
import { nameOf } from '../../model/people/names.ts'
import type { UnsentBadge } from '../../model/unsent/unsent-work.ts'
import { Avatar, Name } from '../avatar.tsx'
import { showConversationMenu } from '../conversation/conversation-menu.tsx'
import { roomStatus } from '../conversation/room-status.ts'
import { agoText } from '../format.ts'
import { Audience } from '../group/audience.tsx'
import { EditIcon, MutedIcon, PeopleIcon, PinIcon } from '../icons.tsx'
import { previewOf } from '../message/message-text.tsx'
import { addressOf } from '../page-state.ts'

interface ConversationItemProps {
  readonly chat: Chat
  readonly conversation: Conversation
}

/** @param isLine if true, renders a single line without the time and the last message */
export function ConversationItem({
  chat,
  conversation,
  isLine
}: ConversationItemProps & { readonly isLine?: boolean }) {
  const { session, peer, atMs, settings } = conversation
  const open = chat.open.value
  const isOpen = open?.kind === 'conversation' && open.live.session === session
  const item = useRef<HTMLLIElement>(null)
  useLayoutEffect(() => {
    if (isOpen) item.current!.scrollIntoView({ block: 'nearest' })
  }, [isOpen])
  const mark = useComputed(() => {
    const found = chat.drafts.marks.value.get(session)
    return found?.kind === 'draft' && chat.drafts.shown.value.includes(session) ? undefined : found
  }).value
  const showsMark = mark?.kind === 'failed' || conversation.unread === 0
  const requests = chat.joinRequests.of(conversation)
  const place = placeOf(conversation)
  const title = titleOf(conversation)
  const badges = (
    <>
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
      <Badges chat={chat} conversation={conversation} isLine={!!isLine} />
    </>
  )
  const isUnread = conversation.unread > 0 || settings.markedUnread
  return (
    <li ref={item}>
      <a
        class={isLine ? 'conversation-item one-line' : 'conversation-item'}
        data-unread={isUnread && !settings.muted}
        href={addressOf(place)}
        title={isLine ? title : undefined}
        aria-current={isOpen ? 'page' : undefined}
        onContextMenu={event =>
          showConversationMenu(event, chat, { ...conversation, isListed: true })
        }
      >
        <Avatar name={peer || title} kind={place.kind} online={chat.isOnline(peer)} />
        <span class="line">
          <span class="name" dir="auto">
            {peer === chat.uid ? t.list.notes : peer ? <Name uid={peer} isBrief /> : title}
          </span>
          <Audience chat={chat} group={conversation.group} />
          {chat.isOnline(peer) && <span class="for-screen-readers">{t.conversation.online}</span>}
          {mark && (isLine || !showsMark) && (
            <span class={`mark ${mark.kind}`} role="img" aria-label={t.list[mark.kind]}>
              <EditIcon />
            </span>
          )}
          {settings.muted && (
            <span class="mark" role="img" aria-label={t.list.muted}>
              <MutedIcon />
            </span>
          )}
          {settings.pinned && !isLine && (
            <span class="mark" role="img" aria-label={t.list.pinned}>
              <PinIcon />
            </span>
          )}
          {isLine ? badges : atMs > 0 && <time>{agoText(atMs, Date.now())}</time>}
        </span>
        {!isLine && (
          <span class="line">
            {mark && showsMark ? (
              <DraftPreview {...mark} />
            ) : (
              <Preview chat={chat} conversation={conversation} />
            )}
            {badges}
          </span>
        )}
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

function DraftPreview({ kind, text }: UnsentBadge) {
  return (
    <>
      <span class={`preview-sender ${kind}`}>{t.list[kind]}:</span>
      <span class="preview" dir="auto">
        {text.slice(0, 200)}
      </span>
    </>
  )
}

/** Only direct messages and mentions get a coloured badge. An unread group in a section is bold. */
function Badges({
  chat,
  conversation,
  isLine
}: ConversationItemProps & { readonly isLine: boolean }) {
  const { unread, notify, settings, group } = conversation
  const tone = unread === 0 ? 'dot' : notify === 'all' && !group ? '' : 'quiet'
  const isBold = isLine && group && !settings.muted
  const { mentions } = chat.countsOf(conversation)
  return (
    <>
      {mentions > 0 && (
        <span
          class={notify === 'nothing' ? 'badge quiet' : 'badge'}
          role="img"
          aria-label={t.list.mentions(mentions)}
        >
          @
        </span>
      )}
      {(unread > 0 || settings.markedUnread) && (
        <span class={isBold ? 'for-screen-readers' : `badge ${tone}`}>
          {unread > 99 ? '99+' : unread || ''}
          <span class="for-screen-readers"> {t.list.unread}</span>
        </span>
      )}
    </>
  )
}

/** A thread with unsent work, or a conversation that has only a draft. */
export function DraftItem({ chat, placeKey }: { readonly chat: Chat; readonly placeKey: string }) {
  const place = placeOfSession(chat.uid, placeKey)
  const session = sessionOfKey(placeKey)
  const listed = chat.conversations.of(session)
  const isUser = place.kind === 'user'
  const title = listed ? titleOf(listed) : isUser ? nameOf(place.name) : place.name
  const mark = chat.drafts.marks.value.get(placeKey)
  return (
    <li>
      <a
        class="conversation-item"
        href={addressOf(place)}
        aria-current={chat.drafts.shown.value.includes(placeKey) ? 'page' : undefined}
      >
        <Avatar name={isUser ? place.name : title} kind={place.kind} />
        <span class="line">
          <span class="name" dir="auto">
            {placeKey !== session ? (
              t.list.threadIn(title)
            ) : isUser ? (
              <Name uid={place.name} isBrief />
            ) : (
              title
            )}
          </span>
        </span>
        <span class="line">{mark && <DraftPreview {...mark} />}</span>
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
