import { ignoring, RingsetError } from '@ringset/base'
import { accountUid } from '@ringset/base/input'
import type { ApiResponse } from '@ringset/net/rpc'
import { checkUid } from '@ringset/protocol'
import { isTaken } from '../foundation/users/known-users.ts'
import { currentUid, isRetired } from '../foundation/users/retired-uids.ts'
import type { Call } from './method.ts'

/** The users who are looked up at once. */
const batchUsers = 200

const knowsUsers = ({ config }: Call): boolean => ['accounts', 'oidc'].includes(config.entry.signIn)

/** Whether an operator seems to have typed several uids as one. */
const isRunTogether = ({ caller }: Call, uid: string): boolean =>
  caller.isPerson && /[\s,]/.test(uid)

/** See `CheckUser`. It never names a user outside the caller's tenant. */
export async function checkUser(call: Call, uid: string): Promise<ApiResponse<'checkUser'>> {
  const { accounts, caller, directory } = call
  checkUid(uid)
  const hasAccounts = knowsUsers(call)
  // Without accounts, any uid may be a new user, and programs must not be refused. The console only
  // warns its operator, so it goes by what the cluster has seen.
  const goesBySight = caller.via === 'console' || isRunTogether(call, uid)
  const isSeen = async (uid: string): Promise<boolean> =>
    (await directory.fullProfile(uid)) !== undefined || (goesBySight && (await isActive(call, uid)))
  if (hasAccounts ? await accounts.get(uid) : !goesBySight || (await isSeen(uid))) {
    return { unknown: false }
  }
  const similarUid = await currentUid(call, accountUid(uid) ?? uid)
  // Check this before the profile, which an earlier call with the same mistake may have created.
  if (similarUid !== uid && caller.owns(similarUid)) {
    const exists = await (hasAccounts ? accounts.get(similarUid) : isSeen(similarUid))
    if (exists) return { unknown: true, similarUid }
  }
  if (hasAccounts && (await isSeen(uid))) return { unknown: false }
  const holder = await directory.resolve(uid).catch(ignoreUnknownUser)
  if (holder && caller.owns(holder.uid)) return { unknown: true, similarUid: holder.uid }
  if (await isRetired(call, uid)) return { unknown: true }
  // A back end can issue a token for a user without an account.
  return { unknown: !((await isTaken(call, uid)) || (await isActive(call, uid))) }
}

/** Whether a user has a conversation, or a device that is online. */
async function isActive({ asBackend }: Call, uid: string): Promise<boolean> {
  const [{ users }, { total }] = await Promise.all([
    asBackend().request(uid, 'LOOKUP', { uids: [uid] }),
    asBackend().request(uid, 'CONVERSATIONS', { uid, limit: 1, after: '' })
  ])
  return total > 0 || users[0]!.routes.length > 0
}

export function ignoreUnknownUser(error: RingsetError): undefined {
  if (error.code !== 'USER_UNKNOWN') throw error
}

/**
 * Any uid can be banned, erased or removed from a group, so a call with a mistyped uid would
 * succeed and leave the intended user untouched. The call is not redirected to a similar uid,
 * because both users may exist. A user whose set is down is not checked, so that the outage blocks
 * no change of a group in another set. Rejects with USER_UNKNOWN.
 */
export async function refuseMistakenUids(call: Call, uids: readonly string[]): Promise<void> {
  const refuse = async (uid: string): Promise<void> => {
    const { unknown, similarUid } =
      (await checkUser(call, uid).catch(ignoring('SET_UNAVAILABLE'))) ?? {}
    if (!unknown || !(similarUid || knowsUsers(call) || isRunTogether(call, uid))) return
    // An erasure can be repeated.
    if (!similarUid && (await isRetired(call, uid))) return
    // The console has no way to insist on a uid.
    if (call.caller.via === 'console') {
      const question = similarUid ? `; did you mean ${similarUid}?` : ''
      throw new RingsetError('USER_UNKNOWN', `${uid} has no account${question}`)
    }
    const remedy = call.caller.via === 'api' ? 'set `exact`' : 'add --exact'
    const advice = similarUid ? `did you mean ${similarUid}? If not,` : 'to use it anyway,'
    throw new RingsetError('USER_UNKNOWN', `${uid} has no account; ${advice} ${remedy}`)
  }
  const own = [...new Set(uids)].filter(uid => call.caller.owns(uid))
  for (let at = 0; at < own.length; at += batchUsers)
    await Promise.all(own.slice(at, at + batchUsers).map(refuse))
}
