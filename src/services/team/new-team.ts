import { ignoring } from '@ringset/base'
import type { ServiceContext } from '../foundation/context/context.ts'

/** Setting values by field name. */
export type SettingValues = Readonly<Record<string, unknown>>

/** Changes cluster-wide settings for a user, with an entry in the audit log. */
export type ChangeSettings = (uid: string, title: string, values: SettingValues) => Promise<void>

const firstGroup = 'general'

/**
 * The settings that give the team a name. Naming it for the first time also enables presence
 * sharing.
 */
export function namingOf({ config }: ServiceContext, name: string): SettingValues {
  const { teamName, presence } = config.directory
  const sharesPresence = teamName === undefined && presence === 'auto'
  return { 'directory.teamName': name, ...(sharesPresence && { 'directory.presence': 'team' }) }
}

/**
 * If this administrator is the first user, creates `general`, and returns the settings of the new
 * team. Otherwise undefined. It is safe to retry until the settings are stored.
 */
export async function prepareNewTeam(
  context: ServiceContext,
  uid: string,
  name: string
): Promise<SettingValues | undefined> {
  const { accounts, asBackend, config, directory } = context
  const { teamName, defaultGroups } = config.directory
  if (teamName !== undefined || defaultGroups.length > 0) return undefined
  if (directory.prefixOf(uid) !== '') return undefined
  const { accounts: all, next, isPartial } = await accounts.list()
  const isAlone = all.every(other => other.uid === uid || other.state === 'invited')
  if (!isAlone || next !== undefined || isPartial) return undefined
  // An existing group of this name may be private, so it does not become a default group.
  const created = await asBackend()
    .group(firstGroup)
    .create({ members: [uid], joining: 'open', history: 'all', adding: 'members' })
    .catch(ignoring('GROUP_EXISTS', 'GROUP_NAME_TAKEN', 'GROUP_DISSOLVED'))
  return {
    ...namingOf(context, name),
    ...(created && { 'directory.defaultGroups': [firstGroup] })
  }
}
