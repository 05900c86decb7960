import { useSignal } from '@preact/signals'
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { Account } from '../../model/account.ts'
import type { Chat } from '../../model/chat.ts'
import { findConversations } from '../../model/finder.ts'
import { Avatar } from '../avatar.tsx'
import { Rings, SearchIcon, SignOutIcon } from '../icons.tsx'
import { addressOf, hasKeyboard, peerInAddress, signInQuery } from '../page-state.ts'
import { ConversationItem } from './conversation-item.tsx'
import { NotificationButton } from './notifications.tsx'
import { ThemeButton } from './theme-button.tsx'
import { VisibilityButton } from './visibility-button.tsx'

interface SidebarProps {
  readonly account: Account
  readonly chat: Chat
}

export function Sidebar({ account, chat }: SidebarProps) {
  const { uid } = chat
  return (
    <aside class="sidebar">
      <header>
        <Rings />
        <h1>ringset</h1>
        <a
          class="text-button"
          href={signInQuery}
          target="_blank"
          rel="noopener"
          title="Sign in as another user in a new tab"
        >
          Add a user
        </a>
      </header>
      <Conversations chat={chat} />
      <footer>
        <Avatar name={uid} />
        <span class="own-name" dir="auto">
          {uid}
        </span>
        {!account.storesNothing && <NotificationButton chat={chat} />}
        <VisibilityButton contacts={chat.contacts} />
        <ThemeButton isStored={!account.storesNothing} />
        <button
          type="button"
          class="icon-button"
          onClick={() => account.requestSignOut()}
          title="Sign out"
        >
          <SignOutIcon />
          <span class="for-screen-readers">Sign out</span>
        </button>
      </footer>
    </aside>
  )
}

/** One field finds conversations and starts new ones. */
function Conversations({ chat }: { readonly chat: Chat }) {
  const { conversations } = chat
  const typed = useSignal('')
  const isConnected = chat.connection.status.value.state === 'connected'
  const name = typed.value.trim().normalize()
  const {
    conversations: found,
    newPeer,
    chosenPeer
  } = findConversations(conversations.items.value, name, peer => chat.canWriteTo(peer))
  const go = (peer: string): void => {
    typed.value = ''
    location.hash = addressOf(peer)
  }
  const onSubmit = (event: Event): void => {
    event.preventDefault()
    if (chosenPeer !== undefined) go(chosenPeer)
  }
  const field = useRef<HTMLInputElement>(null)
  useLayoutEffect(() => {
    if (hasKeyboard.matches && peerInAddress.peek() === undefined) field.current!.focus()
  }, [])
  return (
    <>
      <form class="finder" onSubmit={onSubmit}>
        <SearchIcon />
        <input
          ref={field}
          type="text"
          dir="auto"
          value={typed.value}
          onInput={event => {
            typed.value = event.currentTarget.value
          }}
          aria-label="Find or start a conversation"
          placeholder="Find or write to a name"
          autocomplete="off"
          autocapitalize="none"
          spellcheck={false}
        />
      </form>
      <nav aria-label="Conversations">
        <ul class={name === '' ? undefined : 'found'}>
          {found.map(conversation => (
            <ConversationItem key={conversation.session} chat={chat} conversation={conversation} />
          ))}
          {newPeer !== undefined && (
            <li>
              <a class="new-conversation" href={addressOf(name)} onClick={() => go(name)}>
                <Avatar name={name} />
                <span>
                  Write to <b dir="auto">{name}</b>
                </span>
              </a>
            </li>
          )}
        </ul>
        {conversations.hasMore.value && (
          <button type="button" class="text-button" onClick={() => conversations.loadMore()}>
            Show older conversations
          </button>
        )}
        {!conversations.loaded.value && !(conversations.failed.value && isConnected) && (
          <p class="hint late">
            {isConnected ? 'Loading…' : 'Your conversations are shown once you are connected.'}
          </p>
        )}
        {conversations.failed.value && isConnected && (
          <p class="hint">
            The conversations could not be loaded.
            <button type="button" class="text-button" onClick={() => conversations.refresh()}>
              Try again
            </button>
          </p>
        )}
        {conversations.loaded.value && chosenPeer === undefined && found.length === 0 && (
          <p class="hint">
            {name === ''
              ? 'No conversations yet. Enter a name above to write to someone.'
              : name === chat.uid
                ? 'This is your own name.'
                : 'You cannot write to this name.'}
          </p>
        )}
      </nav>
    </>
  )
}
