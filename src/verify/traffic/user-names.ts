import { RingsetError } from '@ringset/base'
import type { TableView } from '@ringset/routing-table'
import type { TrafficPlan } from './workload-options.ts'

/** Bounds the search, because no name maps to a set that owns only a tenant's slots. */
const namesTriedMax = 100_000

type Plan = Pick<TrafficPlan, 'users' | 'tenants'>

/**
 * Returns the uid prefix for a tenant's users.
 * @param number the tenant's number, starting at 1.
 * @param prefix the prefix shared by all names.
 */
export function tenantPrefix(number: number, prefix = ''): string {
  return `${prefix}t${number}-`
}

/** Suffixes that exercise spaces, slashes and non-ASCII characters in user names. */
const endings = ['', '@example.org', '.Müller', ' 王', '/a_b%2F', '', '', '']

const nameOf = (number: number): string => `user-${number}${endings[number % endings.length]}`

/**
 * The generated users of a drill, in groups whose users write to each other.
 * @param prefix the prefix shared by all names.
 */
export function userGroups({ users, tenants }: Plan, prefix = ''): string[][] {
  const names = Array.from({ length: users }, (_, i) => nameOf(i + 1))
  if (tenants === 0) return [names.map(name => prefix + name)]
  return Array.from({ length: tenants }, (_, tenant) =>
    names
      .filter((_name, i) => i % tenants === tenant)
      .map(name => tenantPrefix(tenant + 1, prefix) + name)
  )
}

/**
 * Names a user who joins later. Such users are spread over the groups of `userGroups`.
 * @param index the late user's index, starting at 0.
 */
export function lateUser({ tenants }: Plan, index: number, prefix = ''): string {
  const group = tenants === 0 ? prefix : tenantPrefix((index % tenants) + 1, prefix)
  return `${group}late-${index + 1}`
}

/** Returns `count` names with this prefix for each set that owns users. Throws NO_TABLE. */
export function usersOfEachSet(table: TableView, prefix: string, count: number): string[][] {
  const owners = new Set(table.table?.runs.map(({ setId }) => setId))
  const bySet = new Map([...owners].map(setId => [setId, [] as string[]]))
  let missing = owners.size * count
  if (missing === 0) throw new RingsetError('NO_TABLE')
  for (let i = 1; missing > 0 && i <= namesTriedMax; i++) {
    const uid = `${prefix}${i}`
    const uids = bySet.get(table.owner(table.slotOf(uid))?.setId ?? '')
    if (uids === undefined || uids.length === count) continue
    uids.push(uid)
    missing--
  }
  return [...bySet.values()].filter(uids => uids.length === count)
}
