import { useLayoutEffect, useRef } from 'preact/hooks'
import type { Account } from '../../model/account.ts'
import type { Chat } from '../../model/chat.ts'
import { Avatar } from '../avatar.tsx'
import { countText } from '../format.ts'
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

const arrowSteps: Record<string, number> = { ArrowUp: -1, ArrowDown: 1 }

/** One field finds conversations and starts new ones. */
function Conversations({ chat }: { readonly chat: Chat }) {
  const { finder } = chat
  const name = finder.name.value
  const { newPeer } = finder.found.value
  const olderUnread = finder.olderUnread.value
  const go = (peer: string): void => {
    finder.text = ''
    location.hash = addressOf(peer)
  }
  const onSubmit = (event: Event): void => {
    event.preventDefault()
    finder.submit()
  }
  const field = useRef<HTMLInputElement>(null)
  const list = useRef<HTMLUListElement>(null)
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = arrowSteps[event.key]
    if (step === undefined) return
    event.preventDefault()
    const stops: HTMLElement[] = [field.current!, ...list.current!.querySelectorAll('a')]
    stops[stops.indexOf(event.target as HTMLElement) + step]?.focus()
  }
  const submittedPeer = finder.submittedPeer.value
  useLayoutEffect(() => {
    if (submittedPeer !== undefined) go(submittedPeer)
  }, [submittedPeer])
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
          value={finder.text}
          onInput={event => {
            finder.text = event.currentTarget.value
          }}
          onKeyDown={onKeyDown}
          onBlur={() => finder.cancelSubmit()}
          aria-label="Find or start a conversation"
          placeholder="Find or write to a name"
          autocomplete="off"
          autocapitalize="none"
          spellcheck={false}
        />
      </form>
      <nav aria-label="Conversations">
        <ul ref={list} class={name === '' ? undefined : 'found'} onKeyDown={onKeyDown}>
          {finder.shown.value.map(conversation => (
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
        {finder.hasOlder.value && (
          <button type="button" class="text-button" onClick={() => finder.showOlder()}>
            Show older conversations{olderUnread > 0 && ` (${countText(olderUnread)} unread)`}
          </button>
        )}
        <Hint chat={chat} />
      </nav>
    </>
  )
}

/** Explains why the list is empty or incomplete. */
function Hint({ chat }: { readonly chat: Chat }) {
  const { conversations, finder } = chat
  const isConnected = chat.connection.status.value.state === 'connected'
  if (conversations.failed.value && isConnected) {
    return (
      <p class="hint">
        The conversations could not be loaded.
        <button type="button" class="text-button" onClick={() => conversations.refresh()}>
          Try again
        </button>
      </p>
    )
  }
  if (!conversations.loaded.value) {
    const text = isConnected ? 'Loading…' : 'Your conversations are shown once you are connected.'
    return <p class="hint late">{text}</p>
  }
  if (finder.isSearching.value) {
    const text = isConnected ? 'Searching…' : 'Older ones are searched once you are connected.'
    return <p class="hint late">{text}</p>
  }
  if (finder.shown.value.length > 0 || finder.found.value.newPeer !== undefined) return null
  const name = finder.name.value
  return (
    <p class="hint">
      {name === ''
        ? 'No conversations yet. Enter a name above to write to someone.'
        : name === chat.uid
          ? 'This is your own name.'
          : 'You cannot write to this name.'}
    </p>
  )
}
