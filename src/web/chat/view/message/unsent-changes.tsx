import { changeTexts } from '../../language/change-texts.ts'
import { t } from '../../language/language.ts'
import {
  describeChange,
  type Outbox,
  refusalOf,
  type UnsentChange
} from '../../model/unsent/outbox.ts'
import type { ConversationProps, ItemProps } from '../conversation/conversation-props.ts'

/** Lists the user's changes to a message that are waiting, or that were refused. */
export function UnsentChanges({ chat: { outbox }, open, item }: ItemProps) {
  const own = outbox.shownChanges.value.filter(
    ({ session, msgid }) => session === open.live.session && msgid === item.msgid
  )
  const lineOf = (change: UnsentChange) =>
    change.error ? (
      <Refused key={change.id} outbox={outbox} change={change} isFinal={item.recalled} />
    ) : (
      <p class="meta" key={change.id}>
        <span class="unsent-change">
          {t.message.states.waiting}: {describeChange(change).slice(0, 200)}
        </span>
        {!change.isTried && (
          <button type="button" class="text-button" onClick={() => outbox.shared.remove(change.id)}>
            {changeTexts().undo}
          </button>
        )}
      </p>
    )
  return <>{own.map(lineOf)}</>
}

/** Lists the refused changes whose message is not loaded, or is gone. The list marks them too. */
export function OtherRefusedChanges({ chat: { outbox }, open }: ConversationProps) {
  const others = outbox.shownChanges.value.filter(
    ({ session, msgid, error }) =>
      error && session === open.key && !open.snapshot.value.items.some(item => item.msgid === msgid)
  )
  if (others.length === 0) return null
  return (
    <div class="obstacle">
      {others.map(change => (
        <Refused key={change.id} outbox={outbox} change={change} isFinal={false} />
      ))}
    </div>
  )
}

interface RefusedProps {
  readonly outbox: Outbox
  readonly change: UnsentChange
  /** Whether sending it again cannot succeed. */
  readonly isFinal: boolean
}

function Refused({ outbox: { shared }, change, isFinal }: RefusedProps) {
  return (
    <p class="failure">
      {t.message.states.failed}: {describeChange(change)} · {refusalOf(change)}
      {!isFinal && (
        <button type="button" class="text-button" onClick={() => shared.retry(change.id)}>
          {t.message.sendAgain}
        </button>
      )}
      <button type="button" class="text-button" onClick={() => shared.remove(change.id)}>
        {t.common.cancel}
      </button>
    </p>
  )
}
