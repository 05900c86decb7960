import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Message, SearchRange } from 'ringset/client'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { placeOfMessage, placeOfSession, titleOf } from '../../model/destination.ts'
import { sizeText } from '../../model/files/size-text.ts'
import { excerptOf, MessageSearch } from '../../model/message-search.ts'
import { labelOf, nameOf } from '../../model/people/names.ts'
import { agoText } from '../format.ts'
import { goTo } from '../page-state.ts'
import { Dialog, useOverlay } from './overlay.tsx'
import { SearchFilters } from './search-filters.tsx'
import './search-dialog.css'

export interface SearchProps {
  readonly chat: Chat
  readonly words: string
  /** The filters at the beginning. */
  readonly range?: SearchRange
}

/** Finds words in all conversations. A result opens its conversation at that message. */
export function SearchDialog({ chat, words, range = {} }: SearchProps) {
  const [search] = useState(() => new MessageSearch(chat.client))
  const [filters, setFilters] = useState(range)
  const [typed, setTyped] = useState('')
  const lacksSender = !filters.from && typed.trim() !== ''
  const field = useRef<HTMLInputElement>(null)
  // Results from all senders would contradict the field.
  const find = () =>
    void (lacksSender ? search.find('') : search.find(field.current?.value ?? words, filters))
  // Before the first paint, so that it cannot replace a search of the user.
  useLayoutEffect(find, [filters, lacksSender])
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    find()
  }
  const state = search.state.value
  const blocked = chat.contacts.blocked.value
  const shown = state.messages.filter(
    ({ from, session }) => !blocked.has(from) || placeOfSession(chat.uid, session).kind === 'user'
  )
  const summary = t.search.found(shown.length)
  return (
    <Dialog title={t.search.title}>
      <form onSubmit={onSubmit}>
        <input
          ref={field}
          type="search"
          name="words"
          dir="auto"
          defaultValue={words}
          maxLength={80}
          aria-label={t.search.label}
          placeholder={t.search.placeholder}
          autocomplete="off"
          autofocus
        />
      </form>
      <SearchFilters
        chat={chat}
        filters={filters}
        typed={typed}
        onType={setTyped}
        onChange={change => setFilters({ ...filters, ...change })}
      />
      <p class="hint" role="status">
        {lacksSender && t.search.chooseSender}
        {state.isLoading ? t.common.searching : (state.failure ?? (!state.isEmpty && summary))}
        {state.isPartial && ` ${t.search.partial}`}
      </p>
      <ul class="search-results">
        {shown.map(message => (
          <Result
            key={`${message.msgid}/${message.session}`}
            chat={chat}
            words={state.words}
            message={message}
          />
        ))}
      </ul>
      {state.next !== undefined && (
        <button type="button" class="text-button" onClick={() => search.loadMore()}>
          {t.search.older}
        </button>
      )}
    </Dialog>
  )
}

function Result({ chat, words, message }: SearchProps & { readonly message: Message }) {
  const { close } = useOverlay()
  const { session, from, text, atMs } = message
  const place = placeOfSession(chat.uid, session)
  const listed = chat.conversations.of(session)
  const marked = (all: string) =>
    excerptOf(all, words).map((part, i) => (i % 2 ? <mark key={i}>{part}</mark> : part))
  const show = (): void => {
    close()
    goTo(placeOfMessage(chat.uid, session, message))
  }
  return (
    <li>
      <button type="button" onClick={show}>
        <b dir="auto">
          {place.kind === 'user' ? labelOf(place.name) : listed ? titleOf(listed) : place.name}
        </b>
        <time>{agoText(atMs, Date.now())}</time>
        <span dir="auto">
          <bdi>{from === chat.uid ? t.common.you : nameOf(from)}</bdi>: {marked(text)}
        </span>
        {message.content.files?.map(({ id, name, sizeBytes }) => (
          <span class="search-file" key={id}>
            <bdi>{marked(name)}</bdi>
            <small>{sizeText(sizeBytes)}</small>
          </span>
        ))}
      </button>
    </li>
  )
}
