import { notifications } from '../../installed/notifications.ts'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { PlusIcon, SearchIcon } from '../icons.tsx'
import { lazyDialog } from '../lazy.tsx'
import { showOverlay } from '../overlays/overlay.tsx'

/** One file, because the first load has the name of each. */
export const teamScreens = () => import('./team.tsx')

const GroupsDialog = lazyDialog(async () => (await teamScreens()).GroupsDialog)
const InviteDialog = lazyDialog(async () => (await teamScreens()).InviteDialog)

/** A longer list of conversations leaves the steps to the menu. */
const fewConversations = 5

export function teamSteps(chat: Chat) {
  const own = chat.people.own.value
  return [
    own?.canSearch && {
      label: t.team.groups,
      icon: SearchIcon,
      run: () => showOverlay(<GroupsDialog chat={chat} />)
    },
    own?.mayInvite && {
      label: t.team.invite,
      icon: PlusIcon,
      run: () => showOverlay(<InviteDialog chat={chat} />)
    }
  ].filter(step => !!step)
}

/** What a new user sees below the conversations. */
export function FirstSteps({ chat }: { readonly chat: Chat }) {
  const { loaded, items } = chat.conversations
  const ofUser = notifications.value
  const button = ({ label, run }: { label: string; run(): unknown }) => (
    <button type="button" key={label} class="secondary" onClick={() => chat.notices.attempt(run)}>
      {label}
    </button>
  )
  return (
    <>
      {loaded.value && items.value.length <= fewConversations && (
        <div class="buttons hint">{teamSteps(chat).map(button)}</div>
      )}
      {ofUser?.isUndecided.value && (
        <div class="buttons hint">
          <p>{t.team.question}</p>
          {button({ label: t.team.yes, run: () => ofUser.change({ isOn: true }) })}
          {button({ label: t.team.no, run: () => ofUser.change({ isOn: false }) })}
        </div>
      )}
    </>
  )
}
