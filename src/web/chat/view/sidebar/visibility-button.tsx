import type { Contacts } from '../../model/contacts.ts'
import { HiddenIcon, VisibleIcon } from '../icons.tsx'

const label = 'Show when I am online'

/** Decides whether contacts see when the user is online. */
export function VisibilityButton({ contacts }: { readonly contacts: Contacts }) {
  const visible = contacts.visible.value
  if (visible === undefined) return null
  return (
    <button
      type="button"
      class="icon-button"
      role="switch"
      aria-checked={visible}
      onClick={() => contacts.toggleVisible()}
      title={`${label}: ${visible ? 'yes' : 'no'}`}
    >
      {visible ? <VisibleIcon /> : <HiddenIcon />}
      <span class="for-screen-readers">{label}</span>
    </button>
  )
}
