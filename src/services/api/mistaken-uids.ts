import { RingsetError } from '@ringset/base'
import { accountUid } from '@ringset/base/input'
import type { ApiResponse } from '@ringset/net/rpc'
import { checkUid } from '@ringset/protocol'
import { currentUid } from '../foundation/users/retired-uids.ts'
import type { Call } from './method.ts'

/** See `CheckUser`. It never names a user outside the caller's tenant. */
export async function checkUser(call: Call, uid: string): Promise<ApiResponse<'checkUser'>> {
  const { accounts, caller, config, directory } = call
  checkUid(uid)
  const knowsUsers = config.entry.signIn === 'accounts' || config.entry.signIn === 'oidc'
  // Without accounts, any uid may be a new user, and programs must not be refused. The console only
  // warns its operator, so it goes by what the cluster has seen.
  const goesBySight = caller.via === 'console'
  const isSeen = async (uid: string): Promise<boolean> =>
    (await directory.fullProfile(uid)) !== undefined || (goesBySight && (await isActive(call, uid)))
  if (knowsUsers ? await accounts.get(uid) : !goesBySight || (await isSeen(uid))) {
    return { unknown: false }
  }
  const similarUid = await currentUid(call, accountUid(uid) ?? uid)
  // Check this before the profile, which an earlier call with the same mistake may have created.
  if (similarUid !== uid && caller.owns(similarUid)) {
    const exists = await (knowsUsers ? accounts.get(similarUid) : isSeen(similarUid))
    if (exists) return { unknown: true, similarUid }
  }
  if (knowsUsers && (await isSeen(uid))) return { unknown: false }
  const holder = await directory.resolve(uid).catch(ignoreUnknownUser)
  return { unknown: true, similarUid: holder && caller.owns(holder.uid) ? holder.uid : undefined }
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
 * Any uid can be banned or erased, so a call with a mistyped uid would succeed and leave the user
 * signed in. The call is not redirected to the similar uid, because both users may exist. Rejects
 * with USER_UNKNOWN.
 */
export async function refuseMistakenUids(call: Call, uids: readonly string[]): Promise<void> {
  const refuse = async (uid: string): Promise<void> => {
    const { similarUid } = await checkUser(call, uid)
    if (similarUid === undefined) return
    const remedy = call.caller.via === 'api' ? 'set `exact`' : 'add --exact'
    const text = `${uid} has no account; did you mean ${similarUid}? If not, ${remedy}`
    throw new RingsetError('USER_UNKNOWN', text)
  }
  await Promise.all(uids.filter(uid => call.caller.owns(uid)).map(refuse))
}
