import { useSignal } from '@preact/signals'
import { Bots, type Group, type GroupInfo, type GroupMember } from '@ringset/sdk/client'
import { useEffect, useRef } from 'preact/hooks'
import { botTexts } from '../../language/bot-texts.ts'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { isGuest, labelOf, loadNames, profileOf, searchedNames } from '../../model/people/names.ts'
import { bestMatches } from '../../text/completion.ts'
import { isolated } from '../../text/event-text.ts'
import { WebhooksDialog } from '../bots/webhooks.tsx'
import { copyText } from '../clipboard.ts'
import { blockItem } from '../conversation/conversation-menu.tsx'
import type { ConversationProps } from '../conversation/conversation-props.ts'
import { countText, untilText } from '../format.ts'
import { IconButton } from '../icon-button.tsx'
import * as icons from '../icons.tsx'
import { type MenuEntries, showMenu } from '../overlays/menu.tsx'
import { confirmAction, Dialog, showOverlay, useOverlay } from '../overlays/overlay.tsx'
import { Person } from '../overlays/profile-button.tsx'
import { goTo, linkTo } from '../page-state.ts'
import { useMemberSearch } from '../use-people-search.ts'
import { AddPeopleDialog, GroupSettingsDialog } from './group-forms.tsx'

/** The number of members shown initially, and added each time the user asks for more. */
const shownStep = 50
/** Member lists longer than this get a search field. */
const unsearchedMax = 10
/** The maximum number of results that the directory returns for one search. */
const searchedMax = 100
const hourMs = 3_600_000

interface PartProps {
  readonly chat: Chat
  readonly group: Group
  readonly info: GroupInfo
}

/** Shows a group's members, and the actions that the user's role allows. */
export function GroupDetails({ chat, open }: ConversationProps) {
  const { notices, close } = useOverlay()
  const { group: info, members } = open.snapshot.value
  const isActive = open.isActive.value
  useEffect(() => {
    if (!isActive) close()
    else if (!members) void notices.attempt(() => open.live.loadMembers())
  }, [isActive])
  if (!info) return null
  const group = open.live.group!
  const parts = { chat, group, info }
  const isAdmin = open.isAdmin.value && !isGuest()
  const mayAdd = isAdmin || (info.adding === 'members' && !isGuest())
  const uids = members?.map(({ uid }) => uid) ?? []
  return (
    <Dialog title={open.title.value}>
      {info.description && <p dir="auto">{info.description}</p>}
      {mayAdd && (
        <div class="buttons">
          <button
            type="button"
            class="secondary"
            onClick={() =>
              showOverlay(<AddPeopleDialog chat={chat} group={group} members={uids} />)
            }
          >
            <icons.PlusIcon /> {t.groupForms.addPeople}
          </button>
          {isAdmin && (
            <button
              type="button"
              class="secondary"
              onClick={() => showOverlay(<GroupSettingsDialog group={group} settings={info} />)}
            >
              <icons.EditIcon /> {t.group.settings}
            </button>
          )}
        </div>
      )}
      {info.requests.length > 0 && <Requests {...parts} />}
      <Members {...parts} open={open} />
      {mayAdd && <InvitationLink {...parts} />}
      {isAdmin && <Integrations {...parts} />}
      <Endings {...parts} />
    </Dialog>
  )
}

function Integrations({ chat, group }: PartProps) {
  return (
    <div class="buttons">
      <button
        type="button"
        class="secondary"
        onClick={() => showOverlay(<WebhooksDialog chat={chat} group={group.name} />)}
      >
        {botTexts().webhooks}
      </button>
    </div>
  )
}

function Requests({ chat, group, info }: PartProps) {
  const { notices } = chat
  return (
    <section aria-label={t.group.requests}>
      <h3>{t.group.requests}</h3>
      <ul>
        {info.requests.map(uid => (
          <Person key={uid} name={uid}>
            <IconButton
              icon={icons.CheckIcon}
              label={t.group.approve(labelOf(uid))}
              onClick={() => notices.attempt(() => group.add([uid]))}
            />
            <IconButton
              icon={icons.CloseIcon}
              label={t.group.decline(labelOf(uid))}
              onClick={() => notices.attempt(() => group.decline([uid]))}
            />
          </Person>
        ))}
      </ul>
    </section>
  )
}

