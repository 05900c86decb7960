import { changeTexts } from '../../language/change-texts.ts'
import { t } from '../../language/language.ts'
import type { UnsentChange } from '../../model/unsent/changes.ts'
import type { ItemProps } from '../conversation/conversation-props.ts'

/** Lists the user's changes to a message that are waiting, or that the cluster has refused. */
export function UnsentChanges({ chat: { changes }, open, item }: ItemProps) {
  const own = changes.shown.value.filter(
    ({ session, msgid }) => session === open.live.session && msgid === item.msgid
  )
  const lineOf = (change: UnsentChange) =>
    change.failure ? (
      <p class="failure" key={change.atMs}>
        {t.message.states.failed}: {describe(change)} · {change.failure}
        <button type="button" class="text-button" onClick={() => changes.submit(change)}>
          {t.message.sendAgain}
        </button>
        <button type="button" class="text-button" onClick={() => changes.discard(change)}>
          {t.common.cancel}
        </button>
      </p>
    ) : (
      <p class="meta unsent-change" key={change.atMs}>
        {t.message.states.waiting}: {describe(change)}
      </p>
    )
  return <>{own.map(lineOf)}</>
}

function describe(change: UnsentChange): string {
  const detail =
    change.kind === 'edit' ? change.text.slice(0, 200) : 'emoji' in change ? change.emoji : ''
  return `${changeTexts()[change.kind]} ${detail}`.trim()
}
