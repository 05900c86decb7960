import { findTexts } from '../../language/find-texts.ts'
import { t } from '../../language/language.ts'
import { nameOf, profileOf } from '../../model/people/names.ts'
import { Avatar } from '../avatar.tsx'
import { goTo } from '../page-state.ts'
import { showView } from '../sidebar/shown-view.ts'
import { Dialog, useOverlay } from './overlay.tsx'
import { usePresence } from './use-presence.ts'
import './profile-dialog.css'

interface ProfileProps {
  readonly uid: string
}

export function ProfileDialog({ uid }: ProfileProps) {
  const { chat, close } = useOverlay()
  const texts = findTexts()
  const profile = profileOf(uid)
  usePresence(chat, [uid])
  const isOnline = chat.isOnline(uid)
  const facts = [
    profile && `@${profile.handle}`,
    profile?.isBot && t.common.bot,
    profile?.isGuest && t.team.guest,
    profile?.state && t.team[profile.state],
    isOnline && t.conversation.online
  ]
  const closeAnd = (run: () => void) => (): void => {
    close()
    run()
  }
  return (
    <Dialog title={t.directory.profile} class="profile-dialog">
      <div class="profile-card">
        <Avatar name={uid} online={isOnline} />
        <h3 dir="auto">{nameOf(uid)}</h3>
        <p class="hint">{facts.filter(Boolean).join(' · ')}</p>
        {profile?.status && <p dir="auto">{profile.status}</p>}
      </div>
      <div class="answers">
        <button
          type="button"
          class="secondary"
          onClick={closeAnd(() => showView({ kind: 'search', words: '', range: { from: uid } }))}
        >
          {texts.messagesOf}
        </button>
        <button
          type="button"
          class="primary"
          onClick={closeAnd(() => goTo({ kind: 'user', name: uid }))}
        >
          {uid === chat.uid ? t.list.notes : texts.write}
        </button>
      </div>
    </Dialog>
  )
}
