import { useSignalEffect } from '@preact/signals'
import type { Account } from '../model/account.ts'
import type { Chat } from '../model/chat.ts'
import { Announcer } from './announcer.tsx'
import { Banner } from './banner.tsx'
import { Conversation } from './conversation/conversation.tsx'
import { Ended } from './ended.tsx'
import { Rings } from './icons.tsx'
import { claimAddress, leaveConversation, peerInAddress } from './page-state.ts'
import { Sidebar } from './sidebar/sidebar.tsx'
import { SignIn } from './sign-in.tsx'

export function App({ account }: { readonly account: Account }) {
  const screen = account.screen.value
  if (screen.kind === 'sign-in') return <SignIn account={account} hasExpired={screen.hasExpired} />
  if (screen.kind === 'ended') {
    return <Ended account={account} uid={screen.uid} status={screen.status} />
  }
  const signOut = (): void => {
    leaveConversation()
    void account.signOut()
  }
  return <Messenger chat={screen.chat} onSignOut={signOut} />
}

interface MessengerProps {
  readonly chat: Chat
  readonly onSignOut: () => void
}

function Messenger({ chat, onSignOut }: MessengerProps) {
  useSignalEffect(() => {
    if (peerInAddress.value !== undefined) claimAddress(chat.uid)
    chat.openWith(peerInAddress.value)
  })
  useSignalEffect(() => {
    const unread = chat.conversations.unread.value
    document.title = unread > 0 ? `(${unread}) ringset` : 'ringset'
    return () => {
      document.title = 'ringset'
    }
  })
  const open = chat.open.value
  return (
    <div class={open ? 'messenger open' : 'messenger'}>
      <Banner chat={chat} />
      <Sidebar chat={chat} onSignOut={onSignOut} />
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
