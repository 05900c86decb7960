import { type MessageItem, type MessageRef, p2pSession, scheduleNotices } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import { laterTexts } from '../../language/later-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { filesText } from '../../model/files/file-kind.ts'
import type { LaterItem } from '../../model/unsent/later.ts'
import { timeText } from '../format.ts'
import { IconButton } from '../icon-button.tsx'
import { CheckIcon, ClockIcon, DeleteIcon, EditIcon } from '../icons.tsx'
import { confirmAction, showOverlay } from '../overlays/overlay.tsx'
import { ListedMessage, placeTitle, useRead } from '../personal/lists.tsx'
import { showView } from '../sidebar/shown-view.ts'
import { explainSchedule, failureText, momentText } from './later-calls.ts'
import { EditDialog, RemindDialog } from './later-dialogs.tsx'

/** The longest usual interval of a double click. */
const doubleClickMs = 500
let pressedAtMs = Number.NEGATIVE_INFINITY

/**
 * Ignores the second half of a double click, which would hit the row that replaces a sent or
 * deleted row. Touch screens do not always count taps, so it also checks the time since *Send now*.
 */
function ignoreRepeatedClick(event: MouseEvent): void {
  if (event.detail > 1 || event.timeStamp - pressedAtMs < doubleClickMs) event.stopPropagation()
}

/** The user's reminders and scheduled messages. */
export function LaterView({ chat }: { readonly chat: Chat }) {
  const isConnected = chat.connection.status.value.state === 'connected'
  const result = useRead(() => chat.later.sync(), [isConnected])
  const items = chat.later.items.value
  return (
    <div class="view-body">
      <p class="hint" role="status">
        {result ? (result.failure ?? (items.length === 0 && laterTexts().empty)) : t.common.loading}
      </p>
      <ul class="later-list" onClickCapture={ignoreRepeatedClick}>
        {items.map(item => (
          <LaterRow key={item.id} chat={chat} item={item} />
        ))}
      </ul>
    </div>
  )
}

/** Shows a conversation's or thread's scheduled messages below the sent messages. */
export function ScheduledMessages({
  chat,
  items
}: {
  readonly chat: Chat
  readonly items: readonly LaterItem[]
}) {
  return (
    <ul
      class="later-list scheduled-here"
      onClickCapture={ignoreRepeatedClick}
      aria-label={laterTexts().here}
    >
      {items.map(item => (
        <LaterRow key={item.id} chat={chat} item={item} title={laterTexts().here} />
      ))}
    </ul>
  )
}

function LaterRow({
  chat,
  item,
  title
}: {
  readonly chat: Chat
  readonly item: LaterItem
  readonly title?: string
}) {
  const texts = laterTexts()
  const { key, kind, session, content, about, error } = item
  const cancel = () => chat.later.cancel(item).catch(explainSchedule)
  const sendNow = ({ timeStamp }: MouseEvent): void => {
    pressedAtMs = timeStamp
    void chat.notices.attempt(() => chat.later.change(item, Date.now()).catch(explainSchedule))
  }
  const isDue = !error && !key && item.atMs <= Date.now()
  if (item.isDeleted) {
    return (
      <li>
        <s dir="auto">{content.text}</s>
        <p class="later-pending">{texts.deleting}</p>
      </li>
    )
  }
  return (
    <li>
      <div class="later-head">
        <p>
          <b dir="auto">
            {title ?? (kind === 'message' ? texts.to(placeTitle(chat, session)) : texts.reminder)}
          </b>
          <small>{isDue ? texts.sending : momentText(item.atMs)}</small>
        </p>
        {kind === 'message' && (
          <button type="button" class="text-button" onClick={sendNow}>
            {texts.sendNow}
          </button>
        )}
        <IconButton
          icon={EditIcon}
          label={texts.edit[kind]}
          onClick={() => showOverlay(<EditDialog chat={chat} item={item} />)}
        />
        <IconButton
          icon={DeleteIcon}
          label={texts.remove[kind].title}
          onClick={() => confirmAction(texts.remove[kind], cancel)}
        />
      </div>
      {!(about && content.text === texts.reminder) && (
        <p class="listed-text" dir="auto">
          {[!!content.files?.length && filesText(content.files), content.text]
            .filter(Boolean)
            .join(' · ')}
        </p>
      )}
      {key && !error && <p class="later-pending late">{texts.pending}</p>}
      {error && (
        <p class="later-failure">
          {texts.notSent} {failureText(error)}
        </p>
      )}
      {about && <ListedMessage chat={chat} row={about} />}
    </li>
  )
}

/** The reactions that mark a reminder as done or snoozed on all of the user's devices. */
const marks = { done: '✅', snoozed: '💤' }

const reminderText = ({ text }: MessageItem): string => text.replace(/^⏰ ?/, '')

function ReminderActions({ chat, item }: { readonly chat: Chat; readonly item: MessageItem }) {
  const texts = laterTexts()
  const state = (['done', 'snoozed'] as const).find(name =>
    item.reactions.some(({ emoji }) => emoji === marks[name])
  )
  if (state) {
    return (
      <small class="later-done">
        {state === 'done' ? <CheckIcon /> : <ClockIcon />}
        {texts[state]}
      </small>
    )
  }
  const { session, msgid } = (item.content.fields ?? {}) as Partial<MessageRef>
  const about = session && msgid ? { session, msgid } : undefined
  const notes = p2pSession(chat.uid, chat.uid)
  const mark = (emoji: string): void =>
    chat.outbox.change({ kind: 'react', session: notes, msgid: item.msgid!, emoji })
  const snooze = () =>
    showOverlay(
      <RemindDialog
        chat={chat}
        title={texts.snooze}
        text={reminderText(item)}
        about={about}
        onSet={() => mark(marks.snoozed)}
      />
    )
  return (
    <div class="buttons">
      <button type="button" class="secondary" onClick={() => mark(marks.done)}>
        {texts.markDone}
      </button>
      <button type="button" class="secondary" onClick={snooze}>
        {texts.snooze}
      </button>
    </div>
  )
}

/** A reminder, or the notice of a message that has failed, in the user's own notes. */
export function LaterNotice({ chat, item }: { readonly chat: Chat; readonly item: MessageItem }) {
  const texts = laterTexts()
  const { customType, fields = {} } = item.content
  const { session, msgid, error } = fields as Partial<MessageRef & { error: string }>
  const isUnsent = customType === scheduleNotices.unsent
  return (
    <div class="later-notice">
      <p dir="auto">
        <ClockIcon />
        {isUnsent ? t.later.unsent : reminderText(item)} <small>{timeText(item.atMs)}</small>
      </p>
      {isUnsent && session && (
        <>
          <p class="later-failure">
            {texts.to(placeTitle(chat, session))}: {failureText(`${error}`)}
          </p>
          <button type="button" class="text-button" onClick={() => showView({ kind: 'later' })}>
            {texts.showList}
          </button>
        </>
      )}
      {session && msgid && <ListedMessage chat={chat} row={{ session, msgid }} />}
      {!isUnsent && <ReminderActions chat={chat} item={item} />}
    </div>
  )
}
