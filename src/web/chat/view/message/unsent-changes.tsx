import { t } from '../../language/language.ts'
import { type Changes, describeChange, type UnsentChange } from '../../model/unsent/changes.ts'
import type { ConversationProps, ItemProps } from '../conversation/conversation-props.ts'

/** Lists the user's changes to a message that are waiting, or that were refused. */
export function UnsentChanges({ chat: { changes }, open, item }: ItemProps) {
  const own = changes.shown.value.filter(
    ({ session, msgid }) => session === open.live.session && msgid === item.msgid
  )
  const lineOf = (change: UnsentChange) =>
    change.failure ? (
      <Refused key={change.atMs} changes={changes} change={change} isFinal={item.recalled} />
    ) : (
      <p class="meta unsent-change" key={change.atMs}>
        {t.message.states.waiting}: {describeChange(change).slice(0, 200)}
      </p>
    )
  return <>{own.map(lineOf)}</>
}

/** Lists the refused changes whose message is not loaded, or is gone. The list marks them too. */
export function OtherRefusedChanges({ chat: { changes }, open }: ConversationProps) {
  const others = changes.shown.value.filter(
    ({ session, msgid, failure }) =>
      failure &&
      session === open.key &&
      !open.snapshot.value.items.some(item => item.msgid === msgid)
  )
  if (others.length === 0) return null
  return (
    <div class="obstacle">
      {others.map(change => (
        <Refused key={change.atMs} changes={changes} change={change} isFinal={false} />
      ))}
    </div>
  )
}

interface RefusedProps {
  readonly changes: Changes
  readonly change: UnsentChange
  /** Whether sending it again cannot succeed. */
  readonly isFinal: boolean
}

function Refused({ changes, change, isFinal }: RefusedProps) {
  return (
    <p class="failure">
      {t.message.states.failed}: {describeChange(change)} · {change.failure}
      {!isFinal && (
        <button type="button" class="text-button" onClick={() => changes.submit(change)}>
          {t.message.sendAgain}
        </button>
      )}
      <button type="button" class="text-button" onClick={() => changes.discard(change)}>
        {t.common.cancel}
      </button>
    </p>
  )
}
