import type { ComponentChildren } from 'preact'
import { handleOf } from '../../model/people/names.ts'
import { Avatar, Name } from '../avatar.tsx'
import { lazyDialog } from '../lazy.tsx'
import { showOverlay } from './overlay.tsx'

const ProfileDialog = lazyDialog(async () => (await import('./profile-dialog.tsx')).ProfileDialog)

export function showProfile(uid: string): void {
  showOverlay(<ProfileDialog uid={uid} />)
}

interface ProfileButtonProps {
  readonly uid: string
  /**
   * Removes the button from the tab order, when the profile is reachable by keyboard in another
   * way.
   */
  readonly isSkipped?: boolean
  /** The user's name. */
  readonly children: ComponentChildren
}

export function ProfileButton({ uid, isSkipped, children }: ProfileButtonProps) {
  return (
    <button
      type="button"
      class="profile-button"
      aria-haspopup="dialog"
      tabIndex={isSkipped ? -1 : 0}
      onClick={() => showProfile(uid)}
    >
      {children}
    </button>
  )
}

interface PersonProps {
  /** The user's uid. */
  readonly name: string
  readonly note?: string
  /** The buttons shown next to the user. */
  readonly children?: ComponentChildren
}

/** A list item that shows a user. */
export function Person({ name, note, children }: PersonProps) {
  return (
    <li class="person">
      <Avatar name={name} />
      <span class="person-text">
        <ProfileButton uid={name}>
          <Name uid={name} />
        </ProfileButton>{' '}
        {note && <span class="hint">{handleOf(name) === '' ? note : `· ${note}`}</span>}
      </span>
      {children}
    </li>
  )
}
