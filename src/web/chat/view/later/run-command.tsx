import { slashCommandIn } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import { laterTexts } from '../../language/later-texts.ts'
import type { Chat } from '../../model/chat.ts'
import type { Draft } from '../../model/draft.ts'
import { PageError } from '../../model/explanation.ts'
import { commandsOf } from '../bots/commands.ts'
import { confirmAction, showOverlay } from '../overlays/overlay.tsx'
import { isSchedulable } from './later-calls.ts'
import { RemindDialog } from './later-dialogs.tsx'

/** Matches the reminder command. In Chinese, no space is needed after its name. */
const remindPattern = /^\s*\/(?:remind(?![a-z])|提醒)/i

interface Typed {
  readonly chat: Chat
  readonly draft: Draft
  /** The session of the conversation. Undefined in a room, which has no bots. */
  readonly session?: string | undefined
}

/**
 * Handles a draft that begins with a slash. Only a command of a bot in the conversation is sent
 * without confirmation.
 * @param send sends or schedules the draft as a message.
 */
export async function runCommand(
  { chat, draft, session }: Typed,
  send: () => unknown
): Promise<void> {
  const text = draft.message.peek()
  // Handle reminders first: they are private, so no bot may intercept the command.
  if (remindPattern.test(text)) return await remind(chat, draft, text)
  const name = slashCommandIn(text)
  const commands = name && session ? await commandsOf(chat, session).catch(() => undefined) : []
  // Stop if the user changed the text in the meantime.
  if (text !== draft.message.peek()) return
  if (name === undefined || commands?.some(command => command.name === name)) send()
  else confirmAction(laterTexts().unknownCommand(name, commands !== undefined), () => void send())
}

async function remind(chat: Chat, draft: Draft, typed: string): Promise<void> {
  const { parseReminder } = await import('../../text/reminder-phrase.ts').catch(() => {
    throw new PageError(t.common.notLoaded)
  })
  const phrase = typed.replace(remindPattern, '').trim()
  const { atMs, text, isRecurring } = parseReminder(phrase, new Date(), navigator.language)
  const clear = (): void => {
    if (draft.message.peek() === typed) draft.text = ''
  }
  const { doubts } = laterTexts()
  const isUnderstood = atMs !== undefined && isSchedulable(atMs)
  const notes = [
    /^[@#]/.test(phrase) && doubts.others,
    isRecurring ? doubts.recurring : !isUnderstood && phrase !== '' && doubts.time
  ]
  showOverlay(
    <RemindDialog
      chat={chat}
      text={text}
      atMs={isUnderstood ? atMs : null}
      note={notes.filter(Boolean).join(' ')}
      onSet={clear}
    />
  )
}
