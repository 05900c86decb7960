/*
 * The permissions that service records hold, such as an account's password and role.
 *
 * A router calls `recordChanges` while it applies a write, so no service can forget to log a
 * revocation. Like all command code, it must accept malformed values, and any change to its results
 * needs a feature level. Only the list of secrets may grow, because it is in the Raft log.
 */

import type { KeyStamp } from '@ringset/routing-table/access'
import { type Account, accountRecords, userRoles } from '../records/account-records.ts'
import { collections } from '../records/collections.ts'
import { teamRecords } from '../records/team-records.ts'
import { tenantRecords } from '../records/tenant-records.ts'
import { type AccessChange, digestOf, guestLevels, permissionOf, revoked } from './revocations.ts'

/** A field with a secret, as `Declaration.credentials` declares it. */
export interface SecretField {
  readonly collection: string
  readonly path: string
}

/** The secrets of all collections that this program knows. */
export const secretFields: readonly SecretField[] = collections.flatMap(
  ({ name, credentials = {} }) => Object.keys(credentials).map(path => ({ collection: name, path }))
)

export interface RecordPlace {
  readonly collection: string
  readonly owner: string
  readonly key: string
}

/** The unchecked fields of a record; undefined if it does not exist. */
export type RecordFields = Readonly<Record<string, unknown>> | undefined

export type Permission = Omit<AccessChange, 'from' | 'to'> & { readonly level: number }
type Levels = (value: RecordFields, key: string) => Omit<Permission, 'name'>[]

/** Pseudo path for a password that works without a second factor. It is not a stored field. */
export const solePasswordPath = 'solePassword'

const numberIn = (value: unknown): number => (typeof value === 'number' ? value : 0)

/** The permissions other than secrets, by collection. */
const levelsIn = new Map<string, Levels>([
  [
    accountRecords.account.name,
    value => {
      const level = Math.max(0, userRoles.indexOf(value?.role as Account['role']))
      return value
        ? [{ kind: 'role', subject: '', createdAtMs: numberIn(value.createdAtMs), level }]
        : []
    }
  ],
  [
    accountRecords.signIn.name,
    (value, subject) => {
      const used = value?.used as AccessChange['used']
      return value?.lastUsedAtMs
        ? [{ kind: 'renewal', subject, used, level: -numberIn(used?.step) }]
        : []
    }
  ],
  [
    teamRecords.link.name,
    (value, subject) =>
      value
        ? [{ kind: 'linkUses', subject, level: numberIn(value.limit) - numberIn(value.used) }]
        : []
  ],
  [
    teamRecords.deactivation.name,
    value => [{ kind: 'deactivation', subject: '', level: value && !value.isExpiry ? 0 : 1 }]
  ],
  [
    teamRecords.tombstone.name,
    value => [{ kind: 'retirement', subject: '', level: value ? 0 : 1 }]
  ],
  [
    tenantRecords.tenant.name,
    (value, subject) => [{ kind: 'tenantErasure', subject, level: value?.erasure ? 0 : 1 }]
  ],
  [
    teamRecords.guest.name,
    value => {
      if (value === undefined) return [{ kind: 'guest', subject: '', level: guestLevels.member }]
      const guest = { invitedBy: value.invitedBy as string, isAddress: 'invitedTo' in value }
      const level = numberIn(value.untilMs) || guestLevels.noExpiry
      return [{ kind: 'guest', subject: '', guest, level }]
    }
  ]
])

/** The key stamps in a record, each with the plural name of what it marks. */
export function keyStampsIn(collection: string, value: RecordFields): [string, KeyStamp][] {
  const { keyStamps = {} } = collections.find(({ name }) => name === collection) ?? {}
  return Object.entries(keyStamps).flatMap(([path, title]) =>
    secretsAt(value, path).map((stamp): [string, KeyStamp] => [title, String(stamp)])
  )
}

export const holdsPermissions = (collection: string, secrets = secretFields): boolean =>
  levelsIn.has(collection) || secrets.some(field => field.collection === collection)

/** The secrets at a path such as `link.hash`. Each item of a list is one secret. */
function secretsAt(value: RecordFields, path: string): unknown[] {
  if (path === solePasswordPath) return value?.factorSecrets ? [] : secretsAt(value, 'passwordHash')
  const found = path.split('.').reduce((at: unknown, field) => (at as RecordFields)?.[field], value)
  return [found].flat().filter(Boolean)
}

/**
 * Identifies a secret in a `credential` change. A second factor is identified by id and time only.
 */
export function subjectOfSecret({ key, path }: { key: string; path: string }, secret: unknown) {
  const { id, createdAtMs } = secret as NonNullable<RecordFields>
  return digestOf([key, path, id === undefined ? secret : [id, createdAtMs]])
}

/** The permissions that one state of a record grants. */
export function permissionsIn(
  { collection, owner: name, key }: RecordPlace,
  value: RecordFields,
  secrets = secretFields
): Permission[] {
  const found = levelsIn.get(collection)?.(value, key) ?? []
  for (const { path } of secrets.filter(field => field.collection === collection)) {
    const place = { collection, key, path }
    for (const secret of secretsAt(value, path)) {
      found.push({ kind: 'credential', subject: subjectOfSecret(place, secret), place, level: 1 })
    }
  }
  return found.map(permission => ({ ...permission, name }))
}

/** Returns the permissions that a record write revokes and grants. */
export function recordChanges(
  at: RecordPlace,
  [before, after]: readonly [RecordFields, RecordFields],
  secrets: readonly SecretField[]
): AccessChange[] {
  const heldIn = (value: RecordFields) =>
    new Map(permissionsIn(at, value, secrets).map(one => [permissionOf(one), one]))
  const [had, has] = [heldIn(before), heldIn(after)]
  const changes: AccessChange[] = []
  for (const [id, { level: _, ...permission }] of new Map([...had, ...has])) {
    const absent = permission.kind === 'credential' ? 0 : undefined
    const [from = absent, to = absent] = [had.get(id)?.level, has.get(id)?.level]
    if (from !== undefined && to !== undefined && from !== to)
      changes.push({ ...permission, from, to })
  }
  // A deactivated user is locked out already, so a ban changes only this field.
  if (
    at.collection === teamRecords.deactivation.name &&
    before?.staysBanned === false &&
    after?.staysBanned
  ) {
    changes.push({ kind: 'ban', name: at.owner, subject: '', ...revoked })
  }
  return changes
}
