import { userDataPage } from '@ringset/core/protocol/packets/user-data-kinds.ts'
import { probePrefix } from '@ringset/core/protocol/records/directory-records.ts'
import { scheduleRecords } from '@ringset/core/protocol/records/schedule-records.ts'
import { featureLevels, hasLevel } from '@ringset/core/protocol/table/feature-level.ts'
import type { ServiceContext } from '../context/context.ts'

/**
 * A uid without an account may still have a role, a ban, or conversations, as a bot does.
 * @param ignoresConversations the caller knows that they are those of a user who is gone.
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

/** Whether an erasure or the recovery of a set may have left a uid only its conversations. */
export async function mayBeGone(
  { asBackend, table }: ServiceContext,
  uid: string
): Promise<boolean> {
  if (table().table?.recovery !== undefined) return true
  return (await asBackend().erasure(uid)).state === 'finished'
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
 * Call it before a name is invited. After a restore or a recovery, the older data may lack a former
 * user of that name, or lack that the user has accepted an invitation. This revokes the tokens of
 * that user, and makes the scheduled messages of the name wait for a confirmation.
 * From cluster version 3.0 on, the id of the new account does that.
 */
export async function endFormerUser(context: ServiceContext, uid: string): Promise<void> {
  const { accounts, asBackend, records, table } = context
  if (hasLevel(table().table, featureLevels.accessRules)) return
  const { origin, lineage, recovery } = table().table ?? {}
  if ((origin ?? lineage ?? recovery) === undefined) return
  const account = await accounts.get(uid)
  if (account?.passwordHash ?? account?.provider ?? account?.link?.isReset) return
  await asBackend().signOut(uid)
  const items = records.collection(scheduleRecords.item)
  for await (const { key, value, version, dueAtMs } of items.all(uid)) {
    // No cluster has this id, so the message counts as one from a backup.
    await items.put(uid, key, { ...value, clusterId: '' }, { version, dueAtMs })
  }
}
