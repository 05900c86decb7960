import type { ConversationSettings, Patch } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { hasFeature, labelOf } from '../../model/people/names.ts'
import * as icons from '../icons.tsx'
import { lazyDialog } from '../lazy.tsx'
import { type MenuEntries, type MenuItem, showMenu } from '../overlays/menu.tsx'
import { confirmAction, showOverlay } from '../overlays/overlay.tsx'
import { showProfile } from '../overlays/profile-button.tsx'
import { returnToList } from '../page-state.ts'
import { showView } from '../sidebar/shown-view.ts'

const RetentionDialog = lazyDialog(
  async () => (await import('../overlays/retention-dialog.tsx')).RetentionDialog
)

const LevelDialog = lazyDialog(async () => (await import('../personal/levels.tsx')).LevelDialog)
const DateDialog = lazyDialog(async () => (await import('../search/date-dialog.tsx')).DateDialog)

export function showDates(chat: Chat, session: string): void {
  showOverlay(<DateDialog chat={chat} session={session} />)
}

interface Target {
  readonly session: string
  /** Empty or undefined for a group. */
  readonly peer: string | undefined
  readonly settings: ConversationSettings
  /** False before the first message: there is nothing to set yet. */
  readonly isListed: boolean
}

/** Shows the menu with the user's personal settings for a conversation. */
export function showConversationMenu(event: MouseEvent, chat: Chat, target: Target): void {
  const { peer, isListed } = target
  const profile = !!peer && {
    label: t.messageMenu.profile,
    icon: icons.PersonIcon,
    run: () => showProfile(peer)
  }
  const entries = [
    profile,
    ...(isListed ? settingsOf(chat, target) : []),
    !!peer && peer !== chat.uid && blockItem(chat, peer)
  ]
  if (entries.some(Boolean)) showMenu(event, t.conversationMenu.title, entries)
}

function settingsOf(chat: Chat, { session, settings }: Target): MenuEntries {
  const { muted, pinned, archived } = settings
  const update = (change: Patch<ConversationSettings>) =>
    chat.client.updateSettings(session, change)
  /** Closes the conversation first, or it would immediately be marked as read again. */
  const closeAndUpdate = (change: Patch<ConversationSettings>) => {
    const open = chat.open.peek()
    if (open?.kind === 'conversation' && open.live.session === session) returnToList()
    return update(change)
  }
  const texts = t.conversationMenu
  const search = (hasFiles: boolean) => () =>
    showView({ kind: 'search', words: '', range: { in: session, hasFiles } })
  const clear = () => chat.client.clear(session)
  const listed = chat.conversations.of(session)
  const isUnread = listed && (settings.markedUnread || chat.countsOf(listed).unread > 0)
  return [
    (muted || listed?.notify !== 'nothing') && {
      label: muted ? texts.unmute : texts.mute,
      icon: muted ? icons.BellIcon : icons.MutedIcon,
      run: () => update({ muted: !muted })
    },
    {
      label: texts.notifications,
      icon: icons.SettingsIcon,
      run: () => showOverlay(<LevelDialog chat={chat} session={session} />)
    },
    {
      label: chat.finder.wantsSections.peek()
        ? texts[pinned ? 'unstar' : 'star']
        : texts[pinned ? 'unpin' : 'pin'],
      icon: icons.PinIcon,
      run: () => update({ pinned: !pinned })
    },
    isUnread && {
      label: texts.markRead,
      icon: icons.CheckIcon,
      run: () => chat.client.markConversationRead(session)
    },
    !settings.markedUnread && {
      label: texts.markUnread,
      icon: icons.MessageIcon,
      run: () => closeAndUpdate({ markedUnread: true })
    },
    {
      label: archived ? texts.unarchive : texts.archive,
      icon: icons.ArchiveIcon,
      run: () => (archived ? update({ archived: false }) : closeAndUpdate({ archived: true }))
    },
    { label: t.search.title, icon: icons.SearchIcon, run: search(false) },
    { label: t.search.files, icon: icons.AttachIcon, run: search(true) },
    { label: t.search.date, icon: icons.CalendarIcon, run: () => showDates(chat, session) },
    hasFeature('disappearingMessages') && {
      label: t.retention.title,
      icon: icons.ClockIcon,
      run: () => showOverlay(<RetentionDialog chat={chat} session={session} />)
    },
    {
      label: texts.clear,
      icon: icons.DeleteIcon,
      isDangerous: true,
      run: () => confirmAction(texts.clearQuestion, clear)
    }
  ]
}

export function blockItem({ contacts }: Chat, uid: string): MenuItem {
  const icon = icons.BlockIcon
  if (contacts.blocked.peek().has(uid)) {
    return { label: t.conversationMenu.unblock, icon, run: () => contacts.setBlocked(uid, false) }
  }
  const run = () =>
    confirmAction(t.conversationMenu.blockQuestion(labelOf(uid)), () =>
      contacts.setBlocked(uid, true)
    )
  return { label: t.conversationMenu.block, icon, isDangerous: true, run }
}