function Members({ open, ...parts }: PartProps & ConversationProps) {
  const { members = [] } = open.snapshot.value
  const typed = useSignal('')
  const shownCount = useSignal(shownStep)
  const name = typed.value.trim()
  if (name !== '') loadNames(members.map(({ uid }) => uid))
  const hasMore = useMemberSearch(parts.chat, open, name, searchedMax)
  const found = name === '' ? members : bestMatches(members, ({ uid }) => searchedNames(uid), name)
  const shown = found.slice(0, shownCount.value)
  // The roles on offer depend on each member's state, which may have changed since it was cached.
  useEffect(() => {
    const { people } = parts.chat
    for (const { uid } of parts.info.role === 'owner' ? shown : []) {
      people.directory.evict(uid)
      void people.load(uid)
    }
  }, [shown.map(({ uid }) => uid).join()])
  return (
    <section aria-label={t.group.members}>
      <h3>
        {t.group.members} <span class="count">{countText(parts.info.memberCount)}</span>
      </h3>
      {members.length > unsearchedMax && (
        <input
          aria-label={t.group.findMember}
          placeholder={t.group.findMember}
          autocapitalize="none"
          onInput={event => {
            typed.value = event.currentTarget.value
          }}
        />
      )}
      <ul>
        {shown.map(member => {
          const { uid, role, mutedUntilMs } = member
          const isOwn = uid === parts.chat.uid
          const notes = [
            isOwn && t.group.notes.own,
            role !== 'member' && t.group.notes[role],
            mutedUntilMs > Date.now() && t.group.muted(untilText(mutedUntilMs))
          ]
          return (
            <Person key={uid} name={uid} note={notes.filter(Boolean).join(' · ')}>
              {!isOwn && (
                <IconButton
                  icon={icons.MoreIcon}
                  label={t.group.actionsFor(labelOf(uid))}
                  opensMenu
                  onClick={event => showMenu(event, labelOf(uid), actionsFor(member, parts))}
                />
              )}
            </Person>
          )
        })}
      </ul>
      {hasMore && found.length <= shownCount.value && <p class="hint">{t.directory.moreMatch}</p>}
      {found.length > shownCount.value && (
        <button
          type="button"
          class="text-button"
          onClick={() => {
            shownCount.value += shownStep
            if (name !== '' || shownCount.value + shownStep < members.length) return
            void parts.chat.notices.attempt(() => open.live.loadMoreMembers())
          }}
        >
          {t.group.showMore}
        </button>
      )}
    </section>
  )
}

function actionsFor(member: GroupMember, { chat, group, info }: PartProps): MenuEntries {
  const { uid, role } = member
  const isOwner = info.role === 'owner'
  const outranks = isOwner || (info.role === 'admin' && role === 'member')
  const { isBot, isGuest, state } = profileOf(uid) ?? {}
  const mayAdminister = !isGuest && state !== 'deactivated'
  const isMuted = member.mutedUntilMs > Date.now()
  const mute = (label: string, run: () => unknown) => ({ label, icon: icons.MutedIcon, run })
  const mutes = isMuted
    ? [mute(t.group.unmute, () => group.unmute([uid]))]
    : [
        mute(t.group.muteHour, () => group.mute([uid], { untilMs: Date.now() + hourMs })),
        mute(t.group.mute, () => group.mute([uid]))
      ]
  return [
    {
      label: t.common.writeTo(labelOf(uid)),
      icon: icons.MessageIcon,
      run: () => goTo({ kind: 'user', name: uid })
    },
    isOwner &&
      (role === 'admin' || mayAdminister) && {
        label: role === 'admin' ? t.group.makeMember : t.group.makeAdmin,
        icon: icons.ShieldIcon,
        run: () => group.setRole([uid], role === 'admin' ? 'member' : 'admin')
      },
    isOwner &&
      !(isBot || isGuest || state) && {
        label: t.group.makeOwner,
        icon: icons.ForwardIcon,
        run: () => confirmAction(t.group.newOwnerQuestion(labelOf(uid)), () => group.setOwner(uid))
      },
    ...(outranks ? mutes : []),
    blockItem(chat, uid),
    outranks && {
      label: t.group.remove,
      icon: icons.DeleteIcon,
      isDangerous: true,
      run: () => confirmAction(t.group.removeQuestion(labelOf(uid)), () => group.remove([uid]))
    }
  ]
}

