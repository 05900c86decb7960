import { useSignal } from '@preact/signals'
import { readUser, separator, type TypedUser, userText } from '@ringset/base/input'
import { useId, useRef } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { PageError } from '../../model/explanation.ts'
import { profileOf, searchedNames } from '../../model/people/names.ts'
import { bestMatches, namesIn } from '../../text/completion.ts'
import { Avatar, Name } from '../avatar.tsx'
import { usePeopleSearch } from '../use-people-search.ts'
import './people-field.css'

const maxSuggestions = 6

interface PeopleFieldProps {
  readonly chat: Chat
  readonly label: string
  /** Users who are not suggested. */
  readonly except?: readonly string[]
  readonly required?: boolean
}

/** Formats a user for the field, as `@handle` or the uid. */
function entryOf(uid: string): string {
  const profile = profileOf(uid)
  return profile ? `@${profile.handle}` : userText(uid)
}

/** Reads the user in a field. Throws PageError. */
export function typedUser(entry: string): TypedUser {
  try {
    return readUser(entry)
  } catch {
    throw new PageError(t.directory.unknown(entry))
  }
}

/** Resolves the field's value to uids. Without an `@`, a uid takes precedence over a handle. */
export function uidsIn({ people }: Chat, value = ''): Promise<string[]> {
  const { directory, own } = people
  const uidOf = async (entry: string): Promise<string> => {
    const { name: uid, kind } = typedUser(entry)
    if (kind === 'exact') return uid
    if (kind === 'uid' && (await directory.profile(uid).catch(() => true))) return uid
    try {
      return (await directory.resolve(kind === 'handle' ? `@${uid}` : uid)).uid
    } catch (error) {
      if (Object(error).code !== 'USER_UNKNOWN') throw error
      if (own.peek()?.refusesUnknownUsers) throw new PageError(t.directory.unknown(entry))
      return uid
    }
  }
  return Promise.all(namesIn(value).map(uidOf))
}

/** The `people` field. It suggests the users of the newest conversations, and of the directory. */
export function PeopleField({ chat, label, except = [], required = false }: PeopleFieldProps) {
  const id = useId()
  const field = useRef<HTMLInputElement>(null)
  const text = useSignal('')
  const parts = text.value.split(separator)
  const [typed = ''] = namesIn(parts.pop())
  const chosen = namesIn(parts.join())
  const peers = chat.finder.folders.value.chats.map(({ peer }) => peer)
  const found = [...bestMatches(peers, searchedNames, typed), ...usePeopleSearch(chat, typed)]
  const taken = new Set(['', ...except])
  const suggested = [...new Set(found)]
    .filter(uid => !taken.has(uid))
    .slice(0, maxSuggestions + chosen.length + 1)
    .filter(uid => !chosen.includes(entryOf(uid)))
  const choose = (uid: string): void => {
    text.value = `${[...chosen, entryOf(uid)].join(', ')}, `
    field.current!.focus()
  }
  const allowsUnknown = chat.people.own.value?.refusesUnknownUsers !== true
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <input
        id={id}
        ref={field}
        name="people"
        aria-describedby={`${id}-hint`}
        placeholder={t.groupForms.peoplePlaceholder}
        autocomplete="off"
        autocapitalize="none"
        spellcheck={false}
        required={required}
        autofocus={required}
        value={text.value}
        onInput={event => {
          text.value = event.currentTarget.value
        }}
      />
      <p class="hint" id={`${id}-hint`}>
        {t.groupForms.peopleHint} {allowsUnknown && t.groupForms.peopleUnchecked}
      </p>
      <div class="suggestions">
        {suggested.slice(0, maxSuggestions).map(uid => (
          <button type="button" class="chip" key={uid} onClick={() => choose(uid)}>
            <Avatar name={uid} />
            <Name uid={uid} />
          </button>
        ))}
      </div>
      {typed !== '' && suggested.length > maxSuggestions && (
        <p class="hint">{t.directory.moreMatch}</p>
      )}
    </div>
  )
}
