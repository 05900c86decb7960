import { counted } from '@ringset/base'
import {
  apiAction,
  type Issue,
  type ListedPerson,
  type Person,
  type Reads
} from '@ringset/operations/console-api'
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { inviteesMax, inviteesOf } from '../../chat/text/invitees.ts'
import { InviteePreview } from '../../chat/view/team/invitee-preview.tsx'
import { greeting, mayAct, overview } from '../model/cluster.ts'
import { moment, number, sentence } from '../model/format.ts'
import { Failure } from '../model/server.ts'
import { ActionButton, ask } from './actions.tsx'
import { Field, FormButton, FormDialog, issue, type Result, TenantField } from './forms.tsx'
import { Badge, Card, Loaded, Table, type Tone, useRead } from './parts.tsx'

export const roles: Record<string, string> = {
  none: 'Member',
  viewer: 'Read-only administrator',
  administrator: 'Administrator'
}
const tones: Record<string, Tone> = {
  active: 'good',
  open: 'good',
  invited: 'gold',
  reset: 'gold',
  expired: 'warn',
  banned: 'bad'
}

export const hasAccounts = (): boolean => greeting.value?.signIn === 'accounts'

export const linkTo = (kind: string, name: string): string =>
  `#${kind === 'group' ? 'groups' : 'users'}?${new URLSearchParams({ [kind]: name })}`

/** For a named user, the uid appears only in the URL, because it may be a hash. */
export function Link(props: {
  readonly kind: 'user' | 'group'
  readonly name: string
  readonly title: string
  readonly handle?: string
}) {
  const { kind, name, title, handle } = props
  return (
    <>
      <a href={linkTo(kind, name)}>
        <bdi>{title || name}</bdi>
      </a>{' '}
      <bdi class="note">{kind === 'user' ? handle && `@${handle}` : title && name}</bdi>
    </>
  )
}

export function PersonLink({ uid, name, handle, state }: Person) {
  return (
    <>
      <Link kind="user" name={uid} title={name} handle={handle} />{' '}
      {state && <State state={state} />}
    </>
  )
}

export function State({ state }: { readonly state: string }) {
  return <Badge tone={tones[state] ?? 'quiet'}>{state}</Badge>
}

export function PagedTable<
  Name extends 'calls' | 'all-people' | 'groups' | 'group-members' | 'team-links' | 'guests'
>(props: {
  readonly call: Name
  /** The query parameters, for calls that take them. */
  readonly query?: Record<string, string>
  readonly label: string
  readonly columns: readonly string[]
  rows(items: Reads[Name]['items']): ComponentChildren[][]
}) {
  const { call, query, label, columns, rows } = props
  const [positions, setPositions] = useState<string[]>([])
  const after = positions.at(-1)
  const name = query ? `${new URLSearchParams({ ...query, ...(after && { after }) })}` : after
  return (
    <Loaded answer={useRead(call, call === 'calls' ? 5_000 : 60_000, name)}>
      {({ items, next, isPartial }) => (
        <>
          {isPartial && <p class="failure">A set is down, and its {label} are missing.</p>}
          <Table
            stacks
            label={label}
            columns={columns}
            empty={
              isPartial ? `No ${label} were found in the other sets.` : `There are no ${label}.`
            }
            rows={rows(items)}
          />
          <div class="tools pages">
            {positions.length > 0 && (
              <button
                type="button"
                class="button"
                onClick={() => setPositions(positions.slice(0, -1))}
              >
                Previous
              </button>
            )}
            {next && (
              <button
                type="button"
                class="button"
                onClick={() => setPositions([...positions, next])}
              >
                Next
              </button>
            )}
          </div>
        </>
      )}
    </Loaded>
  )
}

const byName = <T extends { readonly name: string }>(items: readonly T[]): T[] =>
  items.toSorted((a, b) => a.name.localeCompare(b.name))
const isOwn = (uid: string): boolean =>
  greeting.value?.signIn !== 'demo' && overview.value?.operator.uid === uid

export function PeopleList() {
  return (
    <Card
      title="People"
      tools={
        hasAccounts() && <FormButton form={<InviteForm people="" />}>Invite people</FormButton>
      }
    >
      <PagedTable
        call="all-people"
        label="people"
        columns={['Person', 'State', 'Role', '#']}
        rows={people =>
          byName(people).map(person => [
            <div key="name">
              <PersonLink {...person} state={undefined} />
              {hasAccounts() && person.uid !== person.handle && <p class="note">{person.uid}</p>}
            </div>,
            <State key="state" state={person.state} />,
            <RoleChoice key={person.uid} {...person} />,
            <div key="tools" class="tools">
              {['invited', 'expired'].includes(person.state) && (
                <FormButton
                  form={<InviteForm people={person.uid} />}
                  label={`New link for ${person.name}`}
                >
                  New link
                </FormButton>
              )}
              <ActivationButton {...person} />
            </div>
          ])
        }
      />
    </Card>
  )
}

export function ActivationButton({ uid, name, state }: Person) {
  const [change, verb] =
    state === 'deactivated'
      ? (['reactivate', 'Reactivate'] as const)
      : (['deactivate', 'Deactivate'] as const)
  if (isOwn(uid)) return null
  return (
    <ActionButton action={apiAction(`${change}User`, { uid })} label={`${verb} ${name || uid}`}>
      {verb}
    </ActionButton>
  )
}

