import type { Message, SearchRange } from '@ringset/sdk/client'
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { findTexts } from '../../language/find-texts.ts'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { placeOfMessage, placeOfSession, titleOf } from '../../model/destination.ts'
import { sizeText } from '../../model/files/size-text.ts'
import { labelOf, nameOf } from '../../model/people/names.ts'
import { excerptOf, MessageSearch } from '../../model/search/message-search.ts'
import { plainText } from '../../text/markdown.ts'
import { withEmoji } from '../emoji/shortcodes.ts'
import { agoText, dayText } from '../format.ts'
import { goTo } from '../page-state.ts'
import { SearchFilters } from './search-filters.tsx'
import './search-view.css'

/** The cluster searches only this many characters of a text. */
const searchedLength = 16_384

interface SearchProps {
  readonly chat: Chat
  readonly words: string
  /** The initial filters. */
  readonly range?: SearchRange
}

/** Finds words in all conversations and open groups. A result opens its message. */
export function SearchView({ chat, words, range = {} }: SearchProps) {
  const [search] = useState(() => new MessageSearch(chat))
  const [filters, setFilters] = useState(range)
  const [typed, setTyped] = useState('')
  const lacksSender = !filters.from && typed.trim() !== ''
  const field = useRef<HTMLInputElement>(null)
  // Show nothing if the typed sender is unknown, rather than results from all senders.
  const find = () =>
    void (lacksSender ? search.find('') : search.find(field.current?.value ?? words, filters))
  // Runs before the first paint, so that it cannot overwrite a search that the user started.
  useLayoutEffect(find, [filters, lacksSender])
  const [opened, setOpened] = useState<Message>()
  useEffect(() => field.current!.focus(), [])
  useEffect(() => () => search.stop(), [])
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    find()
  }
  const state = search.state.value
  const blocked = chat.contacts.blocked.value
  const shown = state.messages.filter(
    ({ from, session, msgid }) =>
      !chat.messages.isDeleted(session, msgid) &&
      (!blocked.has(from) || placeOfSession(chat.uid, session).kind === 'user')
  )
  const summary = t.search.found(shown.length, state.next !== undefined || !!state.isPartial)
  return (
    <div class="view-body search-view">
      <form onSubmit={onSubmit}>
        <input
          ref={field}
          type="search"
          name="words"
          dir="auto"
          defaultValue={words}
          maxLength={160}
          aria-label={t.search.label}
          placeholder={t.search.placeholder}
          autocomplete="off"
        />
      </form>
      <details open={Object.keys(range).length > 0}>
        <summary>{findTexts().filters}</summary>
        <SearchFilters
          chat={chat}
          filters={filters}
          typed={typed}
          onType={setTyped}
          onChange={change => setFilters({ ...filters, ...change })}
        />
      </details>
      <p class="hint" role="status">
        {lacksSender && t.search.chooseSender}
        {state.isLoading
          ? progressText(state.searchedToMs)
          : (state.failure ?? (state.isEmpty ? !lacksSender && findTexts().operators : summary))}
        {state.isPartial && ` ${t.search.partial}`}
      </p>
      <ul class="search-results">
        {shown.map(message => (
          <Result
            key={`${message.msgid}/${message.session}`}
            chat={chat}
            words={state.words}
            message={message}
            isOpen={message === opened}
            onOpen={() => setOpened(message)}
          />
        ))}
      </ul>
      {state.next !== undefined && (
        <button
          type="button"
          class="text-button"
          onClick={() => (state.isLoading ? search.stop() : search.loadMore())}
        >
          {state.isLoading ? findTexts().stop : t.search.older}
        </button>
      )}
    </div>
  )
}

function progressText(searchedToMs = Number.POSITIVE_INFINITY): string {
  const nowMs = Date.now()
  if (searchedToMs >= nowMs) return t.common.searching
  return `${t.common.searching} ${findTexts().reached(dayText(searchedToMs, nowMs))}`
}

interface ResultProps extends SearchProps {
  readonly message: Message
  /** Whether this is the most recently opened result. */
  readonly isOpen: boolean
  onOpen(): void
}

function Result({ chat, words, message, isOpen, onOpen }: ResultProps) {
  const { session, from, atMs } = message
  const { text, content } = chat.messages.current(session, message)
  const place = placeOfSession(chat.uid, session)
  const listed = chat.conversations.of(session)
  const shownText = withEmoji(useMemo(() => plainText(text, searchedLength), [text]))
  const marked = (all: string) =>
    excerptOf(all, words).map((part, i) => (i % 2 ? <mark key={i}>{part}</mark> : part))
  const show = (): void => {
    onOpen()
    goTo(placeOfMessage(chat.uid, session, message))
  }
  return (
    <li>
      <button type="button" aria-current={isOpen || undefined} onClick={show}>
        <b dir="auto">
          {place.kind === 'user'
            ? labelOf(place.name)
            : listed
              ? titleOf(listed)
              : chat.groups.titleOf(place.name)}
        </b>
        <time>{agoText(atMs, Date.now())}</time>
        <span dir="auto">
          <bdi>{from === chat.uid ? t.common.you : nameOf(from)}</bdi>: {marked(shownText)}
        </span>
        {content.files?.map(({ id, name, sizeBytes }) => (
          <span class="search-file" key={id}>
            <bdi>{marked(name)}</bdi>
            <small>{sizeText(sizeBytes)}</small>
          </span>
        ))}
      </button>
    </li>
  )
}
