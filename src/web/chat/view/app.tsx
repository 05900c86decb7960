import { useSignalEffect } from '@preact/signals'
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks'
import type { Account } from '../model/account.ts'
import type { Chat } from '../model/chat.ts'
import { Announcer } from './announcer.tsx'
import { Banner } from './banner.tsx'
import { Conversation } from './conversation/conversation.tsx'
import { Ended } from './ended.tsx'
import { Rings } from './icons.tsx'
import { beginAddresses, claimAddress, leaveConversation, peerInAddress } from './page-state.ts'
import { Sidebar } from './sidebar/sidebar.tsx'
import { SignIn } from './sign-in.tsx'
import { SignOutQuestion } from './sign-out-question.tsx'

export function App({ account }: { readonly account: Account }) {
  const screen = account.screen.value
  // An expired session keeps its address, so that the user can continue there.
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

interface MessengerProps {
  readonly account: Account
  readonly chat: Chat
}

function Messenger({ account, chat }: MessengerProps) {
  // Before the list creates its links.
  useMemo(() => beginAddresses(account.storesNothing), [chat])
  useSignalEffect(() => {
    if (peerInAddress.value !== undefined) claimAddress(chat.uid)
    chat.openWith(peerInAddress.value)
  })
  useSignalEffect(() => {
    const unread = chat.conversations.unread.value
    const more = chat.conversations.isComplete.value ? '' : '+'
    document.title = unread > 0 ? `(${unread}${more}) ringset` : 'ringset'
    return () => {
      document.title = 'ringset'
    }
  })
  const open = chat.open.value
  return (
    <div class={open ? 'messenger open' : 'messenger'}>
      <Banner account={account} chat={chat} />
      <Sidebar account={account} chat={chat} />
      {open ? <Conversation chat={chat} open={open} /> : <NothingOpen />}
      <Announcer chat={chat} />
    </div>
  )
}

function NothingOpen() {
  return (
    <main class="nothing-open">
      <Rings />
      <p>Select a conversation, or enter a name to start one.</p>
    </main>
  )
}
