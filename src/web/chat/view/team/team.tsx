import { signal, useSignal } from '@preact/signals'
import {
  Onboarding,
  type OpenGroup,
  type RingsetError,
  randomSecret,
  Team
} from '@ringset/sdk/client'
import { useEffect, useMemo, useRef } from 'preact/hooks'
import { locale, t } from '../../language/language.ts'
import { isGivenName, teamTexts } from '../../language/team-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { explanation, PageError } from '../../model/explanation.ts'
import { isolated } from '../../text/event-text.ts'
import { inviteesMax, inviteesOf } from '../../text/invitees.ts'
import { Avatar } from '../avatar.tsx'
import { copyText } from '../clipboard.ts'
import { OpenPlaceDialog } from '../group/group-forms.tsx'
import { CheckIcon } from '../icons.tsx'
import { TextField } from '../overlays/fields.tsx'
import { Dialog, FormDialog, showOverlay, useOverlay } from '../overlays/overlay.tsx'
import { goTo } from '../page-state.ts'
import { arrival, chosenName } from '../sign-in/arrival.ts'
import { acceptLink, leaveIfInvalid, NewPassword, newPasswordOf } from '../sign-in/new-password.tsx'
import { type MethodProps, SignInForm } from '../sign-in/sign-in-form.tsx'
import { InviteePreview } from './invitee-preview.tsx'
import './team.css'

interface Props {
  readonly chat: Chat
}

const typingPauseMs = 250
const daySeconds = 86_400

const nameLength = 64

async function nameTeam({ client, people }: Chat, name: string, ifNew: boolean): Promise<void> {
  const isChanged = await new Team(client).setName(name, { ifNew })
  if (isChanged) people.setOwn({ ...people.own.peek()!, teamName: name })
}

/** Sets up the team. Has no effect unless this is the cluster's first user. */
export function setUpTeam(chat: Chat): Promise<void> {
  const [firstName = ''] = (chosenName.peek() ?? chat.people.own.peek()!).name.split(' ')
  return nameTeam(chat, teamTexts().teamOf([...firstName].slice(0, 24).join('')), true)
}

/** Counts the invitations and team links created on this page, so that the steps are refreshed. */
const invitations = signal(0)

interface StepsProps extends Props {
  /** The steps: naming the team, inviting people and creating a group. */
  readonly steps: readonly { readonly label: string; run(): unknown }[]
}

/** The first steps of an administrator. Their check marks are derived from the cluster's state. */
export function AdministratorSteps({ chat, steps }: StepsProps) {
  const hasInvited = useSignal<boolean | undefined>(undefined)
  const isConnected = chat.connection.status.value.state === 'connected'
  useEffect(() => {
    const others = chat.people.directory
      .list()
      .then(({ profiles }) => profiles.filter(({ uid, isBot }) => uid !== chat.uid && !isBot))
    const links = new Team(chat.client).links().then(({ links }) => links)
    void Promise.allSettled([others, links]).then(answers => {
      const isFound = answers.some(
        answer => answer.status === 'fulfilled' && answer.value.length > 0
      )
      hasInvited.value ||= isFound
    })
  }, [invitations.value, isConnected])
  const { teamName } = chat.people.own.value!
  const ticks = [
    teamName !== undefined && !isGivenName(teamName),
    hasInvited.value,
    chat.conversations.items.value.some(({ group }) => group && group.name !== 'general')
  ]
  if (hasInvited.value === undefined || ticks.every(Boolean)) return null
  return (
    <section class="first-steps hint">
      <h2>{t.team.firstSteps}</h2>
      <ol>
        {steps.map(({ label, run }, at) => (
          <li key={label}>
            <button type="button" class="text-button" onClick={run}>
              {label}
            </button>
            {ticks[at] && (
              <span role="img" aria-label={teamTexts().done}>
                <CheckIcon />
              </span>
            )}
          </li>
        ))}
      </ol>
    </section>
  )
}

