/*
 * A link or an invitation grants access on behalf of its creator, so it works only while the
 * creator could create it again. This is checked at each use: nothing has to find the links of a
 * key that expires, or of an administrator who leaves. If a lookup fails, so does the use.
 */

import { type Account, teamRecords } from '@ringset/protocol/records'
import { requireOpen } from '@ringset/routing-table/access'
import { hasLostKey, type LinkCreator } from '../accounts/link-creator.ts'
import type { ServiceContext } from '../context/context.ts'

/** @param grantsRole whether the link grants a role in the console. */
export async function mayStillInvite(
  { accounts, asBackend, clock, config, table }: ServiceContext,
  creator: LinkCreator,
  grantsRole = false
): Promise<boolean> {
  if (hasLostKey(creator, table().table, clock.wallMs(), grantsRole)) return false
  const { creatorUid: uid } = creator
  if (uid === undefined) return true
  requireOpen(table().table, uid)
  const { users } = await asBackend().request(uid, 'LOOKUP', { uids: [uid] })
  if (users[0]!.bannedSinceMs > 0 || users[0]!.guest !== undefined) return false
  if (config.entry.administrators.includes(uid)) return true
  return (await accounts.get(uid))?.role === 'administrator'
}

/** Whether an account has a link whose creator, and whose team link if any, are still valid. */
export async function hasLinkSource(
  context: ServiceContext,
  uid: string,
  { link, role }: Account
): Promise<boolean> {
  if (link === undefined) return false
  const { administrators, viewers } = context.config.entry
  const grantsRole = role !== 'none' || [...administrators, ...viewers].includes(uid)
  if (!(await mayStillInvite(context, link, grantsRole))) return false
  if (link.teamLink === undefined) return true
  const { owner, id } = link.teamLink
  requireOpen(context.table().table, owner)
  return (await context.records.collection(teamRecords.link).get(owner, id)) !== undefined
}
