import { useComputed } from '@preact/signals'
import { p2pSession } from '@ringset/sdk/client'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { unreadOf } from '../../model/conversation-list.ts'
import type { Destination } from '../../model/destination.ts'
import type { Folder } from '../../model/finder.ts'
import { isGuest, labelOf, nameOf, teamName } from '../../model/people/names.ts'
import type { NamedGroup } from '../../model/search/groups.ts'
import { hasOperators } from '../../model/search/query.ts'
import { isolated } from '../../text/event-text.ts'
import { Avatar, Name } from '../avatar.tsx'
import { CallButtons } from '../calls/call-buttons.tsx'
import { catchUp } from '../conversation/catch-up-bar.tsx'
import { IconButton } from '../icon-button.tsx'
import {
  ArchiveIcon,
  BackIcon,
  CheckIcon,
  ClockIcon,
  EditIcon,
  MessageIcon,
  MoreIcon,
  PeopleIcon,
  PlusIcon,
  Rings,
  RoomIcon,
  SearchIcon,
  SettingsIcon
} from '../icons.tsx'
import { lazyDialog } from '../lazy.tsx'
import { showMenu } from '../overlays/menu.tsx'
import { showOverlay } from '../overlays/overlay.tsx'
import {
  addressOf,
  goTo,
  hasKeyboard,
  isNarrow,
  placeInAddress,
  signInQuery
} from '../page-state.ts'
import type { SectionProps } from '../settings/section-props.ts'
import { showSettings } from '../settings/settings.tsx'
import { markAllRead } from '../shortcuts.tsx'
import { FirstSteps, memberSteps, newGroupStep, teamSteps } from '../team/first-steps.tsx'
import { ConversationItem, DraftItem, RoomItem } from './conversation-item.tsx'
import { Sections, useSections } from './sections.tsx'
import { closeView, showView, sideView } from './shown-view.ts'
import { SideView } from './side-view.tsx'
import { UnreadSign } from './unread-sign.tsx'

const OpenPlaceDialog = lazyDialog(
  async () => (await import('../group/group-forms.tsx')).OpenPlaceDialog
)
const PeopleDialog = lazyDialog(
  async () => (await import('../overlays/people-dialog.tsx')).PeopleDialog
)

export function Sidebar({ account, chat }: SectionProps) {
  const { uid } = chat
  const isSearch = sideView.value?.kind === 'search'
  const showsView = isSearch || (sideView.value !== undefined && chat.finder.name.value === '')
  const held = chat.later.items.value.filter(({ error }) => error).length
  const hasSections = useSections(chat)
  return (
    <section
      class={hasSections ? 'sidebar dense' : 'sidebar'}
      role={isNarrow.value ? 'main' : 'complementary'}
    >
      <header>
        <Rings />
        <h1 dir="auto" title={teamName()}>
          {teamName()}
        </h1>
        {!hasTeamName(chat) && (
          <a
            class="text-button"
            href={signInQuery}
            target="_blank"
            rel="noopener"
            title={t.list.addUserHint}
          >
            {t.list.addUser}
          </a>
        )}
        {chat.people.own.value?.canSearch && (
          <IconButton
            icon={PeopleIcon}
            label={t.directory.people}
            onClick={() => showOverlay(<PeopleDialog chat={chat} />)}
          />
        )}
        <IconButton
          icon={SearchIcon}
          label={t.search.title}
          onClick={() => showView({ kind: 'search', words: '' })}
        />
        <IconButton
          icon={MoreIcon}
          label={t.team.menu}
          opensMenu
          onClick={event => showTeamMenu(event, chat)}
        />
      </header>
      <FinderField chat={chat} isHidden={isSearch} />
      {!isSearch && <OwnLists chat={chat} />}
      {!showsView && <Conversations account={account} chat={chat} />}
      {!showsView && <UnreadSign chat={chat} />}
      <SideView chat={chat} isHidden={!showsView} />
      <FirstSteps chat={chat} />
      <footer>
        <Avatar name={uid} />
        <span class="own-name" dir="auto">
          {nameOf(uid)}
        </span>
        {isGuest() && <span class="guest-label">{t.team.guest}</span>}
        <CallButtons chat={chat} place={p2pSession(uid, uid)} />
        <IconButton
          icon={ClockIcon}
          class={held > 0 ? 'needs-attention' : ''}
          label={held > 0 ? `${t.later.title}: ${t.connection.notSent(held)}` : t.later.title}
          onClick={() => showView({ kind: 'later' })}
        />
        <button type="button" class="secondary" onClick={() => showSettings({ account, chat })}>
          <SettingsIcon />
          {t.settings.title}
        </button>
      </footer>
    </section>
  )
}

