/*
 * A link or an invitation grants access on behalf of its creator, so it works only while the
 * creator could create it again. This is checked at each use: nothing has to find the links of a
 * key that expires, or of an administrator who leaves. If a lookup fails, so does the use.
 */

import { type Account, teamRecords } from '@ringset/protocol/records'
import { requireOpen } from '@ringset/routing-table/access'
import type { AccountView } from '../accounts/accounts.ts'
import { hasLostKey, type LinkCreator } from '../accounts/link-creator.ts'
import type { ServiceContext } from '../context/context.ts'
import { ignoreUnavailable } from '../records/sets.ts'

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

/** Shows a link as expired while its source is not valid. */
export async function withLinkState(
  context: ServiceContext,
  view: AccountView
): Promise<AccountView> {
  if (view.state !== 'invited' && view.state !== 'reset') return view
  return (await hasDeadLink(context, view.uid)) ? { ...view, state: 'expired' } : view
}

/** Whether an account has a link that does not work now. False if an outage hides the answer. */
export async function hasDeadLink(context: ServiceContext, uid: string): Promise<boolean> {
  const account = await context.accounts.get(uid)
  if (account?.link === undefined) return false
  if (account.link.expiresAtMs <= context.clock.wallMs()) return true
  return (await hasLinkSource(context, uid, account).catch(ignoreUnavailable)) === false
}
