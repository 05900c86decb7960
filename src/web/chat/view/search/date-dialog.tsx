import { useId } from 'preact/hooks'
import { findTexts } from '../../language/find-texts.ts'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { placeOfMessage } from '../../model/destination.ts'
import { PageError } from '../../model/explanation.ts'
import { dayStartMs } from '../../model/search/query.ts'
import { FormDialog } from '../overlays/overlay.tsx'
import { goTo } from '../page-state.ts'

interface DateProps {
  readonly chat: Chat
  readonly session: string
}

/** Jumps to a conversation's first message on or after a chosen day. */
export function DateDialog({ chat, session }: DateProps) {
  const texts = findTexts()
  const id = useId()
  const today = new Date().toLocaleDateString('sv-SE')
  const jump = async ({ day = '' }: Record<string, string>): Promise<void> => {
    const sinceMs = dayStartMs(day)
    if (sinceMs === undefined) throw new PageError(texts.badDate(day))
    const { messages } = await chat.client.history(session, { sinceMs })
    const first = messages.find(({ thread }) => thread?.broadcast !== false) ?? messages[0]
    if (!first) throw new PageError(texts.noneSince)
    const thread = first.thread?.broadcast ? undefined : first.thread
    goTo(placeOfMessage(chat.uid, session, { msgid: first.msgid, thread }))
  }
  return (
    <FormDialog title={t.search.date} action={texts.jump} onSubmit={jump}>
      <div class="field">
        <label for={id}>{texts.day}</label>
        <input id={id} type="date" name="day" defaultValue={today} max={today} required autofocus />
      </div>
    </FormDialog>
  )
}