export function NameDialog({ chat }: Props) {
  return (
    <FormDialog
      title={t.team.rename}
      action={t.common.save}
      onSubmit={({ name = '' }) => nameTeam(chat, name.trim(), false)}
    >
      <TextField
        label={t.common.name}
        name="name"
        hint={teamTexts().nameHint}
        defaultValue={chat.people.own.peek()?.teamName ?? ''}
        maxLength={nameLength}
        required
        autofocus
      />
    </FormDialog>
  )
}

/** The directory of open groups. */
export function GroupsDialog({ chat }: Props) {
  const { notices, close } = useOverlay()
  const texts = teamTexts()
  const text = useSignal('')
  const found = useSignal<Awaited<ReturnType<Team['groups']>> | undefined>(undefined)
  const load = (before?: typeof found.value) =>
    notices.attempt(async () => {
      const asked = text.peek()
      const page = await new Team(chat.client).groups(asked, before?.next)
      if (asked !== text.peek()) return
      const groups = [...(before?.groups ?? []), ...page.groups]
      found.value = { ...page, groups, isPartial: page.isPartial || before?.isPartial === true }
    })
  useEffect(() => {
    const timer = setTimeout(load, text.value ? typingPauseMs : 0)
    return () => clearTimeout(timer)
  }, [text.value])
  const enter = async ({ name }: OpenGroup, joins: boolean): Promise<void> => {
    if (joins) await chat.client.group(name).join()
    close()
    goTo({ kind: 'group', name })
  }
  const { groups, next, isPartial } = found.value ?? {}
  return (
    <Dialog title={t.team.groups} class="team">
      <div class="field">
        <input
          type="search"
          dir="auto"
          maxLength={256}
          autofocus
          aria-label={texts.findGroups}
          placeholder={texts.findGroups}
          onInput={event => {
            text.value = event.currentTarget.value
          }}
        />
      </div>
      <JoinByName chat={chat} />
      <ul>
        {groups?.map(group => (
          <GroupItem
            key={group.name}
            group={group}
            onEnter={joins => notices.attempt(() => enter(group, joins))}
          />
        ))}
      </ul>
      <p class="hint" role="status">
        {!groups
          ? t.common.loading
          : isPartial
            ? texts.partial
            : groups.length === 0 && !next && texts.noGroups}
      </p>
      {next && (
        <button type="button" class="text-button" onClick={() => load(found.value)}>
          {texts.more}
        </button>
      )}
    </Dialog>
  )
}

/** Lets the user join groups that the directory does not list. */
function JoinByName({ chat }: Props) {
  const { close } = useOverlay()
  const show = (): void => {
    close()
    showOverlay(<OpenPlaceDialog chat={chat} kind="group" />)
  }
  return (
    <button type="button" class="text-button" onClick={show}>
      {t.groupForms.open.group.title}
    </button>
  )
}

function GroupItem({
  group,
  onEnter
}: {
  readonly group: OpenGroup
  onEnter(joins: boolean): void
}) {
  const { name, title, description, memberCount, isMember } = group
  const texts = teamTexts()
  const button = (verb: string, joins: boolean) => (
    <button
      type="button"
      class="secondary"
      aria-label={`${verb} ${title || name}`}
      onClick={() => onEnter(joins)}
    >
      {verb}
    </button>
  )
  return (
    <li class="team-row">
      <Avatar name={title || name} kind="group" />
      <div>
        <b dir="auto">{title || name}</b>
        <p class="hint">
          {[title && title !== name && name, texts.members(memberCount), description]
            .filter(Boolean)
            .join(' · ')}
        </p>
      </div>
      {button(isMember ? texts.open : texts.view, false)}
      {!isMember && button(texts.join, true)}
    </li>
  )
}

