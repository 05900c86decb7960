import type { Profile } from '@ringset/sdk/client'
import { useEffect, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { Avatar, Name } from '../avatar.tsx'
import { addressOf, goTo } from '../page-state.ts'
import { Dialog, useOverlay } from './overlay.tsx'
import { usePresence } from './use-presence.ts'

interface Listed {
  readonly profiles: readonly Profile[]
  readonly next: string | undefined
  readonly isPartial: boolean
}

/** Lists the people in the directory by name. Selecting a person opens a conversation. */
export function PeopleDialog({ chat }: { readonly chat: Chat }) {
  const { notices, close } = useOverlay()
  const [listed, setListed] = useState<Listed>()
  const [isLoading, setLoading] = useState(true)
  const load = async (): Promise<void> => {
    setLoading(true)
    await notices.attempt(async () => {
      const { profiles, next, isPartial } = await chat.people.directory.list({
        after: listed?.next
      })
      for (const profile of profiles) chat.people.learn(profile)
      const all = [...(listed?.profiles ?? []), ...profiles].filter(({ uid }) => uid !== chat.uid)
      // Deduplicate, because a renamed person can appear on two pages.
      setListed({
        profiles: [...new Map(all.map(profile => [profile.uid, profile])).values()],
        next,
        isPartial: isPartial || listed?.isPartial === true
      })
    })
    setLoading(false)
  }
  useEffect(() => void load(), [])
  // Watch the newest page first, because the number of watched users is limited.
  usePresence(chat, listed?.profiles.map(({ uid }) => uid).reverse() ?? [])
  const isComplete = listed !== undefined && listed.next === undefined
  const open = (event: Event, name: string): void => {
    event.preventDefault()
    close()
    goTo({ kind: 'user', name })
  }
  return (
    <Dialog title={t.directory.people}>
      <ul>
        {listed?.profiles.map(({ uid }) => (
          <li key={uid}>
            <a
              class="new-conversation"
              href={addressOf({ kind: 'user', name: uid })}
              onClick={event => open(event, uid)}
            >
              <Avatar name={uid} online={chat.isOnline(uid)} />
              <Name uid={uid} />
              {chat.isOnline(uid) && (
                <span class="for-screen-readers">{t.conversation.online}</span>
              )}
            </a>
          </li>
        ))}
      </ul>
      <p class="hint" role="status">
        {isLoading && t.common.loading}
        {listed?.isPartial
          ? t.directory.partial
          : isComplete && listed.profiles.length === 0 && t.directory.noPeople}
      </p>
      {!isComplete && (listed || !isLoading) && (
        <button type="button" class="text-button" onClick={() => isLoading || load()}>
          {listed ? t.directory.morePeople : t.common.tryAgain}
        </button>
      )}
    </Dialog>
  )
}
