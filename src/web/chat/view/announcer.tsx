import { t } from '../language/language.ts'
import type { Chat } from '../model/chat.ts'
import { labelOf } from '../model/people/names.ts'
import { previewOf } from './message/message-text.tsx'

/** Announces new messages to screen readers. */
export function Announcer({ chat }: { readonly chat: Chat }) {
  const message = chat.incoming.value
  const current = message && chat.messages.current(message.session, message)
  return (
    <div class="for-screen-readers" role="log" aria-label={t.conversation.newMessages}>
      {current &&
        !current.recalled &&
        `${message.isNotice ? t.common.notice : labelOf(message.from)}: ${previewOf(current)}`}
    </div>
  )
}
