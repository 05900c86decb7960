import type { MessageItem } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { placeOfMessage, placeOfSession } from '../../model/destination.ts'
import type { OpenConversation } from '../../model/open-conversation.ts'
import { labelOf, nameOf } from '../../model/people/names.ts'
import { copyText } from '../clipboard.ts'
import * as icons from '../icons.tsx'
import { lazyDialog } from '../lazy.tsx'
import { type MenuEntries, showMenu } from '../overlays/menu.tsx'
import { confirmAction, showOverlay } from '../overlays/overlay.tsx'
import { showProfile } from '../overlays/profile-button.tsx'
import { goTo, linkTo } from '../page-state.ts'
import { placeholderOf, previewOf } from './message-text.tsx'
import { useMessageOverlay } from './use-message-overlay.ts'

const quickReactions = ['👍', '❤️', '😂', '🎉', '🙏']
/** The cluster reports who has read a message in groups up to this size. */
const readByMembers = 100

const ReactDialog = lazyDialog(async () => (await import('../emoji/emoji-picker.tsx')).ReactDialog)
const ForwardDialog = lazyDialog(async () => (await import('./message-dialogs.tsx')).ForwardDialog)
const RemindDialog = lazyDialog(
  async () => (await import('../later/later-dialogs.tsx')).RemindDialog
)
const ReadByDialog = lazyDialog(async () => (await import('./message-dialogs.tsx')).ReadByDialog)

/** @param open the open conversation, or undefined in a room */
export function showMessageMenu(
  event: MouseEvent,
  chat: Chat,
  open: OpenConversation | undefined,
  item: MessageItem
): void {
  const { from, own, text, msgid } = item
  // Only a stored message with content can change while its menu is open.
  const watched = open && msgid !== undefined && !item.recalled ? open.live.session : ''
  const current = () => chat.messages.current(watched, item)
  const hasText = placeholderOf(item) === undefined && text !== ''
  const entries: MenuEntries = [
    ...(open && msgid !== undefined && !item.recalled
      ? [...changesOf(chat, open, item, msgid), ...referencesTo(chat, open, item)]
      : []),
    open?.isInOutbox(item) &&
      open.mayWrite && {
        label: t.common.edit,
        icon: icons.EditIcon,
        run: () => open.beginEdit(item)
      },
    hasText && {
      label: t.messageMenu.copy,
      icon: icons.CopyIcon,
      run: () => copyText(chat.notices, current().text)
    },
    !own && { label: t.messageMenu.profile, icon: icons.PersonIcon, run: () => showProfile(from) },
    !own &&
      from !== open?.peer && {
        label: t.common.writeTo(labelOf(from)),
        icon: icons.MessageIcon,
        run: () => goTo({ kind: 'user', name: from })
      },
    open && removalOf(chat, open, item)
  ]
  const useLabel = (): string => {
    useMessageOverlay(watched, msgid)
    return `${nameOf(from)}: ${previewOf({ ...item, ...current() })}`
  }
  if (entries.some(Boolean)) showMenu(event, useLabel, entries)
}

/** Scrolls to a message, or opens the thread or the main timeline that has it. */
export function showItem(chat: Chat, open: OpenConversation, item: MessageItem): void {
  const { root, session } = open.live
  if (item.thread?.root === root || item.msgid === root) void open.scrollTo(item.msgid!)
  else goTo(placeOfMessage(chat.uid, session, item))
}

export function openThread(
  chat: Chat,
  { live }: OpenConversation,
  { thread, msgid }: MessageItem
): void {
  goTo({ ...placeOfSession(chat.uid, live.session), thread: thread?.root ?? msgid })
}

function referencesTo(
  chat: Chat,
  { live: { session }, peer }: OpenConversation,
  item: MessageItem
) {
  const place = { ...placeOfMessage(chat.uid, session, item), with: peer && chat.uid }
  return [
    {
      label: t.messageMenu.save,
      icon: icons.ArchiveIcon,
      run: async () => (await import('../personal/lists.tsx')).save(chat, session, item.msgid!)
    },
    {
      label: t.later.remind,
      icon: icons.ClockIcon,
      run: () => showOverlay(<RemindDialog chat={chat} about={{ session, msgid: item.msgid! }} />)
    },
    {
      label: t.messageMenu.copyLink,
      icon: icons.AttachIcon,
      run: () => copyText(chat.notices, linkTo(place))
    }
  ]
}

