import { assert, RingsetError } from '@ringset/base'
import { type TableView, tenantOf } from '@ringset/routing-table'
import {
  type Action,
  actionRefusal,
  actions,
  allActions,
  foldPrefix,
  type Policy
} from '@ringset/routing-table/access'
import { z } from 'zod'
import { type FieldNote, prefix, settableList, withNote } from './fields.ts'

const allowed: FieldNote = {
  about: 'An [action](../build/marketplace.md#permissions) that users may take in the namespace.',
  tradeOff: '`presence` cannot be combined with `create`, `join` or `manage`.'
}

const namespace = z.strictObject({
  prefix: prefix(64, {
    about:
      "The beginning of the names of a namespace's groups and rooms, including any tenant prefix unless `perTenant` is set. Case is ignored, and the longest prefix decides.",
    tradeOff: 'Groups that users have already created under the prefix keep their members.'
  }),
  perTenant: withNote(z.boolean().optional(), {
    about:
      'Whether `prefix` follows the prefix of each tenant, so that `case-` covers `acme/case-7` and `beta/case-9`.',
    tradeOff: 'It also covers the names without a tenant that begin with `prefix`.'
  }),
  allow: z
    .array(withNote(z.enum(actions).exclude(['find', 'profile']), allowed))
    .max(actions.length),
  formerMembers: withNote(z.enum(['keep', 'nothing']).optional(), {
    about:
      "What users may read of the namespace's groups [after they have left](../reference/rules.md#former-members), unless the group decides. The default is `nothing`. In a namespace that was declared before cluster version 6.0, it is `keep`, except for guests.",
    tradeOff: 'A change also applies to those who have left earlier.'
  })
})

export const permissions = z.strictObject({
  default: withNote(
    z
      .union([z.enum(['auto', 'all']), z.array(z.enum(actions)).max(actions.length)])
      .default('auto')
      .meta({ example: '[send, react]' }),
    {
      about:
        'The [actions](../build/marketplace.md#permissions) that users may take outside the namespaces, and in direct conversations: a list, or `all`. `auto` allows nothing once a namespace is declared. Until then it acts as `all`, but without `find` under `entry.signIn: none`.',
      tradeOff: '`all` does not include `presence` and `delete`.'
    }
  ),
  namespaces: settableList(namespace, 100, {
    about:
      'What users may do in the groups and rooms whose names begin with a prefix. Unless `permissions.default` is set, the first namespace forbids everything elsewhere, including direct messages.',
    example: '[{prefix: order-, allow: [send, react]}]'
  })
})

interface PolicyConfig {
  readonly permissions: z.output<typeof permissions>
  readonly directory: { readonly search: boolean | 'auto' }
  readonly entry: { readonly signIn: string }
}

/** Returns the actions of `permissions.default`, and the reason that a refusal adds. */
function defaultOf({ permissions, entry }: PolicyConfig): [readonly Action[], string] {
  if (permissions.default === 'all') return [allActions, '']
  if (permissions.default !== 'auto') return [permissions.default, '']
  if (permissions.namespaces.length > 0)
    return [[], ', which allows nothing by default once a namespace is declared']
  if (entry.signIn !== 'none') return [allActions, '']
  // These users are an application's customers, who must not be able to list each other.
  return [allActions.filter(action => action !== 'find'), ' with entry.signIn: none']
}

/**
 * @param view gives the routing table. Without it, the policy can decide about no group or room.
 */
export function policyOf(config: PolicyConfig, view?: () => Pick<TableView, 'table'>): Policy {
  const tenantPrefixOf = (name: string): string => {
    assert(view !== undefined, 'a policy for groups and rooms has the routing table')
    return tenantOf(name, view().table)?.prefix ?? ''
  }
  const [allow, reason] = defaultOf(config)
  const found: Action[] = config.directory.search === true ? ['find'] : []
  const namespaces = config.permissions.namespaces.map(({ prefix, perTenant, ...rule }) => ({
    prefix: foldPrefix(prefix),
    ...(perTenant && { tenantPrefixOf }),
    ...rule,
    name: `the namespace "${prefix}"`
  }))
  return [
    ...namespaces.sort((a, b) => b.prefix.length - a.prefix.length),
    { prefix: '', allow: [...allow, ...found], name: `permissions.default${reason}` }
  ]
}

/**
 * Throws FORBIDDEN unless users may take an action that is not a request to a set.
 * @param name a group or a room.
 */
export function requireAction(
  config: PolicyConfig,
  action: Action,
  name: string,
  view?: Parameters<typeof policyOf>[1]
): void {
  const refusal = actionRefusal(policyOf(config, view), action, name)
  if (refusal !== undefined) throw refusal
}

/** Whether users may list and search people and open groups. */
export function allowsDirectorySearch(config: PolicyConfig): boolean {
  return config.directory.search !== false && !actionRefusal(policyOf(config), 'find', '')
}

/** Throws DIRECTORY_SEARCH_OFF unless `allowsDirectorySearch`. */
export function requireDirectorySearch(config: PolicyConfig): void {
  requireAction(config, 'find', '')
  if (!allowsDirectorySearch(config)) throw new RingsetError('DIRECTORY_SEARCH_OFF')
}