function OwnLists({ chat }: { readonly chat: Chat }) {
  const counts = {
    threads: chat.unreadReplies.value,
    mentions: chat.unreadMentions.value,
    saved: 0
  }
  return (
    <p class="own-lists">
      {(['threads', 'mentions', 'saved'] as const).map(kind => (
        <button
          type="button"
          key={kind}
          class="folder"
          aria-pressed={sideView.value?.kind === kind}
          onClick={() => (sideView.peek()?.kind === kind ? closeView() : showView({ kind }))}
        >
          {t.ownLists[kind]}{' '}
          {counts[kind] > 0 && (
            <span class="badge">{counts[kind] > 99 ? '99+' : counts[kind]}</span>
          )}
        </button>
      ))}
      {/* Its space is reserved, so that nothing moves when it appears. */}
      <button
        type="button"
        class="unread-actions"
        data-shown={chat.catchUp.stops.value.length > 0}
        onClick={() => catchUp(chat)}
      >
        {t.catchUp.start}
        <BackIcon />
      </button>
    </p>
  )
}

const arrowSteps: Record<string, number> = { ArrowUp: -1, ArrowDown: 1 }

/** Arrow keys move through the field and the conversations below it. */
function moveFocus(event: KeyboardEvent): void {
  const step = arrowSteps[event.key]
  if (step === undefined) return
  const stops = [...document.querySelectorAll<HTMLElement>('.finder input, .sidebar nav a')]
  const at = stops.indexOf(event.target as HTMLElement)
  if (at < 0) return
  event.preventDefault()
  stops[at + step]?.focus()
}

function openFound({ finder }: Chat, place: Destination): void {
  finder.text = ''
  // Clear the field now, because a new composer does not take focus from a non-empty field.
  document.querySelector<HTMLInputElement>('.finder input')!.value = ''
  goTo(place)
  // Focus explicitly, because the conversation may already be open.
  if (hasKeyboard.matches) focusComposer()
}

function findInMessages({ finder }: Chat): void {
  showView({ kind: 'search', words: finder.name.peek() })
  finder.text = ''
}

function focusComposer(): void {
  document.querySelector<HTMLElement>('.composer textarea')?.focus()
}

/**
 * Whether the team has a name. If so, it replaces the *Switch user* link, which moves to the menu.
 */
const hasTeamName = (chat: Chat): boolean => chat.people.teamName.value !== ''

const switchUser = () => ({
  label: t.list.addUser,
  icon: PeopleIcon,
  run: () => void open(signInQuery, '_blank', 'noopener')
})

function showNewMenu(event: MouseEvent, chat: Chat): void {
  const ofMembers = [
    newGroupStep(chat),
    memberSteps(chat)[0] ?? {
      label: t.groupForms.open.group.title,
      icon: SearchIcon,
      run: () => showOverlay(<OpenPlaceDialog chat={chat} kind="group" />)
    },
    {
      label: t.groupForms.open.room.title,
      icon: RoomIcon,
      run: () => showOverlay(<OpenPlaceDialog chat={chat} kind="room" />)
    }
  ]
  showMenu(event, t.group.menu, [
    ...(isGuest() ? [] : ofMembers),
    {
      label: t.list.notes,
      icon: EditIcon,
      run: () => goTo({ kind: 'user', name: chat.uid })
    }
  ])
}

