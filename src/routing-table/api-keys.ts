import { list, struct, text, uint } from '@ringset/base/encoding'
import { type Creation, findCreation, isKeyStopped } from './access/creations.ts'
import { keyIdOf } from './access/leaked-keys.ts'

/** A server API key. The cluster stores only its hash. */
export interface ApiKey {
  readonly name: string
  /** SHA-256 of the key, as 64 hex digits. */
  readonly hash: string
  readonly scopes: readonly string[]
  /** The id of the tenant that the key is restricted to, or empty if it is unrestricted. */
  readonly tenant: string
  /** When the key was created, in milliseconds since 1970. */
  readonly createdAtMs: number
  /** When the key expires, in milliseconds since 1970; 0 = never. */
  readonly expiresAtMs: number
  /** The key's rate limit, or 0 to use the `api.callsPerSecond` setting. */
  readonly callsPerSecond: number
}

/** The scopes of this release, and what they allow. api.proto gives each method's scope. */
export const apiScopes = {
  tokens: 'issue connect tokens, and thereby act as any user',
  'messages:read': 'read and search histories, and list conversations',
  'messages:write': 'send, edit and recall messages and notices, and react',
  'users:read': 'list users, and view presence, devices and profiles',
  'users:write': 'kick, sign out and ban users, and change profiles',
  'users:export': "export all of a user's data",
  'users:erase': 'erase users',
  'accounts:read': 'list accounts',
  'accounts:write': 'invite and reset accounts; can act as users without a role',
  'accounts:roles': 'grant roles, which control the cluster; not part of `all`',
  import: 'import people, groups and messages with any sender and time',
  bots: 'create, change and delete bots, and thereby act as any bot',
  'calls:read': 'list active calls and their participants',
  'calls:write': 'end calls, and test call servers',
  'calls:dial': 'start phone conferences; not part of `all`',
  'statistics:read': 'view daily user, message and byte counts',
  'sms:send': 'send text messages to phones; not part of `all`',
  'groups:read': 'view groups and their members',
  'groups:write': 'create, change and dissolve groups',
  'rooms:read': 'view rooms and their retained messages',
  'rooms:write': 'send to rooms, and change them',
  'tenants:read': 'list tenants, and view their limits and storage',
  'tenants:write': 'add, limit, suspend and erase tenants',
  handlers: 'handle client requests; not part of `all`'
} as const

/** The scope for assigning roles. It can create administrators, so `all` does not include it. */
export const rolesScope: keyof typeof apiScopes = 'accounts:roles'

export const dialScope: keyof typeof apiScopes = 'calls:dial'

export const smsScope: keyof typeof apiScopes = 'sms:send'

/**
 * The scope that covers all handler names. In contrast, `handlers:orders` covers only `orders` and
 * `orders.…`.
 */
export const handlersScope: keyof typeof apiScopes = 'handlers'

/** Whether this release knows a scope. */
export const isScope = (scope: string): boolean =>
  Object.hasOwn(apiScopes, scope) ||
  (scope.length <= 64 && /^handlers:[\w-]+(\.[\w-]+)*$/.test(scope))

/** Whether a key with these scopes may register the handler with this name. */
export const mayHandle = (scopes: readonly string[], name: string): boolean =>
  scopes.some(
    scope => scope === handlersScope || `${handlersScope}:${name}.`.startsWith(`${scope}.`)
  )

/** Whether a scope lets a key create, act as, export or remove users. */
export const isAdministrative = (scope: string): boolean =>
  /^(accounts:(write|roles)|users:(write|export|erase)|import|bots|tokens)$/.test(scope)

/** The scopes that `--scope all` grants. */
export const usualScopes = Object.keys(apiScopes).filter(
  scope => ![rolesScope, dialScope, smsScope, handlersScope].some(named => named === scope)
)

export const apiKeyLimits = {
  /** @limit Server API: keys → `TOO_MANY_API_KEYS` */
  keys: 256,
  scopes: 64
} as const

const word = text(64)
export const apiKeyField = struct({
  name: word,
  hash: word,
  scopes: list(word, apiKeyLimits.scopes),
  tenant: word,
  createdAtMs: uint(),
  expiresAtMs: uint(),
  callsPerSecond: uint()
})

const wordPattern = /^[A-Za-z0-9][A-Za-z0-9._:-]{0,63}$/

/** Checks only the syntax, because replicas of different releases know different scopes. */
export function validApiKey({ name, hash, scopes, tenant, ...numbers }: ApiKey): boolean {
  return (
    [name, ...scopes, tenant || name].every(one => wordPattern.test(one)) &&
    /^[0-9a-f]{64}$/.test(hash) &&
    scopes.length <= apiKeyLimits.scopes &&
    Object.values(numbers).every(number => Number.isSafeInteger(number) && number >= 0)
  )
}

/** Returns the current scopes of the key with this hash, or none if it does not work. */
export function scopesOfKey(
  table:
    | {
        readonly apiKeys?: readonly ApiKey[] | undefined
        readonly creations?: readonly Creation[] | undefined
      }
    | undefined,
  hash: string,
  wallMs: number
): readonly string[] {
  if (isKeyStopped(findCreation(table, 'key', keyIdOf(hash)))) return []
  const key = table?.apiKeys?.find(key => key.hash === hash)
  return key && (key.expiresAtMs === 0 || wallMs < key.expiresAtMs) ? key.scopes : []
}