export function reasonOf(error: unknown, taken: string): string {
  const { badName, forbidden } = teamTexts()
  const known: Record<string, string> = {
    ACCOUNT_EXISTS: taken,
    BAD_UID: badName,
    BAD_REQUEST: badName,
    FORBIDDEN: forbidden
  }
  return known[(error as RingsetError).code] ?? explanation(error)
}

export const linkOf = (fragment: string): string =>
  `${location.origin}${location.pathname}#${fragment}`

export interface Outcome {
  readonly label: string
  readonly note: string
  /** The invitation link. Absent if the invitation was refused. */
  readonly link?: string
}

export function OutcomeItem({ label, note, link }: Outcome) {
  const { notices } = useOverlay()
  const { copy } = teamTexts()
  return (
    <div class="field">
      <b>{label}</b>
      {link && (
        <div class="team-row">
          <input readOnly aria-label={label} value={link} />
          <button
            type="button"
            class="secondary"
            aria-label={`${copy}: ${label}`}
            onClick={() => copyText(notices, link)}
          >
            {copy}
          </button>
        </div>
      )}
      <p class={link ? 'hint' : 'problem'} role="status">
        {note}
      </p>
    </div>
  )
}

/** Props for a form that runs `work`, one submission at a time. */
export function useSubmit(work: (values: FormData, form: HTMLFormElement) => Promise<void>) {
  const { notices } = useOverlay()
  const isBusy = useSignal(false)
  const onSubmit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    if (isBusy.value) return
    const form = event.currentTarget as HTMLFormElement
    isBusy.value = true
    await notices.attempt(() => work(new FormData(form), form))
    isBusy.value = false
  }
  return { onSubmit, class: 'fields', 'aria-busy': isBusy.value }
}

export function InviteDialog({ chat }: Props) {
  const texts = teamTexts()
  const team = new Team(chat.client)
  const outcomes = useSignal<Outcome[]>([])
  const typed = useSignal('')
  const invitees = inviteesOf(typed.value)
  const form = useSubmit(async () => {
    const { people } = invitees
    if (people.length === 0) throw new PageError(texts.badName)
    if (people.length > inviteesMax) throw new PageError(texts.peopleHint(inviteesMax))
    typed.value = ''
    for (const { user: label, name } of people) {
      const outcome = await team.invite(label, name).then(
        ({ code, mailed }) => ({
          link: linkOf(`invitation=${code}`),
          note: mailed ? texts.mailed : mailed === false ? texts.notMailed : texts.passOn
        }),
        error => ({ note: reasonOf(error, texts.hasAccount) })
      )
      outcomes.value = [
        ...outcomes.value.filter(outcome => outcome.label !== label),
        { label, ...outcome }
      ]
    }
    invitations.value++
  })
  const lines = outcomes.value.flatMap(({ label, link }) => (link ? `${label}\t${link}` : []))
  return (
    <Dialog title={t.team.invite} class="team">
      <form {...form}>
        <div class="field">
          <label for="invitees">{texts.people}</label>
          <textarea
            id="invitees"
            name="people"
            rows={4}
            value={typed}
            onInput={event => {
              typed.value = event.currentTarget.value
            }}
            required
            autofocus
            autocapitalize="none"
            spellcheck={false}
            placeholder={'Ann Lee <ann@example.com>\nbob'}
          />
          <p class="hint">{texts.peopleHint(inviteesMax)}</p>
        </div>
        <InviteePreview {...invitees} texts={texts} />
        <div class="buttons">
          <button type="submit" class="primary">
            {texts.invite}
          </button>
          {lines.length > 1 && (
            <button
              type="button"
              class="secondary"
              onClick={() => copyText(chat.notices, lines.join('\n'))}
            >
              {texts.copyAll}
            </button>
          )}
        </div>
        {outcomes.value.map(outcome => (
          <OutcomeItem key={outcome.label} {...outcome} />
        ))}
      </form>
      <TeamLinks team={team} />
      <a class="text-button" href="console/#users" target="_blank" rel="noopener">
        {texts.console}
      </a>
    </Dialog>
  )
}

