import { readSession } from '@ringset/protocol'
import type { Host } from '#conversation/host.ts'
import { isPresent, type Member } from '../state/member.ts'

/**
 * Returns the present members of a group, according to this set's copy. The list is empty if the
 * group has more than `sizeMax` members or is dissolved, or if the session is not that of a group.
 */
export function smallGroupMembers(host: Host, session: string, sizeMax: number): Member[] {
  const { env, machine, rows } = host
  const named = readSession(session)
  if (named?.type !== 'group') return []
  const group = { slot: env.table().slotOf(named.routingKey), session }
  const { memberCount, isLarge, dissolved } = machine.groups.info(rows, group)
  if (isLarge || dissolved || memberCount > sizeMax) return []
  return [...machine.groups.members(rows, group)].filter(isPresent)
}
