import { userDataPage } from '@ringset/protocol/packets'
import { probePrefix } from '@ringset/protocol/records'
import type { ServiceContext } from '../context/context.ts'

/**
 * Whether a uid is in use. A uid without an account may still have a role, a ban, or conversations,
 * as a bot does.
 * @param ignoresConversations true if the caller is recreating an account that was lost in a
 * recovery.
 */
export async function isTaken(
  context: ServiceContext,
  uid: string,
  ignoresConversations = false
): Promise<boolean> {
  const { accounts, config, directory } = context
  const { administrators, viewers } = config.entry
  if ([...administrators, ...viewers].includes(uid) || uid.startsWith(probePrefix)) return true
  const traces = await Promise.all([
    accounts.get(uid),
    directory.fullProfile(uid),
    context.asBackend().isBanned(uid),
    !ignoresConversations && hasConversations(context, uid)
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

/** All groups of a user, or all direct conversations. */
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
