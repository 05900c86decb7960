/*
 * Settings that list who may do something, and in which `"*"` stands for everyone.
 *
 * Up to version 3.0, an empty list meant everyone, so removing the last entry opened access to all.
 * A configuration that already has an empty list keeps that meaning and gets a warning, but a
 * change of the settings cannot empty a list, and a deployment needs the operator's consent. Do not
 * register a new setting here: its empty list must mean nobody.
 */

import type { Violation } from './checked-yaml.ts'
import { type AllowList, fromFeatureSettings } from './feature-settings.ts'
import { everyone } from './schema/fields.ts'
import type { ClusterConfig } from './schema/schema.ts'

const allowLists = fromFeatureSettings((features): AllowList[] => [
  {
    field: 'entry.oidc.admission.values',
    entries: ({ entry }) => (entry.signIn === 'oidc' ? entry.oidc.admission.values : undefined)
  },
  ...features.flatMap(({ allowLists = [] }) => allowLists)
])

const remedy = `list who is allowed, or write ["${everyone}"] for everyone`

/** Whether the value of a registered allow list includes everyone. */
export function allowsEveryone(entries: readonly string[]): boolean {
  return entries.length === 0 || entries.includes(everyone)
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

/** A warning for each active allow list that implicitly allows everyone. */
export function allowListWarnings(config: ClusterConfig): Violation[] {
  return allowLists()
    .filter(({ entries }) => entries(config)?.length === 0)
    .map(({ field }) => ({
      path: field.split('.'),
      rule: 'everyone-is-explicit',
      text: `is empty, which allows everyone: ${remedy}`
    }))
}

/** Returns a warning for each allow list that a change would empty, and so open to everyone. */
export function emptiedAllowLists(before: ClusterConfig, after: ClusterConfig): string[] {
  return allowLists()
    .filter(({ entries }) => entries(after)?.length === 0 && !allowsEveryone(entries(before) ?? []))
    .map(({ field }) => `an empty \`${field}\` allows everyone: ${remedy}`)
}
