/*
 * The names in a request. A method declares what each of its fields names, and everything else is
 * derived from that: whom a token may act as, what a tenant's key must own, which conversations
 * must be in a guest's scope, and which users must exist.
 */

import { RingsetError } from '@ringset/base'
import { groupSession, namesOfSession, p2pSession } from '@ringset/protocol'

/**
 * What a field names. A key with a tenant must own every name, except a `restricted` one.
 * - `actor`: the user in whose name the call acts. Users and bots can name only themselves.
 * - `client`: an actor for whom the call does what only that user's client can do. A key is refused
 *   if that user is banned or erased. The method needs the scope `tokens`, because its results are
 *   not filtered by the key's other scopes.
 * - `subject`: an actor who must exist.
 * - `user`: another user, who may be new.
 * - `target`: another user, who must exist, because a typo would look like a success.
 * - `restricted`: a target who loses access to a group or room. A tenant may restrict anyone there.
 * - `peer`, `group`, `session`: the conversation that the call is about.
 * - `name`: any other uid, group, room or tenant prefix.
 * - `text`: nothing.
 */
export type Role =
  | 'actor'
  | 'client'
  | 'subject'
  | 'user'
  | 'target'
  | 'restricted'
  | 'peer'
  | 'group'
  | 'session'
  | 'name'
  | 'text'

/** Common fields that never contain a name. */
type TextField = 'pageToken' | 'text' | 'name' | 'id' | 'emoji' | 'email' | 'role' | 'device'

type StringField<Request> = {
  [Field in keyof Request]-?: NonNullable<Request[Field]> extends string | readonly string[]
    ? Field
    : never
}[keyof Request]

/** A role, or a function that returns the names inside a structured value. */
type Naming<Value> = Role | ((value: NonNullable<Value>) => readonly string[])

/** Every string field needs an entry, so that a new field cannot bypass the checks. */
export type Names<Request> = {
  readonly [Field in Exclude<StringField<Request>, TextField>]: Naming<Request[Field]>
} & { readonly [Field in keyof Request]?: Naming<Request[Field]> }

/** The fields with which a request names one conversation. */
export const place = { to: 'peer', group: 'group', session: 'session' } as const

const actorRoles: readonly Role[] = ['actor', 'client', 'subject']
const conversationRoles: readonly Role[] = ['peer', 'group', 'session']

/** The fields that have one of these roles. */
export function fieldsWith(names: object, roles: readonly Role[]): string[] {
  return Object.entries(names).flatMap(([field, role]) => (roles.includes(role) ? field : []))
}

/** The values of the fields that have one of these roles. */
export function valuesWith(names: object, roles: readonly Role[], request: object): string[] {
  return fieldsWith(names, roles).flatMap(field => Reflect.get(request, field) ?? [])
}

/** The field that names the acting user, if the method has one. */
export const actorFieldOf = (names: object): string | undefined => fieldsWith(names, actorRoles)[0]

export const actorOf = (names: object, request: object): string | undefined =>
  valuesWith(names, actorRoles, request)[0]

/**
 * The conversations that a request is about, from the point of view of `uid`. Throws BAD_UID and
 * BAD_SESSION.
 */
export function sessionsOf(names: object, request: object, uid: string): string[] {
  const given = (role: Role): string[] => valuesWith(names, [role], request)
  return [
    ...given('peer').map(peer => p2pSession(uid, peer)),
    ...given('group').map(group => groupSession(group)),
    ...given('session')
  ]
}

/**
 * Every uid, group, room and prefix that a key with a tenant must own. Throws BAD_REQUEST, BAD_UID
 * and BAD_SESSION.
 */
export function namesOf(names: object, request: object): string[] {
  const actor = actorOf(names, request)
  if (actor === '' && valuesWith(names, ['peer'], request).length > 0) {
    const text = `\`${actorFieldOf(names)}\` is required in a direct conversation`
    throw new RingsetError('BAD_REQUEST', text)
  }
  // A back end can act in a group without a user.
  const isAnonymous = actor === '' && valuesWith(names, conversationRoles, request).length > 0
  const nested = Object.entries(names).flatMap(([field, naming]): readonly string[] => {
    const value: unknown = Reflect.get(request, field)
    return typeof naming === 'function' && value !== undefined ? naming(value) : []
  })
  return [
    ...(actor === undefined || isAnonymous ? [] : [actor]),
    ...valuesWith(names, ['user', 'target', 'name'], request),
    ...sessionsOf(names, request, actor ?? '').flatMap(session => namesOfSession(session)),
    ...nested
  ]
}

/** The users who must exist. Later pages of a list repeat a request that has been checked. */
export function targetsOf(names: object, request: object): string[] {
  if (Reflect.get(request, 'pageToken')) return []
  return valuesWith(names, ['subject', 'target', 'restricted'], request)
}
