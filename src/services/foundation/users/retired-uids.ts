/*
 * Retired uids and their successors, for services: see protocol/revocations/retirement.ts. All
 * functions also reject with the errors of the user's set.
 */

import { RingsetError } from '@ringset/base'
import { checkUid, userNameOf } from '@ringset/protocol'
import { isPermanentBan, teamRecords, uidsOfName } from '@ringset/protocol/records'
import { featureLevels, hasLevel } from '@ringset/routing-table'
import type { ServiceContext } from '../context/context.ts'
import { isAddress } from '../records/addresses.ts'
import { isTaken } from './known-users.ts'

async function bannedSinceMsOf({ asBackend }: ServiceContext, uid: string): Promise<number> {
  return (await asBackend().request(uid, 'LOOKUP', { uids: [uid] })).users[0]!.bannedSinceMs
}

/** Whether a uid has a ban of any kind. */
export async function isBanned(context: ServiceContext, uid: string): Promise<boolean> {
  return (await bannedSinceMsOf(context, uid)) > 0
}

/** Whether a uid belongs to an erased user or a deleted bot. */
export async function isRetired(context: ServiceContext, uid: string): Promise<boolean> {
  const { asBackend, records } = context
  checkUid(uid)
  const bannedSinceMs = await bannedSinceMsOf(context, uid)
  if (bannedSinceMs === 0) return false
  const [erasure, tombstone] = await Promise.all([
    asBackend().erasure(uid),
    records.collection(teamRecords.tombstone).get(uid)
  ])
  return isPermanentBan({
    bannedSinceMs,
    isBeingErased: erasure.state === 'running',
    erasedAtMs: erasure.finishedAtMs ?? 0,
    hasTombstone: tombstone !== undefined
  })
}

/** Retires a uid and frees its handle, but keeps its messages and its name. It is idempotent. */
export async function retire(context: ServiceContext, uid: string): Promise<void> {
  // Write the tombstone before the ban, so that the ban invalidates any unban admitted before the
  // tombstone existed.
  await context.records.collection(teamRecords.tombstone).put(uid, '', {})
  await context.asBackend().ban(uid)
  await context.directory.retire(uid)
}

/**
 * Returns the uid that owns a user name now, or will own it next. If all its uids are retired, the
 * result is the name itself, which is banned.
 */
export async function currentUid(context: ServiceContext, userName: string): Promise<string> {
  const { table } = context.table()
  if (table === undefined) throw new RingsetError('NO_TABLE')
  const opaque = await context.accounts.addresses.uidOf(userName)
  if (opaque !== undefined && !(await isRetired(context, opaque))) return opaque
  for (const uid of uidsOfName(userName, table)) if (!(await isRetired(context, uid))) return uid
  return userName
}

/**
 * The uid for a person whom an operator invites by address. It is opaque, unless the address is a
 * uid that is in use already. Any other name is returned as it is.
 */
export async function uidForAddress(context: ServiceContext, given: string): Promise<string> {
  const { accounts, directory } = context
  const view = context.table()
  const isNew = isAddress(given) && given === userNameOf(given)
  if (!isNew || !hasLevel(view.table, featureLevels.opaqueUids)) return given
  const [uid, opaque] = [await currentUid(context, given), await accounts.addresses.uidOf(given)]
  if (uid === opaque) return uid
  if (!(await isRetired(context, uid)) && (await isTaken(context, uid))) return given
  const retired = opaque !== undefined && (await isRetired(context, opaque)) ? opaque : undefined
  return await accounts.addresses.reserve(given, directory.prefixOf(given), view, retired)
}

/** The uid to invite, given a user name or a uid. Rejects with UID_RETIRED and BAD_UID. */
export async function uidToInvite(context: ServiceContext, given: string): Promise<string> {
  const userName = userNameOf(given)
  const uid = await currentUid(context, userName)
  await refuseRetired(context, given === userName ? uid : given)
  if (given === userName || given === uid) return uid
  throw new RingsetError('BAD_UID', 'a user name cannot contain ~')
}

/** Rejects with UID_RETIRED. The message names the account that has the user name now. */
export async function refuseRetired(context: ServiceContext, uid: string): Promise<void> {
  if (!(await isRetired(context, uid))) return
  const successor = await currentUid(context, userNameOf(uid) || uid)
  const isInUse = successor !== uid && (await context.accounts.get(successor)) !== undefined
  const advice = isInUse ? `its user name now belongs to ${successor}` : 'a uid is never reused'
  throw new RingsetError('UID_RETIRED', `${uid} was erased or deleted, and ${advice}`)
}