const roleOptions = () =>
  Object.entries(roles).map(([role, text]) => (
    <option key={role} value={role}>
      {text}
    </option>
  ))

function RoleChoice({ uid, name, role, canChangeRole }: ListedPerson) {
  if (!canChangeRole || !mayAct.value || isOwn(uid))
    return <>{role === 'guest' ? 'Guest' : roles[role]}</>
  return (
    <select
      aria-label={`Role of ${name || uid}`}
      value={role}
      onChange={({ currentTarget }) => {
        ask(apiAction('setAccountRole', { uid, role: currentTarget.value }))
        currentTarget.value = role
      }}
    >
      {roleOptions()}
    </select>
  )
}

async function inviteAll({ people = '', column, role }: Record<string, string>): Promise<Result[]> {
  const { people: invitees, hasOddRows } = inviteesOf(people, column)
  // The form closes after a success, and these rows would be forgotten.
  if (hasOddRows)
    throw new Failure({ message: 'Correct or remove the addresses that are left out.' })
  if (invitees.length === 0 || invitees.length > inviteesMax)
    throw new Failure({ message: `Enter 1 to ${inviteesMax} addresses or usernames.` })
  const results: Result[] = []
  for (const invitee of invitees) {
    const refused = (failure: Failure): Result => {
      if (failure.code === 'SIGN_IN_TOO_OLD' && results.length === 0) throw failure
      return { label: invitee.user, secret: '', note: `Not invited. ${sentence(failure.message)}` }
    }
    results.push(
      await issue(invitee.user, {
        do: 'invite',
        ...invitee,
        role: role as (Issue & { do: 'invite' })['role']
      }).catch(refused)
    )
  }
  if (results.some(({ secret }) => secret)) return results
  throw new Failure({
    message: results.map(({ label, note }) => `\`${label}\`: ${note}`).join(' ')
  })
}

const previewTexts = {
  willInvite: (count: number): string => `${counted(count, 'invitation')} will be created`,
  notRead: 'Not an address or a username, and left out:',
  whichColumn: 'Which column has the people to invite?'
}

/** @param people the initial invitees. Re-inviting a person keeps their role. */
function InviteForm({ people }: { readonly people: string }) {
  const [typed, setTyped] = useState(people)
  const [column, setColumn] = useState('')
  return (
    <FormDialog title="Invite people" action="Invite" onSubmit={inviteAll}>
      <label>
        Email addresses or usernames
        <textarea
          name="people"
          rows={6}
          required
          value={typed}
          onInput={event => setTyped(event.currentTarget.value)}
          placeholder={'Ann Lee <ann@example.com>\nbob'}
        />
      </label>
      <InviteePreview
        {...inviteesOf(typed, column)}
        texts={previewTexts}
        column={column}
        onColumn={setColumn}
      />
      {people === '' && (
        <label>
          Role<select name="role">{roleOptions()}</select>
        </label>
      )}
    </FormDialog>
  )
}

export function ResetButton({ uid, name }: Person) {
  const form = (
    <FormDialog
      title={`Reset the password of ${name || uid}`}
      action="Reset"
      onSubmit={({ factors }) =>
        issue('Link', { do: 'reset', uid, secondFactors: Boolean(factors) })
      }
    >
      <p>Deletes the password, signs all devices out, and shows a new link.</p>
      <label class="choice">
        <input type="checkbox" name="factors" />
        Also reset two-factor authentication
      </label>
    </FormDialog>
  )
  return hasAccounts() && !isOwn(uid) ? <FormButton form={form}>Reset password</FormButton> : null
}

export function TeamLinks() {
  const form = (
    <FormDialog
      title="New team link"
      action="Create"
      onSubmit={({ limit, days, tenant = '' }) =>
        issue('Link', { do: 'team-link', limit: Number(limit), days: Number(days), prefix: tenant })
      }
    >
      <Field
        label="Maximum uses"
        name="limit"
        type="number"
        min={1}
        max={5_000}
        defaultValue="30"
        required
      />
      <Field
        label="Days until expiry"
        name="days"
        type="number"
        min={1}
        max={90}
        defaultValue="7"
        required
      />
      <TenantField by="prefix" none="None" />
    </FormDialog>
  )
  return (
    <Card
      title="Team links"
      note="Anyone with a link can create an account."
      tools={<FormButton form={form}>New team link</FormButton>}
    >
      <PagedTable
        call="team-links"
        label="team links"
        columns={['Created by', 'Used', 'Expires', '#']}
        rows={links =>
          links.map(({ id, createdBy, used, limit, expiresAtMs }) => [
            createdBy,
            `${used} of ${limit}`,
            moment(expiresAtMs),
            <ActionButton key="revoke" action={apiAction('revokeTeamLink', { id })}>
              Revoke
            </ActionButton>
          ])
        }
      />
    </Card>
  )
}

export function GroupList() {
  return (
    <Card title="Groups" note="Open a group to change its owner or to archive it.">
      <PagedTable
        call="groups"
        label="groups"
        columns={['Group', 'Owner', 'State', '#Members']}
        rows={groups =>
          byName(groups).map(({ name, title, owner, state, isDefault, memberCount }) => [
            <Link key="name" kind="group" name={name} title={title} />,
            owner.uid && <PersonLink key="owner" {...owner} />,
            <span key="state">
              <State state={state} /> {isDefault && <Badge tone="gold">default</Badge>}
            </span>,
            number(memberCount)
          ])
        }
      />
    </Card>
  )
}
