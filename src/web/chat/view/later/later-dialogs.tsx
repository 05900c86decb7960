import { namesOfAll, readTime } from '@ringset/base/input'
import { type Content, type MessageRef, p2pSession, type Scheduled } from '@ringset/sdk/client'
import type { ComponentChildren } from 'preact'
import { useId, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { laterTexts } from '../../language/later-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { PageError } from '../../model/explanation.ts'
import { mentionNames } from '../../model/people/names.ts'
import type { LaterItem } from '../../model/unsent/later.ts'
import { mentionsIn } from '../../text/markdown.ts'
import type { ConversationProps } from '../conversation/conversation-props.ts'
import { FormDialog } from '../overlays/overlay.tsx'
import { hasKeyboard } from '../page-state.ts'
import './later.css'
import { explainSchedule, isSchedulable, momentText } from './later-calls.ts'

const minuteMs = 60_000
const morningHour = 9
const mentionsMax = 100

/** Formats the value of a date-time input. The Swedish locale uses ISO 8601 order. */
const fieldValueOf = (atMs: number): string =>
  new Date(atMs).toLocaleString('sv-SE').slice(0, 16).replace(' ', 'T')

function suggestedTimes() {
  const now = new Date()
  const morningIn = (days: number): number =>
    new Date(now.getFullYear(), now.getMonth(), now.getDate() + days, morningHour).getTime()
  return {
    inMinutes: now.getTime() + 20 * minuteMs,
    inHour: now.getTime() + 60 * minuteMs,
    tomorrow: morningIn(1),
    monday: morningIn((8 - now.getDay()) % 7 || 7)
  }
}

interface TimeDialogProps {
  readonly title: string
  readonly action: string
  readonly kind: Scheduled['kind']
  /** The initial time, by default tomorrow morning. If null, the user must choose a time. */
  readonly atMs?: number | null | undefined
  onSubmit(values: { atMs: number; text: string }): unknown
  readonly children?: ComponentChildren
}

/** The time in the field. It is NaN for a year that is still being typed, such as 0020. */
function timeOf(value: string): number {
  try {
    return readTime(value, { nowMs: Date.now(), zone: 'device' })
  } catch {
    return Number.NaN
  }
}

function TimeDialog({ title, action, kind, atMs: givenMs, onSubmit, children }: TimeDialogProps) {
  const texts = laterTexts()
  const id = useId()
  const [suggested] = useState(suggestedTimes)
  const [chosenMs, setChosenMs] = useState(
    givenMs && isSchedulable(givenMs) ? givenMs : suggested.tomorrow
  )
  const [value, setValue] = useState(givenMs === null ? '' : fieldValueOf(chosenMs))
  const submit = async ({ text = '' }: Record<string, string>): Promise<void> => {
    // Keep an unedited time: the field drops seconds, and is ambiguous when clocks go back.
    const atMs = value === fieldValueOf(chosenMs) ? chosenMs : timeOf(value)
    if (!isSchedulable(atMs)) throw new PageError(texts.badTime)
    await onSubmit({ atMs, text })
  }
  const choose = (atMs: number): void => {
    setChosenMs(atMs)
    setValue(fieldValueOf(atMs))
  }
  return (
    <FormDialog title={title} action={action} onSubmit={submit}>
      {children}
      <fieldset class="suggested-times" aria-label={texts.choices}>
        {(['inMinutes', 'inHour', 'tomorrow', 'monday'] as const).map(name => (
          <button
            type="button"
            key={name}
            class="chip"
            aria-pressed={value === fieldValueOf(suggested[name])}
            onClick={() => choose(suggested[name])}
          >
            {texts[name]}
          </button>
        ))}
      </fieldset>
      <div class="field">
        <label for={id}>{texts.when}</label>
        <input
          id={id}
          type="datetime-local"
          value={value}
          required
          autofocus={!children}
          aria-describedby={`${id}-zone`}
          onInput={event => setValue(event.currentTarget.value)}
        />
        <p class="hint" id={`${id}-zone`}>
          <b class="chosen-time">{timeOf(value) > 0 && momentText(timeOf(value))}</b>
          {texts.zone(new Intl.DateTimeFormat().resolvedOptions().timeZone)}
          {kind === 'message' && ` ${texts.signOutHolds}`}
        </p>
      </div>
    </FormDialog>
  )
}

/** As in the composer, Enter submits and Shift+Enter begins a line. */
function submitOnEnter(event: KeyboardEvent): void {
  if (event.key !== 'Enter' || event.shiftKey || event.isComposing || !hasKeyboard.matches) return
  event.preventDefault()
  // Ignore auto-repeat, because the key that opened the dialog may still be held down.
  if (!event.repeat) (event.currentTarget as HTMLTextAreaElement).form!.requestSubmit()
}

function TextField({
  label,
  text,
  isRequired
}: {
  label: string
  text: string
  isRequired: boolean
}) {
  const id = useId()
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <textarea
        id={id}
        name="text"
        class="later-text"
        rows={3}
        dir="auto"
        defaultValue={text}
        required={isRequired}
        autofocus
        onKeyDown={submitOnEnter}
      />
    </div>
  )
}

