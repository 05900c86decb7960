import { ignoring } from '@ringset/base'
import { parseSession, peerOf } from '@ringset/protocol'
import { guestLimits } from '@ringset/protocol/server'
import type { ServiceContext } from '../context/context.ts'
import { readAvailable } from '../records/sets.ts'
import { conversationsOf } from './known-users.ts'

/**
 * Up to `guestLimits.contacts` users from a guest's conversations: first from direct messages, then
 * from groups, beginning with the smallest. Undefined if the user is not a guest.
 */
export async function guestContacts(
  context: ServiceContext,
  uid: string
): Promise<{ uids: string[]; isPartial: boolean } | undefined> {
  if (!(await context.guestScopes.isGuest(uid))) return undefined
  const limit = guestLimits.contacts
  const uids = new Set([uid])
  for await (const { session } of conversationsOf(context, uid, false)) {
    if (uids.size >= limit) break
    uids.add(peerOf(parseSession(session), uid)!)
  }
  const { found, hasGaps } = await groupsOf(context, uid)
  for (const { group } of found.sort((a, b) => a.memberCount - b.memberCount)) {
    if (uids.size >= limit) break
    const members = await group.members({ limit }).catch(ignoring('NOT_MEMBER'))
    for (const member of members ?? []) uids.add(member.uid)
  }
  return { uids: [...uids].slice(0, limit), isPartial: hasGaps }
}

async function groupsOf(context: ServiceContext, uid: string) {
  const names: string[] = []
  for await (const { session, role } of conversationsOf(context, uid, true)) {
    if (role !== undefined) names.push(parseSession(session).routingKey)
    if (names.length >= guestLimits.examinedGroups) break
  }
  return await readAvailable(names, async name => {
    const group = context.asUser(uid).group(name)
    const info = await group.info().catch(ignoring('NOT_MEMBER', 'GROUP_NOT_FOUND'))
    return info && !info.dissolved ? { group, memberCount: info.memberCount } : undefined
  })
}
