import { isDeepStrictEqual } from 'node:util'
import { isClosed } from '@ringset/core/protocol/table/access/access-rules.ts'
import type { RoutingTable } from '@ringset/core/protocol/table/table.ts'
import type { Comparison, Ending } from './comparison.ts'

/** Settings that are lists, in which each item gives somebody access. */
export const accessSettings = [
  'entry.administrators',
  'entry.viewers',
  'events.webhooks',
  'handlers.endpoints',
  'calls.streamers',
  'calls.phone.users',
  'cluster.origins'
]

const isolation = 'cluster.isolateTenants'

/** The values of settings by their names. */
export type SettingValues = ReadonlyMap<string, unknown>

const overridesOf = ({ settings }: RoutingTable): SettingValues =>
  new Map(settings?.values.map(({ name, json }) => [name, JSON.parse(json)]))

/** The items of a setting that is a list. */
export function itemsOf(values: SettingValues, name: string): unknown[] {
  const value = values.get(name)
  return Array.isArray(value) ? value : []
}

export const itemName = (item: unknown): string => `${(item as { id?: string }).id ?? item}`

/** None after the recovery of a set, in which the routing table has not gone back. */
const newerTables = ({ present, newer }: Comparison): RoutingTable[] =>
  isClosed(present.table) ? newer.map(({ table }) => table) : []

/** API keys, items of settings and sign-ins of whole tenants that a newer table has ended. */
export function* endedInTable(comparison: Comparison, settings: SettingValues): Generator<Ending> {
  const { table } = comparison.present
  const newer = newerTables(comparison)
  if (newer.length === 0) return
  for (const { name, hash, scopes: held, createdAtMs } of table.apiKeys ?? []) {
    const sharing = comparison.separately().filter(one => !one.isOwn(createdAtMs))
    const kept = sharing
      .flatMap(newerTables)
      .map(({ apiKeys }) => apiKeys?.find(key => key.hash === hash))
    const scopes = held.filter(scope => kept.every(key => key?.scopes.includes(scope)))
    if (scopes.length === 0)
      yield { action: 'revoke the API key', subject: name, steps: [{ type: 'revokeKey', hash }] }
    else if (scopes.length < held.length) {
      yield {
        action: 'take scopes from the API key',
        subject: name,
        steps: [{ type: 'keyScopes', name, hash, scopes }]
      }
    }
  }
  for (const name of accessSettings) {
    const later = newer
      .map(overridesOf)
      .filter(values => values.has(name) || overridesOf(table).has(name))
    const isKept = (item: unknown) =>
      later.every(values => itemsOf(values, name).some(kept => isDeepStrictEqual(kept, item)))
    const items = itemsOf(settings, name)
    if (items.every(isKept)) continue
    const subject = items
      .filter(item => !isKept(item))
      .map(itemName)
      .join(', ')
    yield {
      action: `remove from ${name}`,
      subject,
      steps: [{ type: 'setting', name, value: items.filter(isKept) }]
    }
  }
  for (const { prefix, beforeMs, isVoid } of newer.flatMap(({ cutoffs = [] }) => cutoffs)) {
    const tenant = table.tenants.find(tenant => tenant.prefix === prefix)?.id
    if (isVoid || hasCutoff(table, prefix, beforeMs) || (prefix !== '' && tenant === undefined))
      continue
    const subject = tenant === undefined ? 'the cluster' : `tenant ${tenant}`
    yield {
      action: 'sign out all users of',
      subject,
      atMs: beforeMs,
      steps: [{ type: 'signOutAll', tenant, beforeMs }]
    }
  }
}

/** The isolation of tenants that was turned on later, and the later tenants that it protects. */
export function* lostIsolation(comparison: Comparison, settings: SettingValues): Generator<Ending> {
  const { tenants } = comparison.present.table
  const [newest] = newerTables(comparison)
  const isOn = settings.get(isolation) === true
  if (newest === undefined || !(isOn || overridesOf(newest).get(isolation) === true)) return
  for (const { id, prefix } of newest.tenants) {
    if (tenants.some(own => own.prefix === prefix)) continue
    const action = 'stay closed until you have added the tenant again'
    yield {
      action,
      subject: `${id} (prefix ${prefix})`,
      steps: [{ type: 'addTenant', id, prefix }]
    }
  }
  if (isOn || tenants.length === 0) return
  const step = { type: 'setting', name: isolation, value: true } as const
  yield { action: 'turn on', subject: isolation, steps: [step] }
}

/** Whether the newer table has ended sign-ins in a way that `endedInTable` cannot repeat. */
export function hasOtherCutoffs(comparison: Comparison): boolean {
  const { table } = comparison.present
  const isRepeatable = (prefix: string) =>
    prefix === '' || table.tenants.some(one => one.prefix === prefix)
  return newerTables(comparison)
    .flatMap(({ cutoffs = [] }) => cutoffs)
    .some(
      ({ prefix, beforeMs, isVoid }) =>
        beforeMs > comparison.sinceMs && (isVoid || !isRepeatable(prefix))
    )
}

const hasCutoff = ({ cutoffs = [] }: RoutingTable, prefix: string, beforeMs: number): boolean =>
  cutoffs.some(own => !own.isVoid && prefix.startsWith(own.prefix) && own.beforeMs >= beforeMs)

/** The other settings that differ in the newer table. Only the operator can judge them. */
export function changedSettings(comparison: Comparison): string[] {
  const { table } = comparison.present
  const [own, later] = [overridesOf(table), overridesOf(newerTables(comparison)[0] ?? table)]
  const isRepeated = (name: string): boolean =>
    accessSettings.includes(name) || (name === isolation && later.get(name) === true)
  return [...new Set([...own.keys(), ...later.keys()])].filter(
    name => !isRepeated(name) && !isDeepStrictEqual(own.get(name), later.get(name))
  )
}
