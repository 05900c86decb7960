import { type Action, actions, allows } from '@ringset/routing-table/access'
import { policyOf } from './schema/permissions-schema.ts'
import type { ClusterConfig } from './schema/schema.ts'

type Permissions = ClusterConfig['permissions']

const actionWords: Readonly<Record<Action, string>> = {
  send: 'sending messages',
  edit: 'editing',
  recall: 'recalling',
  react: 'reacting',
  pin: 'pinning',
  join: 'joining groups',
  leave: 'leaving groups',
  create: 'creating groups',
  manage: 'managing groups',
  presence: 'seeing who is online',
  find: 'searching the directory',
  profile: "changing one's profile",
  delete: 'deleting groups'
}

const list = new Intl.ListFormat('en-GB')

/** Says what users may do with the permissions `before` but not `after`, in whole sentences. */
export function forbiddenActions(
  before: Permissions,
  after: Permissions,
  search: boolean | 'auto'
) {
  // The sign-in method can only forbid more, so whatever these sentences name is forbidden.
  const policyWith = (permissions: Permissions) =>
    policyOf({ permissions, directory: { search }, entry: { signIn: '' } }, () => ({
      table: undefined
    }))
  const [former, next] = [policyWith(before), policyWith(after)]
  const namespaces = [...before.namespaces, ...after.namespaces].map(({ prefix }) => prefix)
  return [...new Set(['', ...namespaces])].flatMap(prefix => {
    const lost = actions
      .filter(action => prefix === '' || (action !== 'find' && action !== 'profile'))
      .filter(action => allows(former, action, prefix) && !allows(next, action, prefix))
    if (lost.length === 0) return []
    const words = list.format(lost.map(action => actionWords[action]))
    if (prefix !== '')
      return `In groups and rooms that begin with "${prefix}", this forbids ${words}.`
    const way =
      after.default === 'auto' ? ' To allow them, set `permissions.default` to `all`.' : ''
    return `In direct conversations and outside the namespaces, this forbids ${words}.${way}`
  })
}