interface RemindProps {
  readonly chat: Chat
  readonly title?: string
  /** Explains which part could not be parsed. */
  readonly note?: string
  readonly about?: MessageRef | undefined
  readonly text?: string
  readonly atMs?: TimeDialogProps['atMs']
  readonly onSet?: () => void
}

export function RemindDialog({
  chat,
  title = t.later.remind,
  note,
  about,
  text = '',
  atMs,
  onSet
}: RemindProps) {
  const texts = laterTexts()
  const submit: TimeDialogProps['onSubmit'] = ({ atMs, text }) => {
    const content = { text: text.trim() || texts.reminder }
    chat.later.add({
      kind: 'reminder',
      session: p2pSession(chat.uid, chat.uid),
      content,
      about,
      atMs
    })
    onSet?.()
    const isConnected = chat.connection.status.peek().state === 'connected'
    chat.notices.inform(isConnected ? texts.reminderSet(momentText(atMs)) : texts.pending)
  }
  return (
    <TimeDialog
      kind="reminder"
      title={title}
      action={texts.setReminder}
      atMs={atMs}
      onSubmit={submit}
    >
      {note && (
        <p class="later-note" role="alert">
          {note}
        </p>
      )}
      <TextField label={about ? texts.optionalNote : texts.note} text={text} isRequired={!about} />
    </TimeDialog>
  )
}

/** Schedules the message in the composer. */
export function SendLaterDialog({ chat, open }: ConversationProps) {
  const texts = laterTexts()
  const submit: TimeDialogProps['onSubmit'] = async ({ atMs }) => {
    const { uploads } = chat
    const attached = uploads.attachedTo(open.key)
    const files = attached.map(({ result }) => result.peek())
    if (!files.every(file => file !== undefined)) throw new PageError(texts.waitForFiles)
    await open.handOverDraft(content =>
      chat.later.add({
        kind: 'message',
        session: open.live.session,
        content: { ...content, files },
        atMs
      })
    )
    uploads.attached.value = uploads.attached.peek().filter(one => !attached.includes(one))
  }
  return (
    <TimeDialog kind="message" title={t.later.send} action={texts.schedule} onSubmit={submit} />
  )
}

/** Replaces a content's text, and updates its mentions to match. */
function withText(chat: Chat, { session, content }: Scheduled, text: string): Content {
  if (text === content.text || !session.startsWith('group/')) return { ...content, text }
  const byName = mentionNames([...(content.mentions ?? []), ...chat.people.knownUids()])
  const mentions = mentionsIn(text, [...byName.keys()]).map(name => byName.get(name)!)
  const mentionsAll = (content.mentionsAll && mentionsIn(text, namesOfAll).length > 0) || undefined
  return { ...content, text, mentions: mentions.slice(0, mentionsMax), mentionsAll }
}

export function EditDialog({ chat, item }: { readonly chat: Chat; readonly item: LaterItem }) {
  const texts = laterTexts()
  const { kind, content, about } = item
  const submit: TimeDialogProps['onSubmit'] = async ({ atMs, text }) => {
    await chat.later.change(item, atMs, withText(chat, item, text)).catch(explainSchedule)
    chat.notices.inform(texts[kind === 'message' ? 'scheduled' : 'reminderSet'](momentText(atMs)))
  }
  return (
    <TimeDialog
      kind={kind}
      title={texts.edit[kind]}
      action={t.common.save}
      atMs={item.atMs}
      onSubmit={submit}
    >
      <TextField
        label={kind === 'message' ? texts.message : texts.note}
        text={content.text}
        isRequired={!about && !content.files?.length}
      />
    </TimeDialog>
  )
}
