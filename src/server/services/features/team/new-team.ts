import { ignoring } from '@ringset/core/base/errors.ts'
import type { ServiceContext } from '../../foundation/context/context.ts'

/** Values by the names of their fields. */
export type SettingValues = Readonly<Record<string, unknown>>

/** Changes cluster-wide settings for a user, with an entry in the audit log. */
export type ChangeSettings = (uid: string, title: string, values: SettingValues) => Promise<void>

const firstGroup = 'general'

/**
 * If this administrator is the first user, creates `general`, and returns the settings of the new
 * team. Otherwise undefined. It can be repeated until the settings are stored.
 */
export async function prepareNewTeam(
  { accounts, asBackend, config, directory }: ServiceContext,
  uid: string,
  name: string
): Promise<SettingValues | undefined> {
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
    .catch(ignoring('GROUP_EXISTS', 'GROUP_DISSOLVED'))
  return {
    'directory.teamName': name,
    ...(created && { 'directory.defaultGroups': [firstGroup] })
  }
}
