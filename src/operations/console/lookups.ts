import { within } from '@ringset/base/async'
import { descriptionOf, inputOf } from '@ringset/control/config'
import { checkUid, groupSession, parseSession, peerOf } from '@ringset/protocol'
import { rolledBack } from '@ringset/routing-table'
import { findCreation, keyIdOf } from '@ringset/routing-table/access'
import type { Directory } from '@ringset/services/accounts'
import { SettingsOperator } from '../operators/settings-operator.ts'
import type {
  ApiKeyFacts,
  GroupFacts,
  ListedMember,
  ListPage,
  Person,
  SettingsFacts,
  Statistics,
  Task,
  UserFacts
} from './api/console-api.ts'
import type { ConsoleHost } from './console-host.ts'
import { changedSettings, changeText, shownValue } from './manage/setting-changes.ts'
import type { Observer } from './observer.ts'
import { titleOfSetting } from './setting-titles.ts'

// These functions copy named fields only. Cluster responses also contain message bodies, invitation
// codes and key hashes.

const listedConversations = 50
const listedMembers = 100
/** How long a list waits for display names, since some users' sets may be down. */
const nameWaitMs = 1_000

/** @param isFresh if true, bypasses the profile cache. */
export async function personOf(
  directory: Directory,
  uid: string,
  isFresh = false
): Promise<Person> {
  const profile = (isFresh ? directory.fullProfile(uid) : directory.profile(uid)).catch(
    () => undefined
  )
  const { name = '', handle = '', state } = (await within(nameWaitMs, profile)) ?? {}
  return { uid, name, handle, state }
}

