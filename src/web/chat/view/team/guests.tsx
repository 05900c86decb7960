import { useSignal } from '@preact/signals'
import { type Guest, type GuestAccess, type RingsetError, Team } from '@ringset/sdk/client'
import { useEffect } from 'preact/hooks'
import { guestTexts } from '../../language/guest-texts.ts'
import { locale, t } from '../../language/language.ts'
import { teamTexts } from '../../language/team-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { PageError } from '../../model/explanation.ts'
import { isolated } from '../../text/event-text.ts'
import { dayOf, endOfDay } from '../../text/last-day.ts'
import { Lock } from '../group/audience.tsx'
import { PeopleField, typedUser, uidsIn } from '../group/people-field.tsx'
import { TextField } from '../overlays/fields.tsx'
import { confirmAction, Dialog, showOverlay, useOverlay } from '../overlays/overlay.tsx'
import { useRead } from '../personal/lists.tsx'
import {
  explainRevocation,
  ItemButton,
  OutcomeList,
  outcomeOf,
  outcomesOf,
  reasonOf,
  useSubmit
} from './outcomes.tsx'

/** The cluster's limit on the time until a guest's access expires. */
const expiryMaxMs = 3_650 * 86_400_000

interface Props {
  readonly chat: Chat
}

interface Changing extends Props {
  onChange(): Promise<void>
}

/** Invites guests, and lists them. */
export function GuestsDialog({ chat }: Props) {
  const { notices } = useOverlay()
  const texts = guestTexts()
  const listed = useSignal<Awaited<ReturnType<Team['guests']>> | undefined>(undefined)
  const load = async (before?: typeof listed.value): Promise<void> => {
    const page = await new Team(chat.client).guests(before?.next)
    const guests = [...(before?.guests ?? []), ...page.guests]
    listed.value = { ...page, guests, isPartial: page.isPartial || before?.isPartial === true }
  }
  useEffect(() => void notices.attempt(load), [])
  const onChange = (): Promise<void> => {
    chat.guestGroups.renew()
    return load()
  }
  const { guests, next, isPartial } = listed.value ?? {}
  return (
    <Dialog title={t.team.guests} class="team">
      <InviteForm chat={chat} onChange={onChange} />
      <section class="guest-list">
        <h3>{texts.present}</h3>
        <ul>
          {guests?.map(guest => (
            <GuestItem key={guest.uid} chat={chat} guest={guest} onChange={onChange} />
          ))}
        </ul>
        <p class="hint" role="status">
          {isPartial ? teamTexts().partial : guests?.length === 0 && !next && texts.none}
        </p>
        {next && (
          <button
            type="button"
            class="text-button"
            onClick={() => notices.attempt(() => load(listed.value))}
          >
            {teamTexts().more}
          </button>
        )}
      </section>
    </Dialog>
  )
}

/**
 * An untouched date leaves the expiry as it is. Read back in another time zone, it would be another
 * time.
 */
function accessOf(values: FormData, guest?: Guest) {
  const lastDay = `${values.get('lastDay')}`
  const untilMs = lastDay === lastDayOf(guest) ? undefined : endOfDay(lastDay)
  if (untilMs && untilMs > Date.now() + expiryMaxMs) throw new PageError(teamTexts().badExpiry)
  return { groups: values.getAll('groups').map(String), untilMs }
}

const lastDayOf = (guest?: Guest): string => (guest?.untilMs ? dayOf(guest.untilMs - 1) : '')

async function invite(chat: Chat, label: string, access: GuestAccess, name?: string) {
  const link = await new Team(chat.client).inviteGuest(label, access, name).catch(error => {
    throw new PageError(reasonOf(error, teamTexts().hasAccount))
  })
  outcomesOf(chat, 'guests').add(outcomeOf(label, link), link.uid)
}

function InviteForm({ chat, onChange }: Changing) {
  const texts = guestTexts()
  const hasPasswords = chat.people.own.value?.mayInvite
  const count = useSignal(0)
  const form = useSubmit(async (values, element) => {
    const label = typedUser(`${values.get('user')}`).name
    const name = `${values.get('name') ?? ''}`.trim() || undefined
    const access = accessOf(values)
    if (access.groups.length === 0) throw new PageError(texts.chooseGroup)
    await invite(chat, label, access, name)
    element.reset()
    count.value++
    await onChange()
  })
  return (
    <form {...form}>
      <TextField
        label={hasPasswords ? texts.person : texts.address}
        name="user"
        hint={texts.about}
        required
        autofocus
      />
      {hasPasswords && <TextField label={t.accounts.fullName} name="name" maxLength={64} />}
      <AccessFields key={count.value} chat={chat} hint={texts.keptLastDayHint} />
      <div class="buttons">
        <button type="submit" class="primary">
          {texts.invite}
        </button>
        <button
          type="button"
          class="secondary"
          onClick={() => showOverlay(<DemoteDialog chat={chat} onChange={onChange} />)}
        >
          {texts.demote}
        </button>
      </div>
      <OutcomeList outcomes={outcomesOf(chat, 'guests')} />
    </form>
  )
}

