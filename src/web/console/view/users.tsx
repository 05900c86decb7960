import { readUser } from '@ringset/base/input'
import {
  apiAction,
  type Overview,
  type Person,
  type Trace,
  type UserFacts
} from '@ringset/operations/console-api'
import { useEffect, useState } from 'preact/hooks'
import { bytes, clock, duration, moment, number } from '../model/format.ts'
import { ActionButton, act } from './actions.tsx'
import { DemoteButton, GuestList, hasGuests } from './guests.tsx'
import { Badge, Card, Facts, Loaded, Table, useRead } from './parts.tsx'
import {
  ActivationButton,
  GroupList,
  hasAccounts,
  Link,
  linkTo,
  PagedTable,
  PeopleList,
  PersonLink,
  ResetButton,
  State,
  TeamLinks
} from './team.tsx'

const traceMinutes = 5
const shownEvents = 200

export function UsersPage({
  now,
  query
}: {
  readonly now: Overview
  readonly query: URLSearchParams
}) {
  const [text, user] = ['find', 'user'].map(name => query.get(name))
  return (
    <div class="stack">
      <div class="finders">
        <Finder kind="find" label="Name, @handle or user ID" button="Find user" value={text} />
      </div>
      {text && <People text={text} />}
      {user && <User uid={user} />}
      {user && <UserTrace uid={user} nowMs={now.atMs} />}
      {!text && !user && <PeopleList />}
      {!text && !user && hasGuests() && <GuestList />}
      {!text && !user && hasAccounts() && <TeamLinks />}
    </div>
  )
}

export function GroupsPage({ query }: { readonly now: Overview; readonly query: URLSearchParams }) {
  const group = query.get('group')
  return (
    <div class="stack">
      <div class="finders">
        <Finder kind="group" label="Group name" button="Show group" value={group} />
      </div>
      {group ? <Group name={group} /> : <GroupList />}
    </div>
  )
}

function Finder(props: {
  readonly kind: string
  readonly label: string
  readonly button: string
  readonly value: string | null | undefined
  /** Called instead of navigating. The text may then be empty. */
  readonly onFind?: (text: string) => void
}) {
  const { kind, label, button, value, onFind } = props
  return (
    <form
      key={value}
      onSubmit={event => {
        event.preventDefault()
        const text = `${new FormData(event.currentTarget).get('name')}`
        if (onFind) onFind(text)
        else location.hash = linkTo(kind, text)
      }}
    >
      <label>
        {label}
        <input
          name="name"
          defaultValue={value ?? ''}
          autocapitalize="none"
          autocomplete="off"
          maxLength={64}
          required={!onFind}
        />
      </label>
      <button type="submit" class="button">
        {button}
      </button>
    </form>
  )
}

/** Reduces a pasted user, such as `Ann <ann@example.org>`, to the uid or `@handle`. */
function searchedText(typed: string): string {
  try {
    const { name, kind } = readUser(typed)
    return kind === 'handle' ? `@${name}` : name
  } catch {
    // It may still be a person's name.
    return typed
  }
}

/**
 * Lists the people who match the text. A user need not have a profile, so the text may also be a
 * uid that is not in the directory.
 */
function People({ text: typed }: { readonly text: string }) {
  const text = searchedText(typed)
  const answer = useRead('people', 30_000, text)
  const isMeant = ({ uid, handle }: Person) => text === uid || text === `@${handle}`
  const isUid = answer.value?.length === 0 && !text.startsWith('@')
  const uid = isUid ? text : answer.value?.find(isMeant)?.uid
  useEffect(() => {
    if (uid !== undefined) location.replace(linkTo('user', uid))
  }, [uid])
  return (
    <Card title="Users" tools={<a href={linkTo('user', text)}>Look up as user ID</a>}>
      <Loaded answer={answer}>
        {people => (
          <Table
            label="users"
            columns={['User', 'Handle']}
            empty="No user has this handle."
            rows={people.map(({ uid, name, handle }) => [
              <Link key="name" kind="user" name={uid} title={name} />,
              `@${handle}`
            ])}
          />
        )}
      </Loaded>
    </Card>
  )
}

