import { findTenant, type RoutingTable } from '@ringset/routing-table'
import {
  type ApiKey,
  apiKeyLimits,
  isKeyId,
  keyIdOf,
  type LeakedKey,
  leakedKeysMax,
  validApiKey
} from '@ringset/routing-table/access'

export type KeyRefusal = 'malformed' | 'unknownTenant' | 'usedKey' | 'tooManyKeys'

/** Adds a server API key to the table. Returns the same object if the key already exists. */
export function withKey(table: RoutingTable, key: ApiKey): RoutingTable | KeyRefusal {
  const { apiKeys = [] } = table
  if (!validApiKey(key)) return 'malformed'
  const known = apiKeys.find(({ name, hash }) => name === key.name || hash === key.hash)
  if (known !== undefined) {
    return known.name === key.name && known.hash === key.hash ? table : 'usedKey'
  }
  if (key.tenant !== '' && !findTenant(table, key.tenant)) return 'unknownTenant'
  if (apiKeys.length >= apiKeyLimits.keys) return 'tooManyKeys'
  return { ...table, apiKeys: [...apiKeys, key].sort((a, b) => (a.name < b.name ? -1 : 1)) }
}

/**
 * Revokes a key. It is identified by its hash, so a late retry cannot revoke a new key of the same
 * name.
 */
export function withoutKey(table: RoutingTable, hash: string): RoutingTable {
  const { apiKeys = [] } = table
  const others = apiKeys.filter(key => key.hash !== hash)
  if (others.length === apiKeys.length) return table
  return { ...table, apiKeys: others.length === 0 ? undefined : others }
}

/** Revokes a key if the table has it, and lists it as leaked. A leak is never dated later. */
export function withLeak(
  table: RoutingTable,
  { id, sinceMs }: LeakedKey
): RoutingTable | KeyRefusal {
  const { leakedKeys = [], apiKeys = [] } = table
  if (!isKeyId(id)) return 'malformed'
  const hash = apiKeys.find(key => keyIdOf(key.hash) === id)?.hash
  const revoked = hash === undefined ? table : withoutKey(table, hash)
  if (leakedKeys.some(one => one.id === id && one.sinceMs <= sinceMs)) return revoked
  const others = leakedKeys.filter(one => one.id !== id)
  if (others.length >= leakedKeysMax) return 'tooManyKeys'
  const sorted = [...others, { id, sinceMs }].sort((a, b) => (a.id < b.id ? -1 : 1))
  return { ...revoked, leakedKeys: sorted }
}

/** Replaces the scopes of a key. It has no effect if the key was revoked. */
export function withScopes(
  table: RoutingTable,
  { hash, scopes }: Pick<ApiKey, 'hash' | 'scopes'>
): RoutingTable | KeyRefusal {
  const known = table.apiKeys?.find(key => key.hash === hash)
  if (known === undefined || `${known.scopes}` === `${scopes}`) return table
  return withKey(withoutKey(table, hash), { ...known, scopes })
}