/** @param guest the guest whose access is being changed. */
function AccessFields({ chat, guest, hint }: Props & { guest?: Guest; hint?: string }) {
  const texts = guestTexts()
  const own = new Map(
    chat.conversations.items.value.flatMap(({ group }) =>
      group?.state === 'member' && !group.dissolved ? [[group.name, group] as const] : []
    )
  )
  const present = guest?.groups ?? []
  const titleOf = (name: string): string => own.get(name)?.title || name
  const groups = [...new Set([...present, ...own.keys()])].sort((a, b) =>
    titleOf(a).localeCompare(titleOf(b))
  )
  const chosen = useSignal<string[]>([])
  return (
    <>
      <fieldset
        class="guest-groups"
        onChange={({ currentTarget }) => {
          chosen.value = new FormData(currentTarget.form!).getAll('groups').map(String)
        }}
      >
        <legend>{texts.groups}</legend>
        <div>
          {groups.map(name => (
            <label key={name}>
              <input
                type="checkbox"
                name="groups"
                value={name}
                defaultChecked={present.includes(name)}
              />
              <bdi>{titleOf(name)}</bdi>
              {own.has(name) && <Lock group={own.get(name)!} />}
            </label>
          ))}
        </div>
      </fieldset>
      <div class="guest-history" aria-live="polite">
        {chosen.value
          .filter(name => !present.includes(name))
          .map(name => (
            <HistoryNote key={name} chat={chat} name={name} />
          ))}
      </div>
      <label class="field">
        {texts.lastDay}
        <input
          name="lastDay"
          type="date"
          min={guest?.state === 'expired' ? undefined : dayOf(Date.now())}
          defaultValue={lastDayOf(guest)}
        />
        <span class="hint">{hint ?? texts.lastDayHint}</span>
      </label>
    </>
  )
}

/** Shows whether a new guest can read a group's history. It also warns while that is unknown. */
function HistoryNote({ chat, name }: Props & { readonly name: string }) {
  const history = useRead(() => chat.client.group(name).info(), [name])?.value?.history
  return <p>{guestTexts().history[history ?? 'unknown'](isolated(chat.groups.titleOf(name)))}</p>
}

function DemoteDialog({ chat, onChange }: Changing) {
  const texts = guestTexts()
  const { close } = useOverlay()
  const form = useSubmit(async values => {
    const access = accessOf(values)
    if (access.groups.length === 0) throw new PageError(texts.chooseGroup)
    for (const uid of await uidsIn(chat, `${values.get('people')}`)) {
      await new Team(chat.client).demoteMember(uid, access).catch((error: RingsetError) => {
        throw error.code === 'FORBIDDEN' ? new PageError(texts.hasRole) : error
      })
    }
    await onChange()
    close()
  })
  return (
    <Dialog title={texts.demote} class="team">
      <form {...form}>
        <PeopleField chat={chat} label={t.groupForms.people} except={[chat.uid]} required />
        <AccessFields chat={chat} />
        <p>{texts.demoteWarning}</p>
        <div class="buttons">
          <button type="submit" class="primary danger">
            {texts.confirmDemote}
          </button>
        </div>
      </form>
    </Dialog>
  )
}

function GuestItem({ chat, guest, onChange }: Changing & { readonly guest: Guest }) {
  const texts = guestTexts()
  const { notices } = useOverlay()
  const { uid, userName = uid, state, untilMs, groups } = guest
  const name = guest.name || userName
  const lastDay = new Date(untilMs - 1).toLocaleDateString(locale.value, { dateStyle: 'medium' })
  const facts = [
    state !== 'active' && texts.states[state],
    guest.isLinkExpired && teamTexts().linkExpired,
    untilMs === 0 ? texts.endless : texts.until(lastDay),
    groups.map(group => isolated(chat.groups.titleOf(group))).join(', ')
  ]
  const promote = async (): Promise<void> => {
    await new Team(chat.client).promoteGuest(uid)
    await onChange()
  }
  const revoke = async (): Promise<void> => {
    await new Team(chat.client).revokeInvitation(uid).catch(explainRevocation)
    outcomesOf(chat, 'guests').remove(uid)
    await onChange()
  }
  const { newLink, revoke: revokeVerb, revokeQuestion } = teamTexts()
  const button = (verb: string, onClick: () => unknown) => (
    <ItemButton verb={verb} name={name} onClick={onClick} />
  )
  return (
    <li>
      <p>
        <b dir="auto">{name}</b> {name !== userName && <bdi class="hint">{userName}</bdi>}
      </p>
      <p class="hint">{facts.filter(Boolean).join(' · ')}</p>
      <div class="buttons">
        {button(texts.change, () =>
          showOverlay(<AccessDialog chat={chat} guest={guest} onChange={onChange} />)
        )}
        {button(texts.promote, () => confirmAction(texts.promoteQuestion(isolated(name)), promote))}
        {state === 'invited' &&
          groups.length > 0 &&
          button(newLink, () =>
            notices.attempt(() => invite(chat, userName, { groups }).then(onChange))
          )}
        {state === 'invited' &&
          button(revokeVerb, () => confirmAction(revokeQuestion(isolated(name)), revoke))}
      </div>
    </li>
  )
}

function AccessDialog({ chat, guest, onChange }: Changing & { readonly guest: Guest }) {
  const { close } = useOverlay()
  const form = useSubmit(async values => {
    const { groups, untilMs } = accessOf(values, guest)
    if (untilMs && untilMs <= Date.now()) throw new PageError(teamTexts().guestExpired)
    await new Team(chat.client).updateGuest(guest.uid, {
      untilMs,
      groups: groups.filter(name => !guest.groups.includes(name)),
      removedGroups: guest.groups.filter(name => !groups.includes(name))
    })
    await onChange()
    close()
  })
  return (
    <Dialog title={guest.name || guest.uid} class="team">
      <form {...form}>
        <AccessFields chat={chat} guest={guest} />
        <div class="buttons">
          <button type="submit" class="primary">
            {t.common.save}
          </button>
        </div>
      </form>
    </Dialog>
  )
}
