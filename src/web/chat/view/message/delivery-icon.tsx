import type { MessageItem } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'

type MessageState = MessageItem['state']

/** Shows one ring for a stored message, two rings once delivered, and filled rings once read. */
export function DeliveryIcon({ state }: { readonly state: MessageState }) {
  const hasTwoRings = state === 'delivered' || state === 'read'
  return (
    <svg class={`state-mark ${state}`} viewBox={`0 0 ${hasTwoRings ? 16 : 11} 12`} role="img">
      <title>{t.message.states[state]}</title>
      <circle cx="5.5" cy="6" r="4" />
      {hasTwoRings && <circle cx="10.5" cy="6" r="4" />}
    </svg>
  )
}
