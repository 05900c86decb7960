import { useSignal } from '@preact/signals'
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { Chat } from '../../model/chat.ts'
import { Avatar } from '../avatar.tsx'
import { Rings, SearchIcon, SignOutIcon } from '../icons.tsx'
import { addressOf, hasKeyboard, peerInAddress } from '../page-state.ts'
import { ConversationItem } from './conversation-item.tsx'
import { NotificationButton } from './notifications.tsx'
import { ThemeButton } from './theme-button.tsx'
import { VisibilityButton } from './visibility-button.tsx'

interface SidebarProps {
  readonly chat: Chat
  readonly onSignOut: () => void
}

export function Sidebar({ chat, onSignOut }: SidebarProps) {
  const { uid } = chat
  return (
    <aside class="sidebar">
      <header>
        <Rings />
        <h1>ringset</h1>
      </header>
      <Conversations chat={chat} />
      <footer>
        <Avatar name={uid} />
        <span class="own-name" dir="auto">
          {uid}
        </span>
        <NotificationButton chat={chat} />
        <VisibilityButton contacts={chat.contacts} />
        <ThemeButton />
        <button type="button" class="icon-button" onClick={onSignOut} title="Sign out">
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
  const found = conversations.items.value.filter(({ peer }) =>
    peer.toLowerCase().includes(name.toLowerCase())
  )
  const isNew = name !== '' && chat.canWriteTo(name) && !found.some(({ peer }) => peer === name)
  const go = (peer: string): void => {
    typed.value = ''
    location.hash = addressOf(peer)
  }
  const onSubmit = (event: Event): void => {
    event.preventDefault()
    if (name === '') return
    const named = found.filter(({ peer }) => peer.toLowerCase() === name.toLowerCase())
    const known = named.find(({ peer }) => peer === name) ?? named[0]
    const chosen = known?.peer ?? (isNew ? name : found[0]?.peer)
    if (chosen !== undefined) go(chosen)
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
        <ul>
          {isNew && (
            <li>
              <a class="new-conversation" href={addressOf(name)} onClick={() => go(name)}>
                <Avatar name={name} />
                <span>
                  Write to <b dir="auto">{name}</b>
                </span>
              </a>
            </li>
          )}
          {found.map(conversation => (
            <ConversationItem key={conversation.session} chat={chat} conversation={conversation} />
          ))}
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
        {conversations.loaded.value && found.length === 0 && !isNew && (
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
