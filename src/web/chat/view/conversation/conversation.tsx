import { useComputed } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { nameOf, profileOf } from '../../model/people/names.ts'
import { callStepOf } from '../../text/call-text.ts'
import { isolated, limitTexts, namesText } from '../../text/event-text.ts'
import { Avatar, Name } from '../avatar.tsx'
import { CallButtons } from '../calls/call-buttons.tsx'
import { Lock } from '../group/audience.tsx'
import { IconButton } from '../icon-button.tsx'
import { BackIcon, ClockIcon, MoreIcon, PeopleIcon } from '../icons.tsx'
import { lazy, lazyDialog } from '../lazy.tsx'
import { showOverlay } from '../overlays/overlay.tsx'
import { ProfileButton } from '../overlays/profile-button.tsx'
import { hasKeyboard, returnToList } from '../page-state.ts'
import { CatchUpBar } from './catch-up-bar.tsx'
import { ConversationFooter } from './conversation-footer.tsx'
import { showConversationMenu } from './conversation-menu.tsx'
import type { ConversationProps } from './conversation-props.ts'
import { MessageList } from './message-list.tsx'

const PinnedMessages = lazy(
  async () => (await import('./pinned-messages.tsx')).PinnedMessages,
  () => null
)
const GroupDetails = lazyDialog(
  async () => (await import('../group/group-details.tsx')).GroupDetails
)

export function Conversation({ chat, open }: ConversationProps) {
  const title = open.title.value
  const hasPins = useComputed(() => open.snapshot.value.pinned.length > 0).value
  return (
    <main
      class="conversation"
      aria-label={open.live.group ? t.conversation.ofGroup(title) : t.conversation.withUser(title)}
    >
      <ConversationHeader chat={chat} open={open} />
      <Timer open={open} />
      {hasPins && <PinnedMessages chat={chat} open={open} />}
      <MessageList chat={chat} open={open} />
      <CatchUpBar chat={chat} open={open} />
      <ConversationFooter chat={chat} open={open} />
    </main>
  )
}

export function Timer({ open }: Pick<ConversationProps, 'open'>) {
  const { timer } = open.snapshot.value
  const limits = timer ? limitTexts(timer) : []
  if (limits.length === 0) return null
  return (
    <p class="message-timer">
      <ClockIcon />
      {t.retention.inForce(limits)}
    </p>
  )
}

function ConversationHeader({ chat, open }: ConversationProps) {
  const { peer } = open
  const { session } = open.live
  const { group, typing, settings } = open.snapshot.value
  const online = peer !== undefined && chat.isOnline(peer)
  const isTyping = typing.length > 0
  const typists = t.conversation.typists(namesText(typing.map(nameOf)), typing.length)
  const members = group?.memberCount ? t.group.memberCount(group.memberCount) : ''
  const topic = group?.description && isolated(group.description)
  const typingText = peer ? t.conversation.typing : `${typists}…`
  const present = open.fellows.value.filter(uid => chat.isOnline(uid)).map(nameOf)
  const presence = present.length > 0 && `${namesText(present)} ${t.conversation.online}`
  const facts = peer
    ? [online && t.conversation.online, profileOf(peer)?.status]
    : [members, presence, topic]
  const about = peer === chat.uid ? t.list.notes : facts.filter(Boolean).join(' · ')
  const status = isTyping ? typingText : about
  const lastCall = open.snapshot.value.items.findLast(
    item => item.kind === 'message' && callStepOf(item)
  )
  const isListed = chat.conversations.of(session) !== undefined
  return (
    <Header
      avatar={
        <Avatar name={peer ?? open.title.value} kind={peer ? 'user' : 'group'} online={online} />
      }
      title={
        peer ? (
          <ProfileButton uid={peer}>
            <Name uid={peer} isBrief />
          </ProfileButton>
        ) : (
          open.title.value
        )
      }
      mark={<Lock group={group} />}
      label={chat.guestGroups.has(open.live.group?.name) ? t.team.hasGuests : undefined}
      status={status}
      isTyping={isTyping}
    >
      <p class="for-screen-readers" aria-live="polite">
        {isTyping && chat.contacts.announcedTyping.has(session) && typists}
      </p>
      {open.isActive.value && <CallButtons chat={chat} place={session} news={lastCall?.key} />}
      {group && open.isActive.value && (
        <IconButton
          icon={PeopleIcon}
          label={
            group.requests.length > 0
              ? t.group.detailsWithRequests(group.requests.length)
              : t.group.details
          }
          class={group.requests.length > 0 ? 'has-news' : ''}
          onClick={() => showOverlay(<GroupDetails chat={chat} open={open} />)}
        />
      )}
      <IconButton
        icon={MoreIcon}
        label={t.conversationMenu.open}
        opensMenu
        onClick={event => showConversationMenu(event, chat, { session, peer, settings, isListed })}
      />
    </Header>
  )
}

interface HeaderProps {
  readonly avatar: ComponentChildren
  readonly title: ComponentChildren
  /** An icon that follows the title, and stays visible when the title is shortened. */
  readonly mark?: ComponentChildren
  /** A label that precedes the status. */
  readonly label?: string | undefined
  readonly status: string
  readonly isTyping?: boolean
  /** Replaces the button that returns to the list. */
  readonly back?: ComponentChildren
  /** The header's buttons. */
  readonly children: ComponentChildren
}

export function Header(props: HeaderProps) {
  const { avatar, title, mark, label, status, isTyping, back, children } = props
  const heading = useRef<HTMLHeadingElement>(null)
  useLayoutEffect(() => {
    // The composer takes focus unless that would open an on-screen keyboard.
    if (!hasKeyboard.matches) heading.current!.focus()
  }, [])
  return (
    <header>
      {back ?? (
        <IconButton icon={BackIcon} label={t.list.title} class="back" onClick={returnToList} />
      )}
      {avatar}
      <div class="heading">
        <div class="title">
          <h1 dir="auto" ref={heading} tabIndex={-1}>
            {title}
          </h1>
          {mark}
        </div>
        <p class={isTyping ? 'presence typing-text' : 'presence'}>
          {label && <span class="guest-label">{label}</span>}
          {status}
        </p>
      </div>
      {children}
    </header>
  )
}
