import { type Signal, useComputed } from '@preact/signals'
import { scheduleNotices } from '@ringset/sdk/client'
import type { ComponentChildren, Ref } from 'preact'
import { useLayoutEffect, useMemo } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { placeKey } from '../../model/draft.ts'
import type { OpenConversation } from '../../model/open-conversation.ts'
import { labelOf, teamName } from '../../model/people/names.ts'
import { type MessageRow, type Row, rowsOf } from '../../model/rows.ts'
import { callStepOf, callText } from '../../text/call-text.ts'
import { eventText, retentionText } from '../../text/event-text.ts'
import { Avatar } from '../avatar.tsx'
import { OpenStreams } from '../bots/open-streams.tsx'
import { dayText, timeText } from '../format.ts'
import { DownIcon } from '../icons.tsx'
import { lazy } from '../lazy.tsx'
import { Message } from '../message/message.tsx'
import { showDates } from './conversation-menu.tsx'
import type { ConversationProps } from './conversation-props.ts'
import { useScrolling } from './use-scrolling.ts'

/** The errors that the footer already explains. */
const refusals = new Set(['NOT_MEMBER', 'GROUP_CLOSED', 'GROUP_NOT_FOUND', 'GROUP_DISSOLVED'])

const isOwn = (row: Row): row is MessageRow => row.kind === 'message' && row.item.own

export function MessageList({ chat, open }: ConversationProps) {
  // Separate signals, so that other changes to the conversation do not rebuild the rows.
  const items = useComputed(() => open.snapshot.value.items)
  const unreadAfter = useComputed(() => open.snapshot.value.unreadAfter)
  const readTo = useComputed(() =>
    Math.max(0, ...open.snapshot.value.receipts.map(({ msgid }) => msgid))
  )
  const rows = useComputed(() => rowsOf(items.value, unreadAfter.value, readTo.value)).value
  const { loaded, hasOlder, hasNewer, error, typing, isStored } = open.snapshot.value
  const { scroller, atEnd, isReplyBelow, onScroll, toEnd, showReply } = useScrolling(
    { chat, open },
    rows
  )
  const newestOwn = rows.findLast(isOwn)?.item
  const openedAtMs = useMemo(Date.now, [])
  const isSending = newestOwn?.state === 'waiting' && newestOwn.atMs >= openedAtMs
  useLayoutEffect(() => {
    if (isSending) showReply()
  }, [isSending && newestOwn.key])
  const title = open.title.value
  const isRefused = refusals.has(error?.code ?? '')
  const isOffline = chat.connection.interruption.value === 'disconnected'
  return (
    <div class="messages">
      <Scroller
        label={
          open.live.root
            ? t.conversation.messagesIn(t.composer.threadOf(title))
            : t.conversation[open.live.group ? 'messagesIn' : 'messagesWith'](title)
        }
        scroller={scroller}
        onScroll={onScroll}
      >
        {(isRefused || (loaded && !hasOlder && !open.live.root)) && (
          <Start chat={chat} open={open} />
        )}
        {!isRefused && (!loaded || (hasOlder && (error || isStored || isOffline))) && (
          <Loading chat={chat} open={open} side={loaded ? 'earlier' : 'all'} />
        )}
        <Rows chat={chat} open={open} rows={rows} />
        {hasNewer && <Loading chat={chat} open={open} side="later" />}
        {loaded && !hasNewer && <OpenStreams chat={chat} open={open} />}
        {!hasNewer && <Scheduled chat={chat} open={open} />}
        {!hasNewer && typing.length > 0 && (
          <li class="typing" aria-hidden="true">
            <span />
            <span />
            <span />
          </li>
        )}
      </Scroller>
      <Skipped open={open} />
      <ReplyBelow hasFailed={newestOwn?.state === 'failed'} isShown={isReplyBelow} />
      <ToEnd open={open} isHidden={atEnd} onClick={toEnd} />
    </div>
  )
}

const ScheduledMessages = lazy(
  async () => (await import('../later/later-list.tsx')).ScheduledMessages,
  () => null
)

function Scheduled({ chat, open }: ConversationProps) {
  const items = chat.later.items.value.filter(
    ({ kind, session, content }) =>
      kind === 'message' && placeKey(session, content.thread) === open.key
  )
  return items.length === 0 ? null : (
    <li>
      <ScheduledMessages chat={chat} items={items} />
    </li>
  )
}

interface ScrollerProps {
  readonly label: string
  readonly scroller?: Ref<HTMLElement>
  readonly onScroll?: () => void
  readonly children: ComponentChildren
}

export function Scroller({ label, scroller = null, onScroll, children }: ScrollerProps) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls the messages.
    <section class="scroller" ref={scroller} onScroll={onScroll} aria-label={label} tabIndex={0}>
      <ol>{children}</ol>
    </section>
  )
}

interface RowsProps {
  readonly chat: Chat
  /** Undefined in a room. */
  readonly open: OpenConversation | undefined
  readonly rows: readonly Row[]
}

