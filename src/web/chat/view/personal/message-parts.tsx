import type { Content } from '@ringset/sdk/client'
import { personalTexts } from '../../language/personal-texts.ts'
import { labelOf } from '../../model/people/names.ts'
import { addressAt } from '../../text/links.ts'
import { previewableLinks } from '../../text/markdown.ts'
import { Avatar } from '../avatar.tsx'
import type { ItemProps } from '../conversation/conversation-props.ts'
import { openThread } from '../message/message-menu.tsx'
import { placeOfLink } from '../page-state.ts'
import './personal.css'

/** Opens the thread of a root, or of a reply that the main timeline shows too. */
export function ThreadLine({ chat, open, item }: ItemProps) {
  const texts = personalTexts()
  const { replies, msgid } = item
  const { unread = 0 } =
    chat.threads.value.find(
      thread => thread.session === open.live.session && thread.root === msgid
    ) ?? {}
  const uids = replies?.uids.filter(uid => uid && !chat.contacts.blocked.value.has(uid)) ?? []
  return (
    <button
      type="button"
      class="thread-line"
      title={uids.map(labelOf).join(', ')}
      onClick={() => openThread(chat, open, item)}
    >
      {uids.map(uid => (
        <Avatar key={uid} name={uid} />
      ))}
      {replies ? texts.replies(replies.count) : texts.viewThread}{' '}
      {unread > 0 && <span class="badge">{texts.unread(unread)}</span>}
    </button>
  )
}

/**
 * A link preview. The sender supplies it, so the card shows its host, and its URL must match a link
 * in the text.
 */
export function PreviewCard({ text, preview }: Content) {
  const href = addressAt(preview!.url, 0)?.href
  if (!href || placeOfLink(href) || !previewableLinks(text).some(link => link.href === href))
    return null
  return (
    <a class="link-preview" href={href} target="_blank" rel="noopener noreferrer">
      <small dir="ltr">{new URL(href).host}</small>
      <b dir="auto">{preview!.title.slice(0, 200)}</b>
      <span dir="auto">{preview!.description.slice(0, 400)}</span>
    </a>
  )
}
