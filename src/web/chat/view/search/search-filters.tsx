import type { SearchRange } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { titleOf } from '../../model/destination.ts'
import { labelOf, searchedNames } from '../../model/people/names.ts'
import { dayStartMs } from '../../model/search/query.ts'
import { bestMatches } from '../../text/completion.ts'
import { usePeopleSearch } from '../use-people-search.ts'

interface FilterProps {
  readonly chat: Chat
  readonly filters: SearchRange
  /** The text in the sender field. */
  readonly typed: string
  onType(text: string): void
  onChange(change: SearchRange): void
}

const suggestionsMax = 6

/** Filters a search by sender, conversation, date range and attachments. */
export function SearchFilters({ chat, filters, typed, onType, onChange }: FilterProps) {
  const conversations = Object.values(chat.finder.folders.value).flat()
  const wanted = filters.from ? '' : typed.trim()
  const known = [
    chat.uid,
    ...chat.people.knownUids(),
    ...conversations.flatMap(({ peer }) => peer || [])
  ]
  const found = usePeopleSearch(chat, wanted)
  const suggested = wanted
    ? [...new Set([...bestMatches(known, searchedNames, wanted), ...found])]
    : []
  return (
    <div class="search-filters">
      <label>
        {t.search.sender}
        <input
          value={filters.from ? labelOf(filters.from) : typed}
          placeholder={t.search.anyone}
          autocomplete="off"
          onInput={event => {
            onType(event.currentTarget.value)
            if (filters.from) onChange({ from: undefined })
          }}
          onKeyDown={({ key }) =>
            key === 'Enter' && suggested[0] && onChange({ from: suggested[0] })
          }
        />
      </label>
      <label>
        {t.search.conversation}
        <select
          value={`${filters.in ?? ''}`}
          onChange={event => onChange({ in: event.currentTarget.value || undefined })}
        >
          <option value="">{t.search.everywhere}</option>
          {conversations.map(conversation => (
            <option key={conversation.session} value={conversation.session}>
              {conversation.peer ? labelOf(conversation.peer) : titleOf(conversation)}
            </option>
          ))}
        </select>
      </label>
      {suggested.length > 0 && (
        <div>
          {suggested.slice(0, suggestionsMax).map(from => (
            <button type="button" class="chip" key={from} onClick={() => onChange({ from })}>
              {labelOf(from)}
            </button>
          ))}
        </div>
      )}
      <label>
        {t.search.since}
        <input
          type="date"
          onChange={event => onChange({ sinceMs: dayStartMs(event.currentTarget.value) })}
        />
      </label>
      <label>
        {t.search.until}
        <input
          type="date"
          onChange={event => onChange({ beforeMs: dayStartMs(event.currentTarget.value, 1) })}
        />
      </label>
      <div>
        <button
          type="button"
          class="chip"
          aria-pressed={!!filters.hasFiles}
          onClick={() => onChange({ hasFiles: !filters.hasFiles })}
        >
          {t.search.onlyFiles}
        </button>
      </div>
    </div>
  )
}