function TeamLinks({ team }: { readonly team: Team }) {
  const { notices } = useOverlay()
  const texts = teamTexts()
  const listed = useSignal<Awaited<ReturnType<Team['links']>> | undefined>(undefined)
  const created = useSignal<{ id: string; code: string } | undefined>(undefined)
  const load = async (): Promise<void> => {
    listed.value = await team.links()
  }
  useEffect(() => void notices.attempt(load), [])
  const form = useSubmit(async values => {
    created.value = await team.createLink({
      limit: Number(values.get('limit')),
      ttlSeconds: Number(values.get('days')) * daySeconds
    })
    invitations.value++
    await load()
  })
  const revoke = async (id: string): Promise<void> => {
    await team.revokeLink(id)
    if (created.value?.id === id) created.value = undefined
    await load()
  }
  return (
    <form {...form}>
      <div class="team-row">
        <label class="field">
          {texts.limit}
          <input name="limit" type="number" min={1} max={5_000} defaultValue="30" required />
        </label>
        <label class="field">
          {texts.days}
          <input name="days" type="number" min={1} max={90} defaultValue="7" required />
        </label>
      </div>
      <div class="buttons">
        <button type="submit" class="secondary">
          {texts.createLink}
        </button>
      </div>
      {created.value && (
        <OutcomeItem
          label={texts.teamLink}
          note={texts.teamLinkHint}
          link={linkOf(`team=${created.value.code}`)}
        />
      )}
      {listed.value?.links.map(({ id, used, limit, expiresAtMs }) => (
        <div key={id} class="team-row">
          <p>
            {texts.linkState(used, limit, new Date(expiresAtMs).toLocaleDateString(locale.value))}
          </p>
          <button
            type="button"
            class="secondary danger"
            onClick={() => notices.attempt(() => revoke(id))}
          >
            {texts.revoke}
          </button>
        </div>
      ))}
      {listed.value?.isPartial && <p class="hint">{texts.partial}</p>}
    </form>
  )
}

/** The form for a team link. */
export function JoinForm({ account, offer, form }: MethodProps) {
  const code = arrival.peek()?.value ?? ''
  const texts = teamTexts()
  const onboarding = new Onboarding(account.entry)
  const link = useSignal<{ prefix: string; teamName?: string }>({ prefix: '' })
  /** Remember the result, so that a retry does not consume the team link again. */
  const joined = useRef<{ uid: string; code: string } | undefined>(undefined)
  const attempt = useMemo(randomSecret, [])
  const load = async (): Promise<void> => {
    link.value = await onboarding.teamLink(code).catch(leaveIfInvalid)
  }
  useEffect(() => void form.attempt(load), [])
  const join = async (values: FormData): Promise<void> => {
    const password = newPasswordOf(values)
    joined.current ??= await onboarding
      .joinTeam({
        code,
        password,
        attempt,
        user: `${values.get('user')}`,
        name: `${values.get('name')}`
      })
      .catch(error => Promise.reject(new PageError(reasonOf(error, texts.taken))))
    await acceptLink({ account, form }, joined.current!, password)
  }
  return (
    <SignInForm form={form} action={t.accounts.setPassword} onSubmit={join}>
      <p>
        <b>{texts.invitedTo(isolated(link.value.teamName ?? location.host), '')}</b>
      </p>
      <p>{texts.welcome}</p>
      <label>
        {t.accounts.fullName}
        <input name="name" autocomplete="name" dir="auto" maxLength={64} required autofocus />
      </label>
      <label>
        {t.accounts.userName}
        <input
          name="user"
          autocomplete="username"
          autocapitalize="none"
          spellcheck={false}
          defaultValue={link.value.prefix}
          readOnly={joined.current !== undefined}
          required
        />
      </label>
      <NewPassword minLength={offer.passwordMinLength!} />
    </SignInForm>
  )
}
