import { useSignal } from '@preact/signals'
import type { Group, MessageItem } from '@ringset/sdk/client'
import { useEffect } from 'preact/hooks'
import { changeTexts } from '../../language/change-texts.ts'
import { t } from '../../language/language.ts'
import { titleOf } from '../../model/destination.ts'
import { findConversations } from '../../model/finder.ts'
import { labelOf } from '../../model/people/names.ts'
import { Avatar, Name } from '../avatar.tsx'
import type { ItemProps } from '../conversation/conversation-props.ts'
import { Dialog, useOverlay } from '../overlays/overlay.tsx'
import { Person } from '../overlays/profile-button.tsx'
import { usePeopleSearch } from '../use-people-search.ts'
import { useMessageOverlay } from './use-message-overlay.ts'

const maxRecipients = 30

export function ForwardDialog({ chat, open, item }: ItemProps) {
  const { notices, close } = useOverlay()
  const { session } = open.live
  useMessageOverlay(session, item.msgid)
  const typed = useSignal('')
  const writable = chat.conversations.items.value.filter(
    ({ group }) => !group || (group.state === 'member' && !group.dissolved)
  )
  const name = typed.value.trim().normalize()
  const found = findConversations(
    writable,
    name,
    chat.uid,
    usePeopleSearch(chat, name),
    chat.people
  )
  const recipients = [
    ...found.conversations.slice(0, maxRecipients).map(conversation => ({
      title: conversation.group ? titleOf(conversation) : labelOf(conversation.peer),
      peer: conversation.peer,
      to: { session: conversation.session }
    })),
    ...found.newPeers.map(peer => ({ title: labelOf(peer), peer, to: { to: peer } }))
  ]
  const forward = ({ title, to }: (typeof recipients)[number]): void => {
    close()
    const target = chat.client.conversation(to).session
    const { outbox, client } = chat
    if (client.status.state !== 'connected')
      notices.inform(changeTexts().forwardWaitsOffline(title))
    else if (outbox.heldIn(target).some(message => message.uploads.length > 0))
      notices.inform(changeTexts().forwardWaits(title))
    outbox.forward({ session, msgid: item.msgid! }, target, t.messageMenu.forwarded(title))
  }
  return (
    <Dialog title={t.messageMenu.forwardTo}>
      <input
        aria-label={t.messageMenu.findRecipient}
        placeholder={t.messageMenu.findRecipient}
        autocapitalize="none"
        autofocus
        onInput={event => {
          typed.value = event.currentTarget.value
        }}
        onKeyDown={event => {
          if (event.key !== 'Enter' || !found.chosen) return
          event.preventDefault()
          forward(recipients[0]!)
        }}
      />
      <ul>
        {recipients.map(recipient => (
          <li key={JSON.stringify(recipient.to)}>
            <button type="button" class="person" onClick={() => forward(recipient)}>
              <Avatar
                name={recipient.peer || recipient.title}
                kind={recipient.peer ? 'user' : 'group'}
              />
              {recipient.peer ? <Name uid={recipient.peer} /> : <bdi>{recipient.title}</bdi>}
            </button>
          </li>
        ))}
      </ul>
    </Dialog>
  )
}

export function ReadByDialog({
  group,
  item
}: {
  readonly group: Group
  readonly item: MessageItem
}) {
  const { notices } = useOverlay()
  const readers = useSignal<Awaited<ReturnType<Group['readBy']>> | undefined>(undefined)
  useEffect(() => {
    void notices.attempt(async () => {
      readers.value = await group.readBy(item.msgid!)
    })
  }, [])
  const sectionOf = (title: string, uids: readonly string[]) => {
    const others = uids.filter(uid => uid !== item.from)
    return (
      <section aria-label={title}>
        <h3>
          {title} <span class="count">{others.length}</span>
        </h3>
        <ul>
          {others.map(uid => (
            <Person key={uid} name={uid} />
          ))}
        </ul>
      </section>
    )
  }
  return (
    <Dialog title={t.messageMenu.readBy}>
      {readers.value ? (
        [
          sectionOf(t.messageMenu.read, readers.value.read),
          sectionOf(t.messageMenu.notRead, readers.value.unread)
        ]
      ) : (
        <p class="hint late">{t.common.loading}</p>
      )}
    </Dialog>
  )
}
