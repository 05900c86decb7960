import { ignoring, RingsetError, shellWord } from '@ringset/base'
import { pagesOf } from '@ringset/base/async'
import type { ClusterConfig } from '@ringset/control/config'
import type { ClusterControl } from '@ringset/control/interface'

/**
 * Returns the code of the invitation, or undefined if the user is an administrator already. Throws
 * ACCOUNT_EXISTS for any other account, which may belong to somebody else.
 */
export async function inviteAdministrator(
  { api }: ClusterControl,
  { entry }: ClusterConfig,
  name: string
): Promise<string | undefined> {
  const invitation = await api
    .inviteAccount({ uid: name, role: 'administrator' })
    .catch(ignoring('ACCOUNT_EXISTS'))
  if (invitation) return invitation.code
  const uid = name.toLowerCase()
  if (entry.administrators.includes(uid)) return undefined
  for await (const { accounts } of pagesOf(page => api.listAccounts(page))) {
    if (accounts.some(one => one.uid === uid && one.role === 'administrator')) return undefined
  }
  const text = `the cluster is running, but ${uid} has an account and is no administrator`
  const remedy = `Choose another name, or run \`ringset user role ${shellWord(uid)} administrator\`.`
  throw new RingsetError('ACCOUNT_EXISTS', text, { remedy })
}
