import { useLayoutEffect, useState } from 'preact/hooks'
import { Personal } from 'ringset/client'
import { personalTexts } from '../../language/personal-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { mentionsIn } from '../../text/markdown.ts'
import { IconButton } from '../icon-button.tsx'
import { CloseIcon } from '../icons.tsx'
import { linksIn } from './message-parts.tsx'
import './personal.css'
import type { OpenConversation } from '../../model/open-conversation.ts'

/** A link is fetched after it has not changed for this time. */
const pauseMs = 400

interface DraftProps {
  readonly chat: Chat
  readonly open: OpenConversation
}

/** What the draft does besides its text. */
export function DraftNotes({ chat, open }: DraftProps) {
  const texts = personalTexts()
  const { live, broadcast, draft } = open
  const obstacle = live.root && !broadcast.value ? 'inThread' : 'forbidden'
  return (
    <>
      {live.root && (
        <label class="subject broadcast">
          <input
            type="checkbox"
            checked={broadcast.value}
            onChange={event => {
              broadcast.value = event.currentTarget.checked
            }}
          />
          {texts.broadcast}
        </label>
      )}
      {live.group && mentionsIn(draft.text, ['all']).length > 0 && (
        <p class="subject draft-note" role="status">
          {texts.all[open.mayAlert ? 'allowed' : obstacle]}
        </p>
      )}
      <DraftPreview chat={chat} open={open} />
    </>
  )
}

function DraftPreview({ chat, open: { draft, preview } }: DraftProps) {
  const [removed, setRemoved] = useState('')
  const [url] = linksIn(draft.text)
  useLayoutEffect(() => {
    if (url === undefined || url === removed) return
    const ended = new AbortController()
    const { signal } = ended
    const timer = setTimeout(async () => {
      const found = await new Personal(chat.client)
        .previewLink(url, { signal })
        .catch(() => undefined)
      if (!signal.aborted) preview.value = found
    }, pauseMs)
    return () => {
      clearTimeout(timer)
      ended.abort()
      preview.value = undefined
    }
  }, [url, removed])
  if (!preview.value) return null
  return (
    <div class="subject">
      <p>
        <b dir="auto">{preview.value.title}</b>
        <span dir="auto">{preview.value.description}</span>
      </p>
      <IconButton
        icon={CloseIcon}
        label={personalTexts().removePreview}
        onClick={() => setRemoved(url!)}
      />
    </div>
  )
}
