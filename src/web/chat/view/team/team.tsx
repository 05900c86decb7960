import { useSignal } from '@preact/signals'
import { Onboarding, type OpenGroup, randomSecret, Team } from '@ringset/sdk/client'
import { useEffect, useMemo, useRef } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { isGivenName, teamTexts } from '../../language/team-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { PageError } from '../../model/explanation.ts'
import { isolated } from '../../text/event-text.ts'
import { Avatar } from '../avatar.tsx'
import { OpenPlaceDialog } from '../group/group-forms.tsx'
import { CheckIcon } from '../icons.tsx'
import { TextField } from '../overlays/fields.tsx'
import { Dialog, FormDialog, showOverlay, useOverlay } from '../overlays/overlay.tsx'
import { goTo } from '../page-state.ts'
import { arrival, chosenName } from '../sign-in/arrival.ts'
import { acceptLink, leaveIfInvalid, NewPassword, newPasswordOf } from '../sign-in/new-password.tsx'
import { type MethodProps, SignInForm } from '../sign-in/sign-in-form.tsx'
import { invitations, reasonOf } from './outcomes.tsx'
import './team.css'

interface Props {
  readonly chat: Chat
}

const typingPauseMs = 250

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
      onSubmit={({ name = '' }) => {
        if (name.trim() === '') throw new PageError(teamTexts().blankName)
        return nameTeam(chat, name.trim(), false)
      }}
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
