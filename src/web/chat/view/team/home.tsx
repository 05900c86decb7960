import { useEffect } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { teamTexts } from '../../language/team-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { placeOf } from '../../model/destination.ts'
import { teamName } from '../../model/people/names.ts'
import { isolated } from '../../text/event-text.ts'
import { Rings } from '../icons.tsx'
import { isNarrow, replaceAddress } from '../page-state.ts'
import { ConversationItem } from '../sidebar/conversation-item.tsx'
import './team.css'

const shownMax = 6

/**
 * The first screen of a wide window. Opening a conversation marks it as read, so the page does that
 * automatically only for a newcomer to a team, who has just one group. On a guest's phone, only
 * this automatic opening is used.
 */
export function Home({ chat }: { readonly chat: Chat }) {
  const texts = teamTexts()
  const { chats } = chat.finder.folders.value
  const only = chat.people.isTeam.value && chats.length === 1 && chats[0]!.group && chats[0]
  useEffect(() => {
    // A user who has closed a conversation is at `#/`.
    const isIdle = location.hash === '' && chat.finder.text === ''
    if (only && isIdle) replaceAddress(placeOf(only))
  }, [!only])
  if (isNarrow.value) return null
  const unread = new Set(chat.catchUp.stops.value.map(({ conversation }) => conversation))
  const shown = [...new Set([...unread, ...chats])].slice(0, shownMax)
  // Without sections, the sidebar already shows these previews.
  const hasList = chat.finder.hasSections.value && shown.length > 1
  return (
    <div class="home">
      <Rings />
      <p class="home-title">{texts.welcomeTo(isolated(teamName()))}</p>
      <p>{unread.size > 0 ? texts.waiting(unread.size) : t.list.nothingOpen}</p>
      {hasList && (
        <ul>
          {shown.map(conversation => (
            <ConversationItem key={conversation.session} chat={chat} conversation={conversation} />
          ))}
        </ul>
      )}
    </div>
  )
}