function showTeamMenu(event: MouseEvent, chat: Chat): void {
  // The user's permissions may arrive while the menu is open.
  showMenu(event, t.team.menu, () => [
    ...teamSteps(chat),
    { label: t.list.markAllRead, icon: CheckIcon, run: () => markAllRead(chat) },
    hasTeamName(chat) && switchUser()
  ])
}

/** The search field, which both finds conversations and starts new ones. */
function FinderField({ chat, isHidden }: { readonly chat: Chat; readonly isHidden: boolean }) {
  const { finder } = chat
  const onSubmit = (event: Event): void => {
    event.preventDefault()
    if (hasOperators(finder.text)) findInMessages(chat)
    else finder.submit()
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    moveFocus(event)
    if (event.key !== 'Escape') return
    finder.text = ''
    focusComposer()
  }
  const field = useRef<HTMLInputElement>(null)
  const submitted = finder.submitted.value
  useLayoutEffect(() => {
    if (submitted !== undefined) openFound(chat, submitted)
  }, [submitted])
  useLayoutEffect(() => {
    if (hasKeyboard.matches && placeInAddress.peek() === undefined) field.current!.focus()
  }, [])
  return (
    <form class="finder" hidden={isHidden} onSubmit={onSubmit}>
      <input
        ref={field}
        type="text"
        dir="auto"
        value={finder.text}
        onInput={event => {
          finder.text = event.currentTarget.value
        }}
        onKeyDown={onKeyDown}
        onBlur={() => finder.cancelSubmit()}
        aria-label={t.list.find}
        aria-keyshortcuts="Control+K Meta+K"
        placeholder={t.list.findPlaceholder}
        autocomplete="off"
        autocapitalize="none"
        spellcheck={false}
      />
      <IconButton
        icon={PlusIcon}
        label={t.group.menu}
        opensMenu
        onClick={event => showNewMenu(event, chat)}
      />
    </form>
  )
}

function Conversations({ account, chat }: SectionProps) {
  const { finder } = chat
  const name = finder.name.value
  const olderUnread = finder.olderUnread.value
  const isMainList = name === '' && finder.folder.value === 'chats'
  // Joined into one string, so that typing does not re-render the list.
  const keys = useComputed(() => chat.draftSessions().join('\n')).value
  const drafted = isMainList && keys !== '' ? keys.split('\n') : []
  const others = [
    ...(isMainList ? chat.rooms.value : []).map(open => (
      <RoomItem key={`room ${open.room.name}`} chat={chat} open={open} />
    )),
    ...drafted.map(key => <DraftItem key={`draft ${key}`} chat={chat} placeKey={key} />)
  ]
  const { openGroups, chosen } = finder.found.value
  const groupItems = openGroups.map(group => (
    <OpenGroupItem key={group.name} chat={chat} group={group} />
  ))
  // Put the result that Enter opens on the first line.
  const leading = Number(chosen?.kind === 'group' && chosen.name === openGroups[0]?.name)
  return (
    <nav aria-label={t.list.title} onKeyDown={moveFocus}>
      {name === '' && <Folders chat={chat} />}
      {finder.hasSections.value ? (
        <Sections account={account} chat={chat} others={others} />
      ) : (
        <ul class={name === '' ? undefined : 'found'}>
          {others}
          {groupItems.slice(0, leading)}
          {finder.shown.value.map(conversation => (
            <ConversationItem key={conversation.session} chat={chat} conversation={conversation} />
          ))}
          {groupItems.slice(leading)}
          {finder.found.value.newPeers.map(uid => (
            <NewConversation key={uid} chat={chat} uid={uid} />
          ))}
        </ul>
      )}
      {name !== '' && (
        <button type="button" class="text-button" onClick={() => findInMessages(chat)}>
          {t.list.findInMessages}
        </button>
      )}
      {finder.hasOlder.value && (
        <button type="button" class="text-button" onClick={() => finder.showOlder()}>
          {t.list.showOlder(olderUnread)}
        </button>
      )}
      <Hint chat={chat} />
    </nav>
  )
}

