import type { MessageItem, MessageRef, Scheduled } from '@ringset/sdk/client'
import { Schedule, scheduleNotices } from '@ringset/sdk/client'
import { useEffect } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { laterTexts } from '../../language/later-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { filesText } from '../../model/files/file-kind.ts'
import { timeText } from '../format.ts'
import { IconButton } from '../icon-button.tsx'
import { ClockIcon, DeleteIcon, EditIcon } from '../icons.tsx'
import { confirmAction, showOverlay } from '../overlays/overlay.tsx'
import { ListedMessage, placeTitle, useRead } from '../personal/lists.tsx'
import { showView } from '../sidebar/shown-view.ts'
import { changeSchedule, failureText, momentText, scheduleChanges } from './later-calls.ts'
import { EditDialog } from './later-dialogs.tsx'

/** The user's reminders and scheduled messages. */
export function LaterView({ chat }: { readonly chat: Chat }) {
  const isConnected = chat.connection.status.value.state === 'connected'
  const result = useRead(
    () => new Schedule(chat.client).list(),
    [scheduleChanges.value, isConnected]
  )
  // Each item ends with a message of the user: the scheduled one, or a notice.
  useEffect(
    () =>
      chat.client.on('message', ({ from, isDeferred, isReminder }) => {
        if (from === chat.uid && (isDeferred || isReminder)) scheduleChanges.value++
      }),
    [chat]
  )
  const items = result?.value ?? []
  return (
    <div class="view-body">
      <p class="hint" role="status">
        {result ? (result.failure ?? (items.length === 0 && laterTexts().empty)) : t.common.loading}
      </p>
      <ul class="later-list">
        {items.map(item => (
          <LaterItem key={item.id} chat={chat} item={item} />
        ))}
      </ul>
    </div>
  )
}

function LaterItem({ chat, item }: { readonly chat: Chat; readonly item: Scheduled }) {
  const texts = laterTexts()
  const { id, kind, session, content, about, error } = item
  const cancel = () => changeSchedule(chat, schedule => schedule.cancel(id))
  return (
    <li>
      <div class="later-head">
        <p>
          <b dir="auto">
            {kind === 'message' ? texts.to(placeTitle(chat, session)) : texts.reminder}
          </b>
          <small>{momentText(item.atMs)}</small>
        </p>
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
      {error && (
        <p class="later-failure">
          {texts.notSent} {failureText(error)}
        </p>
      )}
      {about && <ListedMessage chat={chat} row={about} />}
    </li>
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
        {isUnsent ? t.later.unsent : item.text.replace(/^⏰ ?/, '')}{' '}
        <small>{timeText(item.atMs)}</small>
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
    </div>
  )
}