export function toggleReaction(open: OpenConversation, item: MessageItem, emoji: string): void {
  const kind = open.hasReacted(item, emoji) ? 'unreact' : 'react'
  open.outbox.change({ kind, session: open.live.session, msgid: item.msgid!, emoji })
}

export function showReactions(chat: Chat, open: OpenConversation, item: MessageItem): void {
  const react = (emoji: string) => chat.notices.attempt(() => toggleReaction(open, item, emoji))
  showOverlay(<ReactDialog store={chat.drafts} onPick={react} />)
}

function changesOf(chat: Chat, open: OpenConversation, item: MessageItem, msgid: number) {
  const { live } = open
  const { group } = live.snapshot
  const forward = {
    label: t.messageMenu.forward,
    icon: icons.ForwardIcon,
    run: () => showOverlay(<ForwardDialog chat={chat} open={open} item={item} />)
  }
  if (!open.isActive.peek()) return [forward]
  const react = (emoji: string) => toggleReaction(open, item, emoji)
  const isPinned = open.isPinned(item)
  return [
    ...quickReactions.map(emoji => ({
      label: t.messageMenu.reactWith(emoji),
      symbol: emoji,
      isChecked: open.hasReacted(item, emoji),
      run: () => react(emoji)
    })),
    {
      label: t.messageMenu.moreReactions,
      symbol: '+',
      run: () => showReactions(chat, open, item)
    },
    open.mayWrite && {
      label: t.messageMenu.reply,
      icon: icons.ReplyIcon,
      run: () => {
        open.subject.value = { action: 'reply', item }
      }
    },
    open.mayWrite &&
      !live.root && {
        label: t.messageMenu.replyInThread,
        icon: icons.MessageIcon,
        run: () => openThread(chat, open, item)
      },
    open.mayWrite &&
      isChangeable(chat, item) &&
      !placeholderOf(item) && {
        label: t.common.edit,
        icon: icons.EditIcon,
        run: () => open.beginEdit(item)
      },
    forward,
    open.mayPin.peek() && {
      label: isPinned ? t.messageMenu.unpin : t.messageMenu.pin,
      icon: icons.PinIcon,
      run: () =>
        chat.outbox.change({ kind: isPinned ? 'unpin' : 'pin', session: live.session, msgid })
    },
    item.own &&
      item.thread?.broadcast !== false &&
      group !== undefined &&
      group.memberCount <= readByMembers && {
        label: t.messageMenu.readBy,
        icon: icons.CheckIcon,
        run: () => showOverlay(<ReadByDialog group={live.group!} item={item} />)
      }
  ]
}

/** True for the user's own message within the edit and recall window. */
export function isChangeable({ client }: Chat, { own, atMs }: MessageItem): boolean {
  return own && Date.now() - atMs < (client.editWindowMs ?? Number.POSITIVE_INFINITY)
}

function removalOf(chat: Chat, open: OpenConversation, item: MessageItem) {
  const { live } = open
  const { msgid, recalled } = item
  const look = { icon: icons.DeleteIcon, isDangerous: true }
  if (msgid === undefined) return { ...look, label: t.common.delete, run: () => open.discard(item) }
  // This applies even in a dissolved group.
  const { group } = live.snapshot
  if (live.group && group?.state !== 'member') return undefined
  const isAdmin = group !== undefined && group.role !== 'member'
  if (recalled || !(isChangeable(chat, item) || isAdmin)) return undefined
  const recall = () => chat.outbox.change({ kind: 'recall', session: live.session, msgid })
  const run = () => confirmAction(t.messageMenu.recallQuestion, recall)
  return { ...look, label: t.messageMenu.recall, run }
}