function InvitationLink({ chat: { notices }, group, info }: PartProps) {
  // Invitation changes are not group events, so `info` does not track them.
  const code = useSignal(info.invitation?.code)
  const isChanged = useRef(false)
  const change = (request: () => Promise<string | undefined>) =>
    notices.attempt(async () => {
      code.value = await request()
      isChanged.current = true
    })
  useEffect(() => {
    void notices.attempt(async () => {
      const { invitation } = await group.info()
      // Ignore this response if the invitation was changed in the meantime.
      if (!isChanged.current) code.value = invitation?.code
    })
  }, [])
  const create = () => change(async () => (await group.invite()).code)
  const revoke = () => change(() => group.revokeInvitation().then(() => undefined))
  const link = code.value && linkTo({ kind: 'group', name: group.name, invitation: code.value })
  return (
    <section aria-label={t.group.invitation}>
      <h3>{t.group.invitation}</h3>
      <p class="hint">{t.group.invitationHint}</p>
      {link && (
        <input
          aria-label={t.group.invitationLink}
          readOnly
          value={link}
          onFocus={event => event.currentTarget.select()}
        />
      )}
      <div class="buttons">
        <button
          type="button"
          class="secondary"
          onClick={() => (link ? copyText(notices, link) : create())}
        >
          {link ? t.group.copyLink : t.group.createLink}
        </button>
        {link && (
          <button type="button" class="secondary" onClick={revoke}>
            {t.group.revokeLink}
          </button>
        )}
      </div>
    </section>
  )
}

/** Asks the cluster who inherits the group, and which webhooks stop. */
async function consequencesOfLeaving({ chat, group, info }: PartProps): Promise<string> {
  const [successor, webhooks] = await Promise.all([
    info.role === 'owner' ? group.successor() : undefined,
    info.role === 'member' ? [] : new Bots(chat.client).webhooks(group.name).catch(() => [])
  ])
  if (successor === '') return info.memberCount === 1 ? t.group.ending : t.group.endingForOthers
  const profile = successor && (await chat.people.directory.profile(successor).catch(() => {}))
  if (profile) chat.people.learn(profile)
  const heir = successor ? isolated(labelOf(successor)) : undefined
  const stopping = webhooks
    .filter(({ isActive, createdBy, managedBy = createdBy }) => isActive && managedBy === createdBy)
    .filter(({ createdBy }) => createdBy === chat.uid)
    .map(({ name }) => isolated(name))
  return [
    info.role === 'owner' && t.group.succession(heir),
    stopping.length > 0 && botTexts().stopping(stopping)
  ]
    .filter(Boolean)
    .join(' ')
}

function Endings(parts: PartProps) {
  const { chat, group, info } = parts
  const isOwner = info.role === 'owner'
  const leave = async (): Promise<void> =>
    confirmAction(t.group.leaveQuestion(await consequencesOfLeaving(parts)), () => group.leave())
  return (
    <div class="buttons endings">
      <button type="button" class="secondary danger" onClick={() => chat.notices.attempt(leave)}>
        {t.group.leave}
      </button>
      {isOwner && (
        <button
          type="button"
          class="secondary danger"
          onClick={() => confirmAction(t.group.dissolveQuestion, () => group.dissolve())}
        >
          {t.group.dissolve}
        </button>
      )}
    </div>
  )
}