function User({ uid }: { readonly uid: string }) {
  const answer = useRead('user', 2_000, uid)
  const isBanned = (answer.value?.bannedAtMs ?? 0) > 0
  const isDeactivated = answer.value?.state === 'deactivated'
  const tools = answer.value && (
    <>
      <ActionButton action={apiAction('signOutUser', { uid })}>Sign out everywhere</ActionButton>
      <ResetButton {...answer.value} />
      {hasGuests() && <DemoteButton {...answer.value} />}
      {!isDeactivated && (
        <ActionButton action={apiAction(isBanned ? 'unbanUser' : 'banUser', { uid })}>
          {isBanned ? 'Unban' : 'Ban'}
        </ActionButton>
      )}
      <ActivationButton {...answer.value} />
    </>
  )
  return (
    <Card
      title={<bdi>{answer.value?.name || uid}</bdi>}
      note={
        <>
          {answer.value?.isUnknown && <Badge tone="warn">never seen</Badge>}{' '}
          {isBanned && <State state={isDeactivated ? 'deactivated' : 'banned'} />}
        </>
      }
      tools={tools}
    >
      <Loaded answer={answer}>{user => <UserDetails user={user} />}</Loaded>
    </Card>
  )
}

function UnknownUser({ similarUid }: UserFacts) {
  return (
    <p class="empty">
      No known user has exactly this ID.{' '}
      {similarUid === undefined ? (
        'Check its spelling, including upper and lower case, or search by name or @handle.'
      ) : (
        <>
          Did you mean <Link kind="user" name={similarUid} title="" />?
        </>
      )}
    </p>
  )
}

function UserDetails({ user }: { readonly user: UserFacts }) {
  const { set, slot, movingTo, bannedAtMs, signedOutAtMs, devices, conversations } = user
  return (
    <>
      {user.isUnknown && <UnknownUser {...user} />}
      <Facts
        facts={[
          ['Uid', <bdi key="uid">{user.uid}</bdi>],
          ['Handle', user.handle ? `@${user.handle}` : 'none'],
          ['Set', movingTo ? `${set}, moving to ${movingTo}` : set],
          ['Slot', slot],
          ['Conversations', number(user.conversationCount)],
          ['Banned', bannedAtMs ? `since ${moment(bannedAtMs)}` : 'no'],
          ['Last signed out', signedOutAtMs ? moment(signedOutAtMs) : 'never']
        ]}
      />
      <h3>Devices online</h3>
      <Table
        label="devices"
        columns={['Device', 'Class', 'Gateway', 'Connected']}
        empty="No device is online."
        rows={devices.map(device => [
          <code key="id" class="unbroken">
            {device.id}
          </code>,
          device.class,
          device.gateway,
          moment(device.connectedAtMs)
        ])}
      />
      <h3>Recent conversations</h3>
      <Table
        label="conversations"
        columns={['With', 'Kind', 'Newest message', '#Unread']}
        empty="No conversations."
        rows={conversations.map(({ kind, name, title, newestAtMs, unread }) => [
          <Link key="name" kind={kind} name={name} title={title} />,
          kind,
          newestAtMs ? moment(newestAtMs) : '',
          number(unread)
        ])}
      />
    </>
  )
}

function UserTrace({ uid, nowMs }: { readonly uid: string; readonly nowMs: number }) {
  const answer = useRead('trace', 1_000, uid)
  const untilMs = answer.value?.untilMs ?? 0
  const isOn = untilMs > nowMs
  const minutes = isOn ? 0 : traceMinutes
  return (
    <Card
      title="Trace"
      note={
        isOn ? (
          <Badge tone="gold">recording until {clock(untilMs)}</Badge>
        ) : (
          'The packets of this user at all gateways, without their content.'
        )
      }
      tools={
        <ActionButton action={{ do: 'trace', uid, minutes }} onClick={act}>
          {isOn ? 'Stop trace' : `Trace for ${traceMinutes} minutes`}
        </ActionButton>
      }
    >
      <Loaded answer={answer}>
        {({ events }) => (
          <Table
            label="traced packets"
            columns={[
              'Time',
              'Packet',
              'Conversation',
              '#Message',
              '#Body',
              '#Took',
              '#Gateway',
              '#Device'
            ]}
            empty={isOn ? 'No packets yet.' : 'The trace is off.'}
            rows={events.slice(-shownEvents).reverse().map(traceRow)}
          />
        )}
      </Loaded>
    </Card>
  )
}