/** The uids that OpenID Connect derives from a hash. */
const opaqueUids = /(\(?)([^\s(]{0,32}[0-9a-f]{32})\b/g

/** Replaces opaque uids with names and handles for display. The stored text keeps the uids. */
export async function withNames({ directory }: ConsoleHost, text: string): Promise<string> {
  const people = await Promise.all(
    [...text.matchAll(opaqueUids)].map(found => personOf(directory, found[2]!))
  )
  return text.replace(opaqueUids, (found, bracket) => {
    const { name, handle } = people.shift()!
    return handle === '' ? found : bracket ? `(@${handle}` : `${name} (@${handle})`
  })
}

export function tasksWithNames(place: ConsoleHost, tasks: readonly Task[]): Promise<Task[]> {
  return Promise.all(
    tasks.map(async task => {
      const [actor = '', title = '', text = ''] = await Promise.all(
        [task.actor, task.title, task.text].map(one => withNames(place, one))
      )
      return { ...task, actor, title, text }
    })
  )
}

/** Finds users by uid or handle. Listed users outside any tenant are also matched by name. */
export async function findPeople({ directory }: ConsoleHost, text: string): Promise<Person[]> {
  const results = await Promise.allSettled([
    directory.profile(text),
    directory.resolve(text),
    directory.search('', text).then(({ profiles }) => profiles)
  ])
  const found = results.flatMap(result => (result.status === 'fulfilled' && result.value) || [])
  return [...new Map(found.map(({ uid, name, handle }) => [uid, { uid, name, handle }])).values()]
}

export async function userFacts(host: ConsoleHost, uid: string): Promise<UserFacts> {
  const { parts, routes, directory } = host
  checkUid(uid)
  const api = await host.api('')
  const [person, checked, user, { conversations, total }] = await Promise.all([
    personOf(directory, uid, true),
    // A similar user's set may be down.
    within(
      nameWaitMs,
      api.checkUser({ uid }).catch(() => undefined)
    ),
    routes.lookup(uid),
    routes.call(uid, 'CONVERSATIONS', { uid, limit: listedConversations, after: '' })
  ])
  const view = parts.keeper.view()
  const slot = view.slotOf(uid)
  return {
    ...person,
    isUnknown: checked?.unknown ?? false,
    similarUid: checked?.similarUid,
    slot,
    set: view.owner(slot)?.setId ?? '',
    movingTo: view.table?.moves.find(move => move.slot === slot)?.to ?? '',
    bannedAtMs: user.bannedSinceMs,
    signedOutAtMs: user.notBeforeMs,
    devices: user.routes.map(route => ({
      id: route.deviceId,
      class: route.class,
      gateway: route.transferId,
      connectedAtMs: route.sinceMs
    })),
    conversationCount: total,
    conversations: await Promise.all(
      conversations.map(async ({ state, message }) => {
        const session = parseSession(state.session)
        const peer = peerOf(session, uid)
        return {
          kind: peer === undefined ? 'group' : 'user',
          name: peer ?? session.routingKey,
          title: peer === undefined ? '' : (await personOf(directory, peer)).name,
          unread: state.unread,
          newestAtMs: message.atMs
        }
      })
    )
  }
}

/**
 * Lists a group's members. The first page begins with the admins. A search matches a prefix of a
 * uid, handle or name.
 */
export async function listMembers(
  host: ConsoleHost,
  query: string
): Promise<ListPage<ListedMember>> {
  const { group = '', find, after } = Object.fromEntries(new URLSearchParams(query))
  const api = await host.api('')
  const read = (request: object) =>
    api.listGroupMembers({ group, pageSize: listedMembers, ...request })
  const uids = find && !after ? (await findPeople(host, find)).map(({ uid }) => uid) : []
  const [first, page] = await Promise.all([
    uids.length > 0 ? read({ uids }) : find || after ? undefined : read({ only: 'admins' }),
    read({ prefix: find, pageToken: after })
  ])
  const members = [...(first?.members ?? []), ...page.members]
  const items = [...new Map(members.map(member => [member.uid, member])).values()].map(
    async ({ uid, role, sinceMs }) => ({
      ...(await personOf(host.directory, uid)),
      role,
      joinedAtMs: sinceMs
    })
  )
  return { items: await Promise.all(items), next: page.nextPageToken, isPartial: false }
}

export async function groupFacts(
  { parts, routes }: ConsoleHost,
  name: string
): Promise<GroupFacts> {
  const session = groupSession(name)
  const { routingKey } = parseSession(session)
  const info = await routes.call(routingKey, 'GROUP_INFO', { uid: '', session, invite: '' })
  const { owner, createdAtMs, dissolved, memberCount } = info
  const { title, description: _, data: _data, ...choices } = info.settings
  const view = parts.keeper.view()
  return {
    name,
    title,
    owner,
    createdAtMs,
    dissolved,
    choices,
    isDefault: parts.config.directory.defaultGroups.includes(name),
    memberCount,
    set: view.owner(view.slotOf(routingKey))?.setId ?? ''
  }
}

export async function statisticsOf(host: ConsoleHost, query: string): Promise<Statistics> {
  const { days, set, tenant, format } = Object.fromEntries(new URLSearchParams(query))
  const api = await host.api('')
  return await api.getStatistics({
    days: /^\d{1,3}$/.test(days ?? '') ? Number(days) : undefined,
    set: set || undefined,
    tenant: tenant || undefined,
    format: format === 'csv' ? format : undefined
  })
}

export async function keyFacts(observer: Observer): Promise<ApiKeyFacts[]> {
  const { table } = (await observer.look()).sample
  return (table?.apiKeys ?? []).map(({ name, hash, scopes, tenant, createdAtMs, expiresAtMs }) => {
    const creation = findCreation(table, 'key', keyIdOf(hash))
    return { name, scopes, tenant, createdAtMs, expiresAtMs, creation }
  })
}

export async function settingsFacts(
  place: ConsoleHost,
  observer: Observer
): Promise<SettingsFacts> {
  const operator = new SettingsOperator(observer.control, 1_000)
  const [{ version, settings }, versions] = await Promise.all([
    operator.get(),
    operator.history().catch(() => undefined)
  ])
  const present = versions?.[0]?.values ?? {}
  const canRestore = (values: typeof present): boolean =>
    changedSettings(present, rolledBack(present, values)).length > 0
  const history = versions?.map(async ({ version, atMs, comment, values }, i) => {
    const names = changedSettings(versions[i + 1]?.values ?? {}, values)
    const changes = names.map(name => changeText(name, values))
    return {
      version,
      atMs,
      comment: await withNames(place, comment),
      changes,
      canRestore: canRestore(values)
    }
  })
  return {
    version,
    settings: settings.map(({ name, value, fileValue, overridden }) => {
      return {
        name,
        title: titleOfSetting(name) ?? name,
        about: descriptionOf(name),
        input: inputOf(name),
        value: shownValue(name, value),
        fileValue: overridden ? shownValue(name, fileValue) : null
      }
    }),
    canRestoreFile: canRestore({}),
    history: history ? await Promise.all(history) : null
  }
}
