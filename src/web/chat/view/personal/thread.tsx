import { t } from '../../language/language.ts'
import { personalTexts } from '../../language/personal-texts.ts'
import { placeOfSession } from '../../model/destination.ts'
import { Avatar } from '../avatar.tsx'
import { CatchUpBar } from '../conversation/catch-up-bar.tsx'
import { Header, Timer } from '../conversation/conversation.tsx'
import { ConversationFooter } from '../conversation/conversation-footer.tsx'
import type { ConversationProps } from '../conversation/conversation-props.ts'
import { MessageList } from '../conversation/message-list.tsx'
import { IconButton } from '../icon-button.tsx'
import { BackIcon, CloseIcon } from '../icons.tsx'
import { goTo, hasKeyboard, isWide } from '../page-state.ts'
import './personal.css'

/** Shows a thread beside its conversation, or instead of it in a narrow window. */
export function ThreadView({ chat, open }: ConversationProps) {
  const { session, root } = open.live
  const texts = personalTexts()
  const title = open.title.value
  const { loaded, hasOlder, items } = open.snapshot.value
  const lacksRoot = loaded && !hasOlder && items[0]?.msgid !== root
  const isFollowed = chat.threads.value.some(
    thread => thread.session === session && thread.root === root
  )
  const place = placeOfSession(chat.uid, session)
  const isBeside = isWide.value
  const back = () => goTo({ ...place, message: lacksRoot ? undefined : root })
  const close = (): void => {
    goTo(place)
    if (hasKeyboard.matches) document.querySelector<HTMLElement>('main .composer textarea')?.focus()
  }
  // Let the composer handle the key first, to close its suggestions or cancel a reply.
  const onKeyDown = ({ key, defaultPrevented }: KeyboardEvent): void => {
    const isBusy = defaultPrevented || document.querySelector(':popover-open')
    if (key === 'Escape' && isBeside && !isBusy) close()
  }
  const Region = isBeside ? 'section' : 'main'
  return (
    <Region class="conversation thread" aria-label={texts.threadIn(title)} onKeyDown={onKeyDown}>
      <Header
        back={
          !isBeside && <IconButton icon={BackIcon} label={texts.backTo(title)} onClick={back} />
        }
        avatar={!isBeside && <Avatar name={open.peer ?? title} kind={place.kind} />}
        title={texts.thread}
        label={chat.guestGroups.has(open.live.group?.name) ? t.team.hasGuests : undefined}
        status={title}
      >
        {open.isActive.value && (!open.peer || items.some(item => item.msgid !== root)) && (
          <button
            type="button"
            class="secondary"
            onClick={() =>
              chat.notices.attempt(() => chat.client.follow(session, root!, !isFollowed))
            }
          >
            {isFollowed ? texts.unfollow : texts.follow}
          </button>
        )}
        {isBeside && <IconButton icon={CloseIcon} label={texts.closeThread} onClick={close} />}
      </Header>
      <Timer open={open} />
      {lacksRoot && <p class="message-timer">{t.message.originalMissing}</p>}
      <MessageList chat={chat} open={open} />
      <CatchUpBar chat={chat} open={open} />
      <ConversationFooter chat={chat} open={open} />
    </Region>
  )
}
