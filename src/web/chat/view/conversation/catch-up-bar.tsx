import { useRef } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { titleOf } from '../../model/destination.ts'
import type { Stop } from '../../model/reading/catch-up.ts'
import { IconButton } from '../icon-button.tsx'
import { CloseIcon } from '../icons.tsx'
import { goTo } from '../page-state.ts'
import type { ConversationProps } from './conversation-props.ts'

/** Opens the next unread place at its first unread message, or returns to the previous one. */
export function catchUp(chat: Chat, step = 1): void {
  const stop = step > 0 ? chat.catchUp.next() : chat.catchUp.previous()
  const open = chat.thread.peek() ?? chat.open.peek()
  if (stop) {
    if (step > 0) chat.positions.delete(stop.key)
    goTo(stop.place)
  } else if (open?.kind === 'conversation' && open.snapshot.peek().unread > 0) {
    void open.showFirstUnread()
  } else if (chat.conversations.hasMore.peek()) {
    void chat.conversations.loadMore().then(() => {
      if (!chat.conversations.failed.peek() && chat.catchUp.upcoming.peek()) catchUp(chat)
    })
  } else if (chat.conversations.items.peek().length > 0) chat.notices.inform(t.catchUp.done)
}

function nameOfStop({ conversation, place }: Stop): string {
  const title = titleOf(conversation)
  return place.thread ? t.list.threadIn(title) : title
}

/** Shows why *Catch up* stopped here. A mention may be far below the first unread message. */
function Reason({ chat, open }: ConversationProps) {
  const reason = chat.catchUp.reason.value!
  const shown = useRef(0)
  const jump = async (): Promise<void> => {
    const { nextMention } = await import('../../model/reading/next-mention.ts')
    shown.current = (await nextMention(chat.client, open, shown.current)) ?? 0
    if (shown.current > 0) await open.scrollTo(shown.current)
    else chat.notices.inform(t.message.originalMissing)
  }
  return (
    <p>
      <b>{t.catchUp.reasons[reason === 'quiet' ? 'rest' : reason]}</b>
      {reason === 'mention' && (
        <button type="button" class="text-button" onClick={() => chat.notices.attempt(jump)}>
          {t.catchUp.toMention}
        </button>
      )}
    </p>
  )
}

/** The bar below the messages of a conversation that *Catch up* opened. */
export function CatchUpBar({ chat, open }: ConversationProps) {
  const { isActive, upcoming, others } = chat.catchUp
  if (!isActive.value || open !== (chat.thread.value ?? chat.open.value)) return null
  const next = upcoming.value
  const isRead = open.snapshot.value.unread === 0
  return (
    <div class="catch-up">
      <Reason chat={chat} open={open} />
      {next ? (
        <>
          <span>{t.catchUp.left(others.value.length)}</span>
          <button type="button" class="secondary" onClick={() => catchUp(chat)}>
            <span>
              {t.catchUp.next} <bdi>{nameOfStop(next)}</bdi>
            </span>
          </button>
        </>
      ) : (
        <span>{isRead ? t.catchUp.done : t.catchUp.last}</span>
      )}
      <IconButton icon={CloseIcon} label={t.catchUp.end} onClick={() => chat.catchUp.end()} />
    </div>
  )
}
