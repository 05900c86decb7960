import { personalTexts } from '../../language/personal-texts.ts'
import { mentionsIn } from '../../text/markdown.ts'
import './personal.css'
import type { OpenConversation } from '../../model/open-conversation.ts'

interface DraftProps {
  readonly open: OpenConversation
}

/** What the draft does besides its text. */
export function DraftNotes({ open }: DraftProps) {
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
    </>
  )
}
