import { userDataPage } from '@ringset/core/protocol'
import { probePrefix } from '@ringset/core/protocol/records'
import type { ServiceContext } from '../context/context.ts'

/** A uid without an account may still have a role, a ban, or conversations, as a bot does. */
export async function isTaken(context: ServiceContext, uid: string): Promise<boolean> {
  const { accounts, config, directory } = context
  const { administrators, viewers } = config.entry
  if ([...administrators, ...viewers].includes(uid) || uid.startsWith(probePrefix)) return true
  const traces = await Promise.all([
    accounts.get(uid),
    directory.fullProfile(uid),
    context.asBackend().isBanned(uid),
    hasConversations(context, uid)
  ])
  return traces.some(Boolean)
}

export async function hasConversations(
  { asBackend }: ServiceContext,
  uid: string
): Promise<boolean> {
  const reads = [true, false].map(groups =>
    asBackend().request(uid, 'USER_DATA', { uid, groups, skip: 0, limit: 1 })
  )
  return (await Promise.all(reads)).some(({ conversations }) => conversations.length > 0)
}

/** All groups of a user, or all conversations of two. */
export async function* conversationsOf(
  { asBackend }: ServiceContext,
  uid: string,
  groups: boolean
) {
  for (let skip = 0; ; skip += userDataPage) {
    const { conversations } = await asBackend().request(uid, 'USER_DATA', {
      uid,
      groups,
      skip,
      limit: userDataPage
    })
    yield* conversations
    if (conversations.length < userDataPage) return
  }
}

/**
 * Signs a uid out before it gets its first account after a restore or a recovery. The older data
 * may lack a former user of that name, whose tokens would otherwise work for the new one.
 */
export async function revokeFormerTokens(context: ServiceContext, uid: string): Promise<void> {
  const { origin, lineage, recovery } = context.table().table ?? {}
  if ((origin ?? lineage ?? recovery) === undefined) return
  if ((await context.accounts.get(uid)) !== undefined) return
  await context.asBackend().signOut(uid)
}
