import { signal } from '@preact/signals'
import { pagesAfter } from '@ringset/base/async'
import type { FollowedThread } from '@ringset/sdk/client'
import { Personal } from '@ringset/sdk/client'
import { useEffect, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { personalTexts } from '../../language/personal-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { placeOfSession, titleOf } from '../../model/destination.ts'
import { explanation } from '../../model/explanation.ts'
import { labelOf } from '../../model/people/names.ts'
import { agoText } from '../format.ts'
import { IconButton } from '../icon-button.tsx'
import { CloseIcon } from '../icons.tsx'
import { previewOf } from '../message/message-text.tsx'
import { goTo } from '../page-state.ts'
import './personal.css'
import type { Message } from '@ringset/sdk/client'

const pageRows = 20
/** The number of messages that this page has saved. */
const saves = signal(0)

interface ListProps {
  readonly chat: Chat
  readonly kind: 'threads' | 'mentions' | 'saved'
}

interface Listed {
  readonly session: string
  readonly msgid: number
  /** If absent, the row loads the message. */
  readonly message?: Message | undefined
  readonly followed?: FollowedThread
}

export async function save(chat: Chat, session: string, msgid: number): Promise<void> {
  await new Personal(chat.client).save({ session, msgid })
  saves.value++
  chat.notices.inform(personalTexts().saved)
}

/** Reads at least `count` rows, or all rows if there are fewer. */
async function readRows(
  { chat: { client }, kind }: ListProps,
  count: number
): Promise<readonly Listed[]> {
  if (kind === 'saved') return await new Personal(client).saved()
  if (kind === 'threads' && client.status.state !== 'connected') {
    return (await client.stored()).threads.map(({ message, ...followed }) => ({
      session: followed.session,
      msgid: followed.root,
      followed,
      message
    }))
  }
  if (kind === 'threads') {
    return (await client.threads()).map(followed => ({
      session: followed.session,
      msgid: followed.root,
      followed
    }))
  }
  const rows: Listed[] = []
  for await (const { messages } of pagesAfter(after => client.mentions(after), 0)) {
    rows.push(
      ...messages.map(message => ({ session: message.session, msgid: message.msgid, message }))
    )
    if (rows.length >= count) break
  }
  return rows
}

/** Keeps the previous result while the next one loads. */
export function useRead<T>(read: () => Promise<T>, inputs: readonly unknown[]) {
  const [result, setResult] = useState<{ value?: T; failure?: string }>()
  useEffect(() => {
    let isCurrent = true
    void read()
      .then(
        value => ({ value }),
        error => ({ failure: explanation(error) })
      )
      .then(next => isCurrent && setResult(next))
    return () => {
      isCurrent = false
    }
  }, inputs)
  return result
}

const keyOf = ({ msgid, session }: Listed): string => `${msgid} ${session}`

/** The user's threads, mentions or saved messages. */
export function ListView({ chat, kind }: ListProps) {
  const texts = personalTexts()
  const [count, setCount] = useState(pageRows)
  const [removed, setRemoved] = useState<Listed>()
  const [opened, setOpened] = useState('')
  const news = {
    threads: () => chat.threads.value,
    mentions: () => chat.unreadMentions.value,
    saved: () => saves.value
  }[kind]()
  const isConnected = chat.connection.status.value.state === 'connected'
  const result = useRead(
    () => readRows({ chat, kind }, count + 1),
    [count, removed, news, isConnected]
  )
  const rows = result?.value ?? []
  const remove = async (row: Listed): Promise<void> => {
    if (await chat.notices.attempt(() => new Personal(chat.client).save(row, false)))
      setRemoved(row)
  }
  return (
    <div class="view-body">
      <p class="hint" role="status">
        {result ? (result.failure ?? (rows.length === 0 && texts.empty[kind])) : t.common.loading}
      </p>
      <ul class="own-list">
        {rows.slice(0, count).map(row => (
          <li key={keyOf(row)}>
            <ListedMessage
              chat={chat}
              row={row}
              isOpen={keyOf(row) === opened}
              onOpen={() => setOpened(keyOf(row))}
            />
            {kind === 'saved' && (
              <IconButton icon={CloseIcon} label={texts.unsave} onClick={() => remove(row)} />
            )}
          </li>
        ))}
      </ul>
      {rows.length > count && (
        <button type="button" class="text-button" onClick={() => setCount(count + pageRows)}>
          {texts.more}
        </button>
      )}
    </div>
  )
}

interface RowProps {
  readonly chat: Chat
  readonly row: Listed
  /** Whether this is the most recently opened item. */
  readonly isOpen?: boolean
  onOpen?(): void
}

/** The name of the group or of the other user. */
export function placeTitle(chat: Chat, session: string): string {
  const place = placeOfSession(chat.uid, session)
  const listed = chat.conversations.of(session)
  return place.kind === 'user' ? labelOf(place.name) : listed ? titleOf(listed) : place.name
}

/** Shows a listed message with its current content, if the user may still read it. */
export function ListedMessage({ chat, row, isOpen, onOpen }: RowProps) {
  const { session, msgid, followed } = row
  const texts = personalTexts()
  const read = async () =>
    row.message ??
    (await chat.client.history(session, { from: msgid, limit: 1 })).messages.find(
      message => message.msgid === msgid
    )
  const membership = chat.conversations.of(session)?.group?.state
  const result = useRead(read, [followed?.latest, membership])
  const message = result?.value
  const place = placeOfSession(chat.uid, session)
  const atMs = followed?.atMs || message?.atMs
  const show = (): void => {
    onOpen?.()
    goTo(
      followed
        ? { ...place, thread: msgid }
        : { ...place, thread: message?.thread?.root, message: msgid }
    )
  }
  const textOf = (shown: Message): string =>
    chat.contacts.blocked.value.has(shown.from)
      ? t.message.fromBlocked
      : `${shown.from ? labelOf(shown.from) : t.common.notice}: ${previewOf(chat.messages.current(session, shown))}`
  return (
    <button type="button" class="listed-message" aria-current={isOpen || undefined} onClick={show}>
      <b dir="auto">{placeTitle(chat, session)}</b>
      <small>{atMs && agoText(atMs, Date.now())}</small>
      <span class="listed-text" dir="auto">
        {message ? textOf(message) : result ? (result.failure ?? texts.unavailable) : '…'}
      </span>
      <small>{message?.replies && texts.replies(message.replies.count)}</small>
      {!!followed?.unread && (
        <span class="badge">
          {followed.mentions > 0 && '@ '}
          {texts.unread(followed.unread)}
        </span>
      )}
    </button>
  )
}
