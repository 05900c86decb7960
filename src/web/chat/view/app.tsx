import { useSignalEffect } from '@preact/signals'
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks'
import { t } from '../language/language.ts'
import type { Account } from '../model/account.ts'
import type { Chat } from '../model/chat.ts'
import type { Destination } from '../model/destination.ts'
import { isGuest, teamName } from '../model/people/names.ts'
import { Announcer } from './announcer.tsx'
import { Banner } from './banner.tsx'
import { CallLayer } from './calls/call-buttons.tsx'
import { Conversation } from './conversation/conversation.tsx'
import { Ended } from './ended.tsx'
import { lazy } from './lazy.tsx'
import { Overlays } from './overlays/overlay.tsx'
import {
  beginAddresses,
  claimAddress,
  isAttentive,
  isNarrow,
  isWide,
  layout,
  leaveConversation,
  placeInAddress,
  replaceAddress
} from './page-state.ts'
import type { SectionProps } from './settings/section-props.ts'
import { useShortcuts } from './shortcuts.tsx'
import { Sidebar } from './sidebar/sidebar.tsx'
import { chosenName } from './sign-in/arrival.ts'
import { SignIn } from './sign-in/sign-in.tsx'
import { SignOutQuestion } from './sign-out-question.tsx'

const ThreadView = lazy(async () => (await import('./personal/thread.tsx')).ThreadView)
const Home = lazy(
  async () => (await import('./team/home.tsx')).Home,
  () => null
)
const RoomView = lazy(async () => (await import('./conversation/room.tsx')).RoomView)

export function App({ account }: { readonly account: Account }) {
  const screen = account.screen.value
  // Keep the URL when a session expires, so that the user can continue where they were.
  const isOver = screen.kind === 'sign-in' && screen.name === undefined
  const hadUser = useRef(false)
  useLayoutEffect(() => {
    if (isOver && hadUser.current) leaveConversation()
    hadUser.current = !isOver
  }, [isOver])
  if (screen.kind === 'sign-in') return <SignIn account={account} {...screen} />
  return (
    <>
      {screen.kind === 'ended' ? (
        <Ended account={account} uid={screen.uid} status={screen.status} />
      ) : (
        <Messenger account={account} chat={screen.chat} />
      )}
      {account.unsentAtSignOut.value > 0 && <SignOutQuestion account={account} />}
    </>
  )
}

function Messenger({ account, chat }: SectionProps) {
  // Must run before the list creates its links.
  useMemo(() => beginAddresses(account.storesNothing), [chat])
  // Use a layout effect, because `useSignalEffect` would leave the previous composer in place until
  // the next frame.
  useLayoutEffect(() => placeInAddress.subscribe(() => followAddress(chat)), [chat])
  useSignalEffect(() => {
    const unread = chat.unread.value
    const more = chat.conversations.isComplete.value ? '' : '+'
    document.title = unread > 0 ? `(${unread}${more}) ${teamName()}` : teamName()
    return () => {
      document.title = 'ringset'
    }
  })
  useLayoutEffect(
    () =>
      account.storesNothing
        ? undefined
        : chat.client.on('notify', async message =>
            (await import('../installed/alerts.ts')).sound(chat, message)
          ),
    [chat]
  )
  useSignalEffect(() => {
    if (!isAttentive.value || chat.connection.status.value.state !== 'connected') return
    // Retried the next time the user looks at the page.
    import('../installed/alerts.ts').then(alerts => alerts.followTimeZone(chat)).catch(() => {})
  })
  useLayoutEffect(() => void saveChosenName(chat), [chat])
  useRefresh(chat)
  useShortcuts({ account, chat })
  const open = chat.open.value
  const thread = chat.thread.value
  const classes = [
    'messenger',
    open && 'open',
    thread && isWide.value && 'with-thread',
    layout.value !== 'bubbles' && `lines ${layout.value}`
  ]
  return (
    <div class={classes.filter(Boolean).join(' ')}>
      <Banner account={account} chat={chat} />
      <Sidebar account={account} chat={chat} />
      {open?.kind === 'conversation' && (!thread || isWide.value) && (
        <Conversation key={open} chat={chat} open={open} />
      )}
      {thread && <ThreadView key={thread} chat={chat} open={thread} />}
      {open?.kind === 'room' && <RoomView key={open} chat={chat} open={open} />}
      {!open && (
        <main class="nothing-open">{(!isNarrow.value || isGuest()) && <Home chat={chat} />}</main>
      )}
      <CallLayer chat={chat} />
      <Overlays chat={chat} />
      <Announcer chat={chat} />
    </div>
  )
}

const refreshIntervalMs = 60_000

/**
 * Refreshes data when the user returns or opens a conversation, and periodically while the page is
 * in use. No event reports what another device has scheduled, or that a guest has become a member.
 */
function useRefresh(chat: Chat): void {
  useSignalEffect(() => {
    if (!isAttentive.value || chat.connection.status.value.state !== 'connected') return
    const refresh = (): void => {
      chat.later.refresh()
      if (isGuest()) chat.people.loadOwn().catch(() => {})
    }
    const timer = setInterval(refresh, refreshIntervalMs)
    const unsubscribe = chat.open.subscribe(refresh)
    return () => {
      clearInterval(timer)
      unsubscribe()
    }
  })
}

async function saveChosenName({ uid, notices, people }: Chat): Promise<void> {
  const chosen = chosenName.peek()
  if (chosen?.uid === uid) await notices.attempt(() => people.updateOwn({ name: chosen.name }))
  chosenName.value = undefined
}

function followAddress(chat: Chat): void {
  if (placeInAddress.peek() !== undefined) claimAddress(chat.uid)
  const place = placeInAddress.peek()
  if (place?.message) followMessageLink(chat, place)
  else chat.openPlace(place)
  if (place?.invitation) void followInvitation(chat, place)
}

/** Opens a linked message, and removes it from the URL so that the same link works again. */
function followMessageLink(
  chat: Chat,
  { message, with: other = chat.uid, ...place }: Destination
): void {
  const isReversed = place.kind === 'user' && place.name === chat.uid
  if (!isReversed && other !== chat.uid) {
    chat.notices.inform(t.message.originalMissing)
    return
  }
  const own = isReversed ? { ...place, name: other } : place
  chat.showMessage(own, message!)
  replaceAddress(own)
}

/** Joins the group, and then removes the code from the URL so that a reload does not rejoin. */
async function followInvitation(chat: Chat, place: Destination): Promise<void> {
  if (!(await chat.join(place)) || placeInAddress.peek() !== place) return
  replaceAddress({ kind: 'group', name: place.name })
}
