import { type Signal, useComputed } from '@preact/signals'
import { useLayoutEffect, useMemo } from 'preact/hooks'
import type { Chat, OpenConversation } from '../../model/chat.ts'
import { type Row, rowsOf } from '../../model/rows.ts'
import type { Timeline } from '../../model/timeline.ts'
import { dayText } from '../format.ts'
import { DownIcon } from '../icons.tsx'
import { Message } from './message.tsx'
import { StartOfConversation } from './start-of-conversation.tsx'
import { useScrolling } from './use-scrolling.ts'

interface MessageListProps {
  readonly chat: Chat
  readonly open: OpenConversation
}

export function MessageList({ chat, open }: MessageListProps) {
  const { peer, session, timeline } = open
  // Numbers of their own: changes of other conversations do not render the messages again.
  const deliveredTo = useComputed(() => chat.conversations.of(session)?.peerDeliveredTo ?? 0)
  const readTo = useComputed(() => chat.conversations.of(session)?.peerReadTo ?? 0)
  const rows = useComputed(() => {
    const positions = { deliveredTo: deliveredTo.value, readTo: readTo.value }
    return rowsOf(timeline.messages.value, positions, timeline.unreadAfter.value)
  })
  const { scroller, atEnd, isReplyBelow, onScroll, toEnd, showReply } = useScrolling(
    chat,
    timeline,
    rows
  )
  const isLoaded = timeline.loaded.value
  const newestOwn = rows.value.findLast(row => row.kind === 'message' && row.message.own)
  const openedAtMs = useMemo(Date.now, [])
  const isSending =
    newestOwn?.kind === 'message' &&
    newestOwn.state === 'waiting' &&
    newestOwn.message.atMs >= openedAtMs
  useLayoutEffect(() => {
    if (isSending) showReply()
  }, [isSending && newestOwn.key])
  return (
    <div class="messages">
      <section
        class="scroller"
        ref={scroller}
        onScroll={onScroll}
        aria-label={`Messages with ${peer}`}
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls the messages.
        tabIndex={0}
      >
        <ol>
          {isLoaded && !timeline.hasOlder.value && (
            <StartOfConversation uid={chat.uid} peer={peer} />
          )}
          {(!isLoaded || (timeline.hasOlder.value && timeline.failed.value)) && (
            <Loading chat={chat} timeline={timeline} />
          )}
          {rows.value.map(row =>
            row.kind === 'message' ? (
              <Message
                key={row.key}
                row={row}
                peer={peer}
                chat={chat}
                isNewestOwn={row === newestOwn}
              />
            ) : (
              <Separator key={row.key} row={row} />
            )
          )}
          {timeline.hasNewer.value ? (
            <Loading chat={chat} timeline={timeline} />
          ) : (
            <Typing chat={chat} session={session} />
          )}
        </ol>
      </section>
      <ReplyBelow chat={chat} session={session} isShown={isReplyBelow} />
      <ToEnd chat={chat} session={session} isHidden={atEnd} onClick={toEnd} />
    </div>
  )
}

function Separator({ row }: { readonly row: Exclude<Row, { kind: 'message' }> }) {
  if (row.kind === 'day') return <li class="separator">{dayText(row.atMs, Date.now())}</li>
  if (row.kind === 'unread') return <li class="separator unread">New messages</li>
  return <li class="separator">Messages may be missing here</li>
}

interface LoadingProps {
  readonly chat: Chat
  readonly timeline: Timeline
}

/** Explains why messages are missing. */
function Loading({ chat, timeline }: LoadingProps) {
  if (chat.connection.status.value.state !== 'connected') {
    return <li class="separator late">More messages are shown once you are connected.</li>
  }
  if (!timeline.failed.value) return <li class="separator late">Loading…</li>
  return (
    <li class="separator">
      The messages could not be loaded.
      <button type="button" class="text-button" onClick={() => timeline.retry()}>
        Try again
      </button>
    </li>
  )
}

interface PartProps {
  readonly chat: Chat
  readonly session: string
}

/** Components of their own, because signals that they read do not render the messages again. */
function Typing({ chat, session }: PartProps) {
  if (!chat.contacts.typing.has(session)) return null
  return (
    <li class="typing" aria-hidden="true">
      <span />
      <span />
      <span />
    </li>
  )
}

function ReplyBelow({ chat, session, isShown }: PartProps & { readonly isShown: Signal<boolean> }) {
  const hasFailed = chat.outbox.of(session).some(({ error }) => error)
  return (
    <p class="reply-below" aria-live="polite">
      {isShown.value && (
        <span>
          {hasFailed ? 'Your message was not sent. It' : 'Your message'} is below the unread ones.
        </span>
      )}
    </p>
  )
}

interface ToEndProps extends PartProps {
  readonly isHidden: Signal<boolean>
  readonly onClick: () => void
}

function ToEnd({ chat, session, isHidden, onClick }: ToEndProps) {
  if (isHidden.value) return null
  const unread = chat.conversations.of(session)?.unread ?? 0
  return (
    <button type="button" class="to-end" onClick={onClick}>
      <DownIcon />
      {unread > 0 ? `${unread} new` : <span class="for-screen-readers">Newest messages</span>}
    </button>
  )
}
