import type { LostHistory } from '@ringset/sdk/client'
import { Fragment } from 'preact'
import { useState } from 'preact/hooks'
import { locale, t } from '../../language/language.ts'
import { personalTexts } from '../../language/personal-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { placeOfSession } from '../../model/destination.ts'
import { labelOf } from '../../model/people/names.ts'
import { previewOf } from '../message/message-text.tsx'
import { confirmAction, Dialog, showOverlay, useOverlay } from '../overlays/overlay.tsx'
import './lost-history.css'

const momentText = (atMs: number): string =>
  new Date(atMs).toLocaleString(locale.value, { dateStyle: 'medium', timeStyle: 'short' })

/**
 * Tells the user that the server was restored. If messages were lost, it keeps reappearing until
 * they are deleted.
 */
export function RestoreNotice({ chat, lost }: { readonly chat: Chat; readonly lost: LostHistory }) {
  const texts = personalTexts().lost
  const [isHidden, setHidden] = useState(false)
  const { restoredToMs, messages, isComplete } = lost
  const close = () => (isComplete && messages.length === 0 ? lost.discard() : setHidden(true))
  if (isHidden) return null
  return (
    <p class="restore-notice">
      {texts.restored(restoredToMs === undefined ? undefined : momentText(restoredToMs))}
      {messages.length > 0 && (
        <button
          type="button"
          class="text-button"
          onClick={() => showOverlay(<LostMessages chat={chat} />)}
        >
          {texts.show(messages.length)}
        </button>
      )}
      <button type="button" class="text-button" onClick={close}>
        {t.common.close}
      </button>
    </p>
  )
}

function LostMessages({ chat }: { readonly chat: Chat }) {
  const texts = personalTexts().lost
  const { close } = useOverlay()
  const lost = chat.lost.value
  const titleOf = (session: string): string => {
    const { kind, name } = placeOfSession(chat.uid, session)
    return kind === 'user' ? labelOf(name) : chat.conversations.of(session)?.group?.title || name
  }
  const discard = (): void => {
    lost?.discard()
    close()
  }
  return (
    <Dialog title={texts.title} class="lost-messages">
      <p class="hint">{texts.about}</p>
      {lost?.messages.map((message, i, all) => (
        <Fragment key={`${message.session} ${message.msgid} ${message.atMs}`}>
          {message.session !== all[i - 1]?.session && (
            <h3 dir="auto">{titleOf(message.session)}</h3>
          )}
          <article>
            <b dir="auto">{labelOf(message.from)}</b> <time>{momentText(message.atMs)}</time>
            <p dir="auto">{message.text || previewOf(message)}</p>
          </article>
        </Fragment>
      ))}
      <button
        type="button"
        class="text-button"
        onClick={() => confirmAction(texts.discard, discard)}
      >
        {texts.discard.title}
      </button>
    </Dialog>
  )
}
