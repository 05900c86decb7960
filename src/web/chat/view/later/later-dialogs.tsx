import type { Content, MessageRef, Scheduled } from '@ringset/sdk/client'
import type { ComponentChildren } from 'preact'
import { useId, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { laterTexts } from '../../language/later-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { PageError } from '../../model/explanation.ts'
import { mentionNames, namesOfAll } from '../../model/people/names.ts'
import { mentionsIn } from '../../text/markdown.ts'
import type { ConversationProps } from '../conversation/conversation-props.ts'
import { FormDialog } from '../overlays/overlay.tsx'
import './later.css'
import { changeSchedule, isSchedulable, momentText } from './later-calls.ts'

const minuteMs = 60_000
const morningHour = 9
const mentionsMax = 100

/** The value of a field for a date and a time. Swedish writes both in the order of ISO 8601. */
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
  readonly atMs?: number | undefined
  /** @param key is the same for a retry with the same values. */
  onSubmit(values: { atMs: number; text: string; key: string }): Promise<unknown>
  readonly children?: ComponentChildren
}

function TimeDialog({ title, action, atMs: givenMs, onSubmit, children }: TimeDialogProps) {
  const texts = laterTexts()
  const id = useId()
  const [suggested] = useState(suggestedTimes)
  const [nonce] = useState(() => crypto.getRandomValues(new Uint32Array(2)).join())
  const [chosenMs, setChosenMs] = useState(
    givenMs && isSchedulable(givenMs) ? givenMs : suggested.tomorrow
  )
  const [value, setValue] = useState(fieldValueOf(chosenMs))
  const submit = async ({ text = '' }: Record<string, string>): Promise<void> => {
    // The field has no seconds, and names two instants in the hour in which clocks go back.
    const atMs = value === fieldValueOf(chosenMs) ? chosenMs : new Date(value).getTime()
    if (!isSchedulable(atMs)) throw new PageError(texts.badTime)
    await onSubmit({ atMs, text, key: `${nonce} ${atMs} ${text.length}` })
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
          {texts.zone(new Intl.DateTimeFormat().resolvedOptions().timeZone)}
        </p>
      </div>
    </FormDialog>
  )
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
      />
    </div>
  )
}

interface RemindProps {
  readonly chat: Chat
  readonly about?: MessageRef
  readonly text?: string
  readonly atMs?: number | undefined
  readonly onSet?: () => void
}

export function RemindDialog({ chat, about, text = '', atMs, onSet }: RemindProps) {
  const texts = laterTexts()
  const submit: TimeDialogProps['onSubmit'] = async ({ atMs, text, key }) => {
    const reminder = { text: text.trim() || texts.reminder, about }
    await changeSchedule(chat, schedule => schedule.remind(reminder, { atMs }, { key }))
    onSet?.()
    chat.notices.inform(texts.reminderSet(momentText(atMs)))
  }
  return (
    <TimeDialog title={t.later.remind} action={texts.setReminder} atMs={atMs} onSubmit={submit}>
      <TextField label={about ? texts.optionalNote : texts.note} text={text} isRequired={!about} />
    </TimeDialog>
  )
}

/** Schedules the message in the composer. */
export function SendLaterDialog({ chat, open }: ConversationProps) {
  const texts = laterTexts()
  const submit: TimeDialogProps['onSubmit'] = async ({ atMs, key }) => {
    const { uploads } = chat
    const attached = uploads.attachedTo(open.key)
    const files = attached.map(({ result }) => result.peek())
    if (!files.every(file => file !== undefined)) throw new PageError(texts.waitForFiles)
    await open.handOverDraft(content =>
      changeSchedule(chat, schedule =>
        schedule.send(open.live.session, { ...content, files }, { atMs }, { key })
      )
    )
    uploads.attached.value = uploads.attached.peek().filter(one => !attached.includes(one))
    chat.notices.inform(texts.scheduled(momentText(atMs)))
  }
  return <TimeDialog title={t.later.send} action={texts.schedule} onSubmit={submit} />
}

/** A content with another text, and with the mentions of that text. */
function withText(chat: Chat, { session, content }: Scheduled, text: string): Content {
  if (text === content.text || !session.startsWith('group/')) return { ...content, text }
  const byName = mentionNames([...(content.mentions ?? []), ...chat.people.knownUids()])
  const mentions = mentionsIn(text, [...byName.keys()]).map(name => byName.get(name)!)
  const mentionsAll = (content.mentionsAll && mentionsIn(text, namesOfAll).length > 0) || undefined
  return { ...content, text, mentions: mentions.slice(0, mentionsMax), mentionsAll }
}

export function EditDialog({ chat, item }: { readonly chat: Chat; readonly item: Scheduled }) {
  const texts = laterTexts()
  const { id, kind, content, about } = item
  const submit: TimeDialogProps['onSubmit'] = async ({ atMs, text }) => {
    const body = kind === 'message' ? withText(chat, item, text) : text
    await changeSchedule(chat, schedule => schedule.change(id, { body, time: { atMs } }))
    chat.notices.inform(texts[kind === 'message' ? 'scheduled' : 'reminderSet'](momentText(atMs)))
  }
  return (
    <TimeDialog title={texts.edit[kind]} action={t.common.save} atMs={item.atMs} onSubmit={submit}>
      <TextField
        label={kind === 'message' ? texts.message : texts.note}
        text={content.text}
        isRequired={!about && !content.files?.length}
      />
    </TimeDialog>
  )
}
