import { type Action, foldPrefix } from '@ringset/routing-table/access'
import type { Rule } from './rule.ts'

/** With these actions, a user decides who shares a group with whom. */
const admitting: readonly Action[] = ['create', 'join', 'manage']

/** Rules for the `permissions` section, by name. */
export const permissionRules: Readonly<Record<string, Rule>> = {
  'namespace-prefix-unique': ({ permissions }, report) => {
    const prefixes = permissions.namespaces.map(
      ({ prefix, perTenant = false }) => `${perTenant} ${foldPrefix(prefix)}`
    )
    for (const [i, prefix] of prefixes.entries()) {
      if (prefixes.indexOf(prefix) === i) continue
      report(['permissions', 'namespaces', i, 'prefix'], 'is already used')
    }
  },
  'namespace-prefix-literal': ({ permissions }, report) => {
    for (const [i, { prefix }] of permissions.namespaces.entries()) {
      if (!prefix.includes('*')) continue
      const text =
        'is not a pattern: omit the *, because a prefix covers all names that begin with it'
      report(['permissions', 'namespaces', i, 'prefix'], text)
    }
  },
  'presence-needs-closed-groups': ({ permissions }, report) => {
    const lists = [
      { allow: permissions.default, path: ['default'] },
      ...permissions.namespaces.map(({ allow }, i) => ({ allow, path: ['namespaces', i, 'allow'] }))
    ]
    for (const { allow, path } of lists) {
      if (typeof allow === 'string' || !allow.includes('presence')) continue
      const other = allow.find(action => admitting.includes(action))
      if (other === undefined) continue
      const text = `has both presence and ${other}: a user could watch a stranger by sharing a group`
      report(['permissions', ...path], text)
    }
  }
}
