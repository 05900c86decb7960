import { type Action, actions, allows } from '@ringset/routing-table/access'
import { policyOf } from './schema/permissions-schema.ts'
import type { ClusterConfig } from './schema/schema.ts'
import { settingOf } from './settings.ts'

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

/**
 * Like `forbiddenActions`, for a change of the settings. Throws SETTING_INVALID.
 * @param settings all settings, with the values that are in force and those of the file.
 * @param overrides the settings that override the file after the change.
 */
export function forbiddenBy(
  settings: readonly {
    readonly name: string
    readonly value: unknown
    readonly fileValue: unknown
  }[],
  overrides: Readonly<Record<string, unknown>>
): string[] {
  const view = (name: string) => settings.find(setting => setting.name === name)!
  const present = (name: string) => view(name).value as never
  const next = (name: string) => {
    const value = name in overrides ? overrides[name] : view(name).fileValue
    return JSON.parse(settingOf(name, JSON.stringify(value)).json) as never
  }
  const permissions = (read: typeof next): Permissions => ({
    default: read('permissions.default'),
    namespaces: read('permissions.namespaces')
  })
  return forbiddenActions(permissions(present), permissions(next), next('directory.search'))
}