export function Rows({ chat, open, rows }: RowsProps) {
  const newestOwn = rows.findLast(isOwn)
  const newest = rows.findLast(row => row.kind === 'message')
  return rows.map(row =>
    row.kind === 'message' ? (
      <Message
        key={row.key}
        row={row}
        chat={chat}
        open={open}
        isNewestOwn={row === newestOwn}
        isNewest={row === newest}
      />
    ) : row.kind === 'day' && open && !open.live.root ? (
      <li key={row.key} class="separator date">
        <button
          type="button"
          class="day"
          title={t.search.date}
          tabIndex={-1}
          onClick={() => showDates(chat, open.live.session)}
        >
          {dayText(row.atMs, Date.now())}
        </button>
      </li>
    ) : row.kind === 'unread' && open?.snapshot.value.isStored && open.lacksUnread ? (
      <li key={row.key} class="separator unread">
        {chat.connection.status.value.state === 'connected'
          ? t.common.loading
          : t.conversation.notOnDevice.unread}
      </li>
    ) : (
      <Separator key={row.key} row={row} chat={chat} />
    )
  )
}

const LaterNotice = lazy(async () => (await import('../later/later-list.tsx')).LaterNotice)
const laterTypes: readonly unknown[] = Object.values(scheduleNotices)

function Separator({ row, chat }: { readonly row: Exclude<Row, MessageRow>; readonly chat: Chat }) {
  const { uid } = chat
  if (row.kind === 'day') return <li class="separator date">{dayText(row.atMs, Date.now())}</li>
  if (row.kind === 'unread') return <li class="separator unread">{t.conversation.newMessages}</li>
  if (row.kind === 'notice') {
    const { msgid, atMs, recalled, text, from } = row.item
    if (laterTypes.includes(row.item.content.customType)) {
      return (
        <li class="separator system" data-msgid={msgid}>
          <LaterNotice chat={chat} item={row.item} />
        </li>
      )
    }
    const call = callText(row.item)
    if (call) {
      const caller =
        callStepOf(row.item) === 'started' && (from === uid ? t.common.you : labelOf(from))
      return (
        <li class="separator event" data-msgid={msgid}>
          {[timeText(atMs), caller, call].filter(Boolean).join(' · ')}
        </li>
      )
    }
    return (
      <li class="separator system" data-msgid={msgid} title={timeText(atMs)}>
        <span class="for-screen-readers">{t.common.notice}: </span>
        <p class="system-text" dir="auto">
          {recalled ? t.message.noticeRecalled : text}
        </p>
      </li>
    )
  }
  return (
    <li
      class={`separator ${row.kind === 'break' ? 'break' : 'event'}`}
      data-msgid={row.msgid}
      title={timeText(row.atMs)}
    >
      {row.kind === 'event' && eventText(row.event, uid, labelOf, teamName())}
      {row.kind === 'retention' && retentionText(row, uid, labelOf)}
      {row.kind === 'break' && (row.isFirst ? t.conversation.firstGap : t.conversation.gap)}
    </li>
  )
}

function Start({ chat, open }: ConversationProps) {
  const { peer } = open
  const { group } = open.snapshot.value
  return (
    <li class="start-of-conversation">
      <span class="pair">
        {peer && peer !== chat.uid && <Avatar name={chat.uid} />}
        <Avatar name={peer ?? open.title.value} kind={peer ? 'user' : 'group'} />
      </span>
      {peer ? (
        <p>{peer === chat.uid ? t.conversation.notes : t.conversation.beginning(labelOf(peer))}</p>
      ) : (
        <p dir="auto">{group?.description || <b>{open.title.value}</b>}</p>
      )}
    </li>
  )
}

/** Explains which messages are missing, and why. */
function Loading({ chat, open, side }: ConversationProps & { side: 'all' | 'earlier' | 'later' }) {
  if (chat.connection.status.value.state !== 'connected') {
    const text = t.conversation.notOnDevice[side]
    return <li class={side === 'all' ? 'separator late' : 'separator event'}>{text}</li>
  }
  const { error } = open.snapshot.value
  if (!error) return <li class="separator late">{t.common.loading}</li>
  return (
    <li class="separator">
      {error.code === 'ARCHIVE_UNAVAILABLE' ? t.errors[error.code] : t.conversation.notLoaded}
      <button type="button" class="text-button" onClick={() => open.live.reload()}>
        {t.common.tryAgain}
      </button>
    </li>
  )
}

interface ReplyBelowProps {
  readonly hasFailed: boolean
  readonly isShown: Signal<boolean>
}

/** Separate components, so that the signals they read do not re-render the messages. */
function ReplyBelow({ hasFailed, isShown }: ReplyBelowProps) {
  return (
    <p class="reply-below" aria-live="polite">
      {isShown.value && (
        <span>{hasFailed ? t.conversation.failedBelow : t.conversation.replyBelow}</span>
      )}
    </p>
  )
}

/** Lets a user who skipped unread messages return to them or mark them as read. */
function Skipped({ open }: Pick<ConversationProps, 'open'>) {
  const { unread, isStored } = open.snapshot.value
  if (!open.hasSkipped.value || unread === 0 || (isStored && open.lacksUnread)) return null
  return (
    <p class="skipped">
      <button type="button" onClick={() => open.showFirstUnread()}>
        <DownIcon />
        {t.catchUp.firstUnread(unread)}
      </button>
      <button type="button" class="text-button" onClick={() => open.markSkipped()}>
        {t.catchUp.markRead}
      </button>
    </p>
  )
}

interface ToEndProps {
  readonly open: OpenConversation
  readonly isHidden: Signal<boolean>
  readonly onClick: () => void
}

function ToEnd({ open, isHidden, onClick }: ToEndProps) {
  if (isHidden.value) return null
  const { unread } = open.snapshot.value
  return (
    <button type="button" class="to-end" onClick={onClick}>
      <DownIcon />
      {unread > 0 ? (
        t.conversation.newCount(unread)
      ) : (
        <span class="for-screen-readers">{t.conversation.newest}</span>
      )}
    </button>
  )
}