function NewConversation({ chat, uid }: { readonly chat: Chat; readonly uid: string }) {
  const place: Destination = { kind: 'user', name: uid }
  // The typed name, which may be a uid without a profile.
  const isTyped = !chat.people.known(uid)
  const label =
    uid === chat.uid ? t.list.notes : t.common.writeTo(isTyped ? isolated(uid) : labelOf(uid))
  return (
    <li>
      <a
        class="new-conversation"
        href={addressOf(place)}
        title={label}
        onClick={() => openFound(chat, place)}
      >
        <Avatar name={uid} isPlain={isTyped} />
        {isTyped || uid === chat.uid ? <span>{label}</span> : <Name uid={uid} />}
      </a>
    </li>
  )
}

function OpenGroupItem({ chat, group }: { readonly chat: Chat; readonly group: NamedGroup }) {
  const place: Destination = { kind: 'group', name: group.name }
  const title = group.title || group.name
  return (
    <li>
      <a class="conversation-item" href={addressOf(place)} onClick={() => openFound(chat, place)}>
        <Avatar name={title} kind="group" />
        <span class="name" dir="auto">
          {title}
        </span>
        <span class="preview">{t.search.openGroup}</span>
      </a>
    </li>
  )
}

const folderIcons = { requests: MessageIcon, archived: ArchiveIcon }

/** Shows a button for each non-empty folder, or a button that closes the current folder. */
function Folders({ chat: { finder } }: { readonly chat: Chat }) {
  const shown = finder.folder.value
  const folders = finder.folders.value
  const show = (folder: Folder): void => {
    finder.folder.value = folder
  }
  const isEmpty = folders[shown].length === 0
  useLayoutEffect(() => {
    if (isEmpty) show('chats')
  }, [isEmpty])
  return (['requests', 'archived'] as const).map(folder => {
    const Icon = folderIcons[folder]
    const isShown = folder === shown
    const unread = unreadOf(folders[folder])
    if (folders[folder].length === 0 || !(isShown || shown === 'chats')) return null
    return (
      <button
        type="button"
        key={folder}
        class="folder"
        aria-expanded={isShown}
        onClick={() => show(isShown ? 'chats' : folder)}
      >
        {isShown ? <BackIcon /> : <Icon />}
        <span>{t.list.folders[folder]}</span>
        <span class={folder === 'requests' || unread > 0 ? 'badge' : 'count'}>
          {unread > 0 ? t.list.unreadCount(unread) : folders[folder].length}
        </span>
      </button>
    )
  })
}

/** Explains why the list is empty or incomplete. */
function Hint({ chat }: { readonly chat: Chat }) {
  const { conversations, finder } = chat
  const isConnected = chat.connection.status.value.state === 'connected'
  if (conversations.failed.value && isConnected) {
    return (
      <p class="hint">
        {t.list.notLoaded}
        <button type="button" class="text-button" onClick={() => conversations.refresh()}>
          {t.common.tryAgain}
        </button>
      </p>
    )
  }
  if (!conversations.loaded.value) {
    if (finder.shown.value.length > 0) return null
    const text = isConnected ? t.common.loading : t.list.notConnected
    return <p class="hint late">{text}</p>
  }
  if (finder.isSearching.value) {
    const text = isConnected ? t.common.searching : t.list.searchWaits
    return <p class="hint late">{text}</p>
  }
  if (finder.isPartial) return <p class="hint">{t.directory.partial}</p>
  if (finder.hasMorePeople) return <p class="hint">{t.directory.moreMatch}</p>
  const { newPeers, openGroups } = finder.found.value
  const name = finder.name.value
  if (finder.shown.value.length + newPeers.length + openGroups.length > 0 || hasOperators(name))
    return null
  if (name === '' && conversations.items.value.length + chat.rooms.value.length > 0) return null
  const noMatch = chat.people.own.value?.refusesUnknownUsers
    ? t.directory.noMatch
    : t.list.invalidName
  return <p class="hint">{name === '' ? t.list.empty : noMatch}</p>
}
