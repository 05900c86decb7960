import { t } from '../../language/language.ts'
import { personalTexts } from '../../language/personal-texts.ts'
import { Avatar } from '../avatar.tsx'
import { Header, Timer } from '../conversation/conversation.tsx'
import { ConversationFooter } from '../conversation/conversation-footer.tsx'
import type { ConversationProps } from '../conversation/conversation-props.ts'
import { MessageList } from '../conversation/message-list.tsx'
import { IconButton } from '../icon-button.tsx'
import { BackIcon } from '../icons.tsx'
import { goTo } from '../page-state.ts'
import './personal.css'

/** A thread takes the place of its group. */
export function ThreadView({ chat, open }: ConversationProps) {
  const { session, root, group } = open.live
  const texts = personalTexts()
  const title = open.title.value
  const { loaded, hasOlder, items } = open.snapshot.value
  const lacksRoot = loaded && !hasOlder && items[0]?.msgid !== root
  const isFollowed = chat.threads.value.some(
    thread => thread.session === session && thread.root === root
  )
  const back = () =>
    goTo({ kind: 'group', name: group!.name, message: lacksRoot ? undefined : root })
  return (
    <main class="conversation thread" aria-label={texts.threadIn(title)}>
      <Header
        back={<IconButton icon={BackIcon} label={texts.backTo(title)} onClick={back} />}
        avatar={<Avatar name={title} kind="group" />}
        title={texts.thread}
        status={title}
      >
        {open.isActive.value && (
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
      </Header>
      <Timer open={open} />
      {lacksRoot && <p class="message-timer">{t.message.originalMissing}</p>}
      <MessageList chat={chat} open={open} />
      <ConversationFooter chat={chat} open={open} />
    </main>
  )
}