function traceRow(event: Trace['events'][number]) {
  const { atMs, fromClient, kind, error, msgid, bodyBytes, tookMs } = event
  return [
    `${clock(atMs)}.${`${atMs % 1_000}`.padStart(3, '0')}`,
    <span key="kind" class="unbroken">
      <span class="note direction">{fromClient ? 'sent' : 'received'}</span> <code>{kind}</code>{' '}
      {error && <Badge tone="bad">{error}</Badge>}
    </span>,
    <bdi key="session">{event.session}</bdi>,
    msgid || '',
    bodyBytes ? bytes(bodyBytes) : '',
    tookMs === undefined ? '' : duration(tookMs),
    event.gateway,
    <bdi key="device" class="note" title={event.device}>
      {event.device.slice(0, 12)}
    </bdi>
  ]
}

function Members({ name, dissolved }: { readonly name: string; readonly dissolved: boolean }) {
  const [find, setFind] = useState('')
  return (
    <>
      <h3>Members</h3>
      <div class="finders">
        <Finder
          kind="member"
          label="Name, @handle or user ID"
          button="Find member"
          value={undefined}
          onFind={setFind}
        />
      </div>
      <PagedTable
        key={`${name}/${find}`}
        call="group-members"
        query={{ group: name, find }}
        label="members"
        columns={['User', 'Role', 'Joined', '#']}
        rows={members =>
          members.map(({ role, joinedAtMs, ...person }) => [
            <PersonLink key="uid" {...person} />,
            role,
            moment(joinedAtMs),
            role !== 'owner' && !dissolved && person.state !== 'deactivated' && (
              <ActionButton
                key="transfer"
                action={apiAction('setGroupRole', {
                  group: name,
                  uids: [person.uid],
                  role: 'owner'
                })}
                label={`Make owner: ${person.name || person.uid}`}
              >
                Make owner
              </ActionButton>
            )
          ])
        }
      />
    </>
  )
}

function Group({ name }: { readonly name: string }) {
  const answer = useRead('group', 10_000, name)
  const { title, dissolved, isDefault, choices } = answer.value ?? {}
  const isArchived = choices?.status === 'archived'
  const changes = !dissolved && (
    <>
      <ActionButton action={{ do: 'default-group', name, on: !isDefault }}>
        {isDefault ? 'Remove from default groups' : 'Make a default group'}
      </ActionButton>
      <ActionButton
        action={apiAction('updateGroup', {
          group: name,
          settings: { status: isArchived ? 'active' : 'archived' }
        })}
      >
        {isArchived ? 'Unarchive' : 'Archive'}
      </ActionButton>
    </>
  )
  const tools = answer.value && (
    <>
      {changes}
      <ActionButton action={apiAction('deleteGroup', { group: name })}>Delete</ActionButton>
    </>
  )
  return (
    <Card
      tools={tools}
      title={<bdi>{name}</bdi>}
      note={
        dissolved ? (
          <Badge tone="quiet">dissolved</Badge>
        ) : (
          <>
            <bdi>{title}</bdi> {isDefault && <Badge tone="gold">Default group</Badge>}
          </>
        )
      }
    >
      <Loaded answer={answer}>
        {group => (
          <>
            <Facts
              facts={[
                ['Home set', group.set],
                ['Members', number(group.memberCount)],
                ['Created', moment(group.createdAtMs)],
                ...Object.entries(group.choices).map(([name, value]): [string, string] => [
                  name[0]!.toUpperCase() + name.slice(1),
                  value
                ])
              ]}
            />
            <Members name={name} dissolved={group.dissolved} />
          </>
        )}
      </Loaded>
    </Card>
  )
}
