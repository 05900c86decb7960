/* What the `permissions` section lets users do, by the name of a group or room. */

import { RingsetError } from '@ringset/base'
import { foldName } from '@ringset/base/input'
import { featureLevels, hasLevel } from '../feature-level.ts'
import type { RoutingTable } from '../table.ts'

/** See docs/build/marketplace.md. */
export const actions = [
  'send',
  'edit',
  'recall',
  'react',
  'pin',
  'join',
  'leave',
  'create',
  'manage',
  'presence',
  'find',
  'profile',
  'delete'
] as const
export type Action = (typeof actions)[number]

/** The actions that are allowed in the groups and rooms whose names begin with `prefix`. */
export interface Rule {
  /** In the form of `foldPrefix`. Empty for the default rule. */
  readonly prefix: string
  /** If set, `prefix` follows the prefix of a name's tenant, which this function returns. */
  readonly tenantPrefixOf?: ((name: string) => string) | undefined
  readonly allow: readonly Action[]
  /** How a refusal names the rule. */
  readonly name: string
  /** What the former members of these groups may read, if the rule says so. */
  readonly formerMembers?: 'keep' | 'nothing' | undefined
}

/**
 * The rules, longest prefix first. The last one is the default, which also covers direct sessions.
 */
export type Policy = readonly Rule[]

/**
 * Every action except `presence`, which is unsafe where users can add each other to groups, and
 * `delete`, which destroys the messages of other users.
 */
export const allActions: readonly Action[] = actions.filter(
  action => action !== 'presence' && action !== 'delete'
)

export const openPolicy: Policy = [{ prefix: '', allow: allActions, name: 'permissions.default' }]

/**
 * Rules ignore case, as group names do: `Order-3` would otherwise reserve the name `order-3`. A
 * sigma has a special form at the end of a word, which a prefix must not depend on.
 */
export const foldPrefix = (text: string): string => foldName(text).replaceAll('ς', 'σ')

/** @param name a group or a room; empty for a direct session, `find` and `profile`. */
function ruleFor(policy: Policy, name: string): Rule {
  const folded = policy.length === 1 ? '' : foldPrefix(name)
  const whole = policy.find(rule => !rule.tenantPrefixOf && folded.startsWith(rule.prefix))!
  const own =
    name === '' ? undefined : policy.find(rule => rule.tenantPrefixOf)?.tenantPrefixOf?.(name)
  if (own === undefined) return whole
  const rest = foldPrefix(name.slice(own.length))
  const relative = policy.find(rule => rule.tenantPrefixOf && rest.startsWith(rule.prefix))
  // The rule that covers more of the name decides, so one tenant can have an exception.
  const length = relative ? foldPrefix(own).length + relative.prefix.length : 0
  return length > whole.prefix.length ? relative! : whole
}

export function allows(policy: Policy, action: Action, name: string): boolean {
  return ruleFor(policy, name).allow.includes(action)
}

/**
 * Returns what the former members of a group may read, unless the group decides that itself.
 * `auto` means that guests keep nothing, and other users keep what they could read.
 */
export function formerAccess(
  policy: Policy,
  table: Pick<RoutingTable, 'level' | 'olderNamespaces'>,
  name: string
): 'keep' | 'nothing' | 'auto' {
  const { prefix, formerMembers, tenantPrefixOf } = ruleFor(policy, name)
  if (formerMembers !== undefined) return formerMembers
  if (prefix === '' || !hasLevel(table, featureLevels.formerMembers)) return 'auto'
  return !tenantPrefixOf && table.olderNamespaces?.includes(prefix) ? 'auto' : 'nothing'
}

/** Returns an error that names the action and the rule, unless the policy allows the action. */
export function actionRefusal(
  policy: Policy,
  action: Action,
  name: string
): RingsetError | undefined {
  const rule = ruleFor(policy, name)
  if (rule.allow.includes(action)) return undefined
  const code = action === 'find' ? 'DIRECTORY_SEARCH_OFF' : 'FORBIDDEN'
  return new RingsetError(code, `the action "${action}" is not allowed by ${rule.name}`)
}
