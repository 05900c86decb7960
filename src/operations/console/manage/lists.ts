import { pagesOf } from '@ringset/base/async'
import { operatorRecords, webhookOwner } from '@ringset/protocol/records'
import { apiScopes, findCreation } from '@ringset/routing-table/access'
import type {
  Choices,
  ListedCall,
  ListedGroup,
  ListedGuest,
  ListedLink,
  ListedPerson,
  ListPage
} from '../api/console-api.ts'
import type { ConsoleHost } from '../console-host.ts'
import { personOf } from '../lookups.ts'

/** The target page size. Server API pages may be empty, so several are merged to reach it. */
const pageItems = 100

async function joined<Page extends { nextPageToken?: string | undefined; isPartial: boolean }, T>(
  read: (request: { pageToken: string | undefined }) => Promise<Page>,
  after: string,
  itemsOf: (page: Page) => readonly (T | Promise<T>)[]
): Promise<ListPage<T>> {
  const all = { items: [] as T[], next: after || undefined, isPartial: false }
  for await (const page of pagesOf(() => read({ pageToken: all.next }))) {
    all.items.push(...(await Promise.all(itemsOf(page))))
    all.next = page.nextPageToken
    all.isPartial ||= page.isPartial
    if (all.items.length >= pageItems) break
  }
  return all
}

/** Lists the accounts, or the users if the sign-in method has no accounts. */
export async function listPeople(
  place: ConsoleHost,
  after: string
): Promise<ListPage<ListedPerson>> {
  const api = await place.api('')
  const { signIn, administrators, viewers } = place.parts.config.entry
  const shown = async ({
    uid,
    name = '',
    role = 'none',
    state = 'active'
  }: {
    uid: string
    name?: string
    role?: string
    state?: string
  }): Promise<ListedPerson> => {
    const [person, user] = await Promise.all([
      personOf(place.directory, uid, true),
      place.routes.lookup(uid).catch(() => undefined)
    ])
    const fixedRole = administrators.includes(uid)
      ? 'administrator'
      : viewers.includes(uid) && role !== 'administrator' && 'viewer'
    const isDeactivated = [state, person.state].includes('deactivated')
    return {
      ...person,
      name: person.name || name,
      state: isDeactivated
        ? 'deactivated'
        : user?.bannedSinceMs
          ? 'banned'
          : state.replace('provider', 'active'),
      role: user?.guest ? 'guest' : fixedRole || role,
      canChangeRole: signIn === 'accounts' && !fixedRole && !user?.guest
    }
  }
  return signIn === 'accounts' || signIn === 'oidc'
    ? await joined(api.listAccounts, after, ({ accounts }) => accounts.map(shown))
    : await joined(api.listUsers, after, ({ users }) => users.map(shown))
}

export async function listGroups(
  place: ConsoleHost,
  after: string
): Promise<ListPage<ListedGroup>> {
  return await joined((await place.api('')).listGroups, after, ({ groups }) =>
    groups.map(async ({ group: name, settings, owner, memberCount, dissolved }) => ({
      name,
      title: settings?.title ?? '',
      owner: await personOf(place.directory, owner),
      memberCount,
      state: dissolved
        ? 'dissolved'
        : settings?.status === 'archived'
          ? 'archived'
          : `${settings?.joining}`,
      isDefault: place.parts.config.directory.defaultGroups.includes(name)
    }))
  )
}

export async function listCalls(host: ConsoleHost, after: string): Promise<ListPage<ListedCall>> {
  return await joined((await host.api('')).listCalls, after, ({ calls }) =>
    calls.map(async ({ place, kind, state, startedAtMs, server = '', uids }) => ({
      kind,
      state,
      startedAtMs,
      server,
      name: /^(?:group|room)\/(.+)/.exec(place)?.[1] ?? '',
      members: await Promise.all(uids.map(uid => personOf(host.directory, uid)))
    }))
  )
}

export async function listTeamLinks(
  place: ConsoleHost,
  after: string
): Promise<ListPage<ListedLink>> {
  return await joined((await place.api('')).listTeamLinks, after, ({ links }) => links)
}

export async function listGuests(
  place: ConsoleHost,
  after: string
): Promise<ListPage<ListedGuest>> {
  return await joined((await place.api('')).listGuests, after, ({ guests }) => guests)
}

export async function choices({ parts, routes }: ConsoleHost): Promise<Choices> {
  const receivers = routes.records.collection(operatorRecords.webhook)
  const webhooks = parts.config.events.webhooks.map(async ({ record, ...filters }) => {
    const found = await receivers.get(webhookOwner, record).catch(() => undefined)
    const creation = findCreation(parts.keeper.view().table, 'sink', record)
    return { ...filters, creation, host: found ? new URL(found.value.url).host : '' }
  })
  const { tenants = [], tenantSeparator } = parts.keeper.view().table ?? {}
  return {
    scopes: apiScopes,
    tenants: tenants.map(({ id, prefix }) => ({ id, prefix })),
    tenantSeparator,
    webhooks: await Promise.all(webhooks)
  }
}
