import { useEffect } from 'preact/hooks'
import { notifications } from '../../installed/notifications.ts'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { GuestIcon, PeopleIcon, PlusIcon, SearchIcon, SettingsIcon } from '../icons.tsx'
import { lazy, lazyDialog } from '../lazy.tsx'
import { showOverlay } from '../overlays/overlay.tsx'

/** Loads all team screens as one chunk, because every chunk's name adds to the initial bundle. */
export const teamScreens = () => import('./team.tsx')

const AdministratorSteps = lazy(
  async () => (await teamScreens()).AdministratorSteps,
  () => null
)
const GroupsDialog = lazyDialog(async () => (await teamScreens()).GroupsDialog)
const InviteDialog = lazyDialog(async () => (await import('./invitations.tsx')).InviteDialog)
const NameDialog = lazyDialog(async () => (await teamScreens()).NameDialog)
const GuestsDialog = lazyDialog(async () => (await import('./guests.tsx')).GuestsDialog)
const NewGroupDialog = lazyDialog(
  async () => (await import('../group/group-forms.tsx')).NewGroupDialog
)

/** With more conversations than this, the steps appear only in the menu. */
const fewConversations = 5

export const newGroupStep = (chat: Chat) => ({
  label: t.groupForms.newGroup,
  icon: PeopleIcon,
  run: () => showOverlay(<NewGroupDialog chat={chat} />)
})

const administratorSteps = (chat: Chat) => [
  { label: t.team.rename, icon: SettingsIcon, run: () => showOverlay(<NameDialog chat={chat} />) },
  { label: t.team.invite, icon: PlusIcon, run: () => showOverlay(<InviteDialog chat={chat} />) }
]

const guestsStep = (chat: Chat) => ({
  label: t.team.guests,
  icon: GuestIcon,
  run: () => showOverlay(<GuestsDialog chat={chat} />)
})

export function memberSteps(chat: Chat) {
  const run = () => showOverlay(<GroupsDialog chat={chat} />)
  return chat.people.own.value?.canSearch ? [{ label: t.team.groups, icon: SearchIcon, run }] : []
}

export function teamSteps(chat: Chat) {
  const { mayInvite, mayManageGuests = mayInvite } = chat.people.own.value ?? {}
  const [rename, invite] = mayInvite ? administratorSteps(chat) : []
  return [invite, mayManageGuests && guestsStep(chat), rename]
}

/** The onboarding steps that a new user sees below the conversations. */
export function FirstSteps({ chat }: { readonly chat: Chat }) {
  const { loaded, items } = chat.conversations
  const own = chat.people.own.value
  const isNewUser = loaded.value && items.value.length <= fewConversations
  // An interrupted attempt may have created `general`. The next load retries a failed setup.
  const mayBeNewTeam = own?.mayInvite && !own.teamName && loaded.value && items.value.length <= 1
  useEffect(() => {
    if (mayBeNewTeam)
      teamScreens()
        .then(({ setUpTeam }) => setUpTeam(chat))
        .catch(() => {})
  }, [mayBeNewTeam])
  const ofUser = notifications.value
  const button = ({ label, run }: { label: string; run(): unknown }) => (
    <button type="button" key={label} class="secondary" onClick={() => chat.notices.attempt(run)}>
      {label}
    </button>
  )
  return (
    <>
      {isNewUser && !own?.mayInvite && (
        <div class="buttons hint">{memberSteps(chat).map(button)}</div>
      )}
      {isNewUser && own?.mayInvite && (
        <AdministratorSteps chat={chat} steps={[...administratorSteps(chat), newGroupStep(chat)]} />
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
