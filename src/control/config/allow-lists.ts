/* Settings that list who may do something. `"*"` is everyone, and an empty list is nobody. */

import type { Violation } from './checked-yaml.ts'
import { everyone } from './schema/fields.ts'
import type { ClusterConfig } from './schema/schema.ts'

/** Whether an allow list includes everyone. */
export function allowsEveryone(entries: readonly string[]): boolean {
  return entries.includes(everyone)
}

/** Whether any account at the identity provider, such as a guest's second one, becomes a member. */
export function makesEveryoneMember({ admission, roles }: ClusterConfig['entry']['oidc']): boolean {
  return allowsEveryone(admission.values) && (roles.member?.includes(everyone) ?? true)
}

/** A warning if the configuration expects guests, but does not confine them. */
export function guestWarnings({ entry: { signIn, oidc } }: ClusterConfig): Violation[] {
  const expectsGuests = oidc.roles.guest.length > 0 || oidc.roles.member !== undefined
  if (signIn !== 'oidc' || !expectsGuests || !makesEveryoneMember(oidc)) return []
  const text =
    'makes every account at the provider a member, so a guest can become one with a second account: list the claim values of your members'
  return [{ path: ['entry', 'oidc', 'roles', 'member'], rule: 'guests-are-confined', text }]
}
