/* Lists the access that works after a restore or a recovery. This file does no I/O. */

import { getOrInsert } from '@ringset/base/collections'
import {
  type AccessChange,
  type Account,
  accessLists,
  type ListedItem,
  permissionOf,
  subjectOfItem,
  userRoles
} from '@ringset/protocol/records'
import { collections, type Permission, solePasswordPath } from '@ringset/protocol/server'
import { isLeaked, keyIdOf } from '@ringset/routing-table/access'
import { type ChosenData, isUnexpired } from './history.ts'

/** A permission of the chosen history, and the record that holds it. */
export type Held = Permission & { readonly record: ChosenData['records'][number] }

type Lists = ReadonlyMap<string, unknown>

interface KeptData {
  readonly chosen: ChosenData
  readonly lists: Lists
  hasReverted(name: string | undefined): boolean
}

/** Returns the rule that applies to a `credential`, as declared by its collection. */
export const ruleOf = ({ place }: Pick<AccessChange, 'place'>) =>
  place && collections.find(({ name }) => name === place.collection)?.credentials?.[place.path]

/** Describes a `credential` for operators. */
export function holderOf({ name, place }: Pick<AccessChange, 'name' | 'place'>): string {
  const key = place?.key || name
  return name.endsWith(key) ? key : `${name} (${key})`
}

/** The subjects in one of `accessLists`. */
export const itemsOf = (lists: Lists, name: string): string[] =>
  ((lists.get(name) ?? []) as ListedItem[]).map(subjectOfItem)

/**
 * Returns the holders of each kind of access that survives the changes. It includes every secret
 * that a collection declares, so a new kind of credential is listed without further code.
 */
export function remainingAccess(
  data: KeptData,
  held: readonly Held[],
  changes: readonly AccessChange[],
  voidsSignIns: boolean
): Record<string, string[]> {
  const { table, groups } = data.chosen
  const lowered = new Map(changes.map(change => [permissionOf(change), change.to]))
  const subjectsOf = (wanted: AccessChange['kind']) =>
    changes.flatMap(({ kind, subject }) => (kind === wanted ? [subject.split(' ')] : []))
  const leaks = subjectsOf('leakedKey').map(([id, since]) => ({ id: id!, sinceMs: Number(since) }))
  const leakedKeys = [...(table.leakedKeys ?? []), ...leaks]
  const remaining = new Map<string, Set<string>>()
  const add = (title: string, item: string) =>
    getOrInsert(remaining, title, () => new Set()).add(item)
  for (const one of held) {
    const { kind, name, record } = one
    const [level, rule] = [lowered.get(permissionOf(one)) ?? one.level, ruleOf(one)]
    if (kind === 'role' && level > 0) add(`${userRoles[level]}s`, name)
    if (kind === 'role' && record.value.provider) add('users of the identity provider', name)
    if (kind === 'renewal' && !(voidsSignIns && data.hasReverted(name)))
      add('signed-in users', name)
    const works = level > 0 && isUsable(one) && !isLeaked({ leakedKeys }, keyStampOf(one))
    if (rule !== undefined && !rule.isMarker && works) add(rule.title, holderOf(one))
  }
  const uninviting = new Set(
    changes.flatMap(({ kind, name }) => (kind === 'invitation' ? name : []))
  )
  for (const [name, { invitation }] of groups) {
    if (invitation && !uninviting.has(name)) add('group invitations', name)
  }
  for (const { name, hash: subject, expiresAtMs } of table.apiKeys ?? []) {
    const isRevoked =
      lowered.has(permissionOf({ kind: 'apiKey', name, subject })) ||
      leaks.some(({ id }) => id === keyIdOf(subject))
    if (!isRevoked && isUnexpired(expiresAtMs)) add('API keys', name)
  }
  for (const name of accessLists) {
    for (const subject of itemsOf(data.lists, name)) {
      if (!lowered.has(permissionOf({ kind: 'listed', name, subject }))) add(name, subject)
    }
  }
  return Object.fromEntries([...remaining].map(([title, items]) => [title, [...items].sort()]))
}

/** False for an expired link, and for the second entry that a password without a factor has. */
function isUsable({ place, record }: Held): boolean {
  if (place?.path === 'link.hash') return (record.value as Account).link!.expiresAtMs > Date.now()
  return place?.path !== solePasswordPath
}

/** A secret's stamp is stored beside it. */
function keyStampOf({ place, record }: Held): string | undefined {
  const [field, nested] = place?.path.split('.') ?? []
  const holder = nested === undefined ? record.value : record.value[field!]
  return (holder as { keyStamp?: string } | undefined)?.keyStamp
}
