/*
 * The changes to groups when a member becomes a guest. A former member can normally still read a
 * group up to the day of leaving. A demoted one must not, so the history is also cleared for that
 * user, which every read honours and which makes devices delete their copies.
 */

import { ignoring, RingsetError } from '@ringset/base'
import { isGroup, parseSession } from '@ringset/protocol'
import type { ReadState } from '@ringset/protocol/packets'
import pRetry from 'p-retry'
import type { ServiceContext } from '../context/context.ts'
import { ignoreUnavailable } from '../records/sets.ts'
import { Deactivations } from './deactivations.ts'
import { conversationsOf } from './known-users.ts'

/**
 * Makes a user an ordinary member of the groups in `keeps`, and revokes access to all others. It is
 * idempotent. While a set is down it does what it can, and rejects with SET_UNAVAILABLE.
 * @param isNewUser whether `hideWithdrawnGroups` precedes the user's first sign-in. The history is
 *   then not cleared here, because that is final, and the user may be invited to the group again.
 */
export async function confineToGroups(
  context: ServiceContext,
  uid: string,
  keeps: readonly string[],
  isNewUser = false
): Promise<void> {
  let { isComplete } = await new Deactivations(context).passGroupsOn(uid)
  const postpone = (error: unknown): void => {
    ignoreUnavailable(error)
    isComplete = false
  }
  for await (const { session, role, state } of conversationsOf(context, uid, true)) {
    const name = parseSession(session).routingKey
    if (!keeps.includes(name)) {
      const leave = () => context.asBackend().group(name, { uid }).leave()
      await (isNewUser
        ? leave().catch(ignoring('GROUP_NOT_FOUND'))
        : leaveAndClear(context, uid, session, state)
      ).catch(postpone)
    } else if (role === 'admin' || role === 'owner') {
      await context
        .asBackend()
        .group(name)
        .setRole([uid], 'member')
        .catch(ignoring('TARGET_IS_OWNER', 'TARGET_NOT_MEMBER', 'GROUP_DISSOLVED'))
        .catch(postpone)
    }
  }
  if (!isComplete) throw new RingsetError('SET_UNAVAILABLE')
}

/**
 * Prepares a first sign-in. Somebody who was removed from a group before ever signing in was added
 * by mistake, and must see nothing of it. A user who had conversations before the invitation keeps
 * them.
 */
export async function hideWithdrawnGroups(context: ServiceContext, uid: string): Promise<void> {
  if ((await context.directory.fullProfile(uid))?.state !== 'invited') return
  if (!(await context.accounts.get(uid))?.isOfNewUser) return
  for await (const { session, role, state } of conversationsOf(context, uid, true)) {
    if (role !== undefined || !isGroup(session)) continue
    // No device has to learn of the removal, so its event is cleared too. That unlists the group.
    await clearHistory(context, { uid, session, clearedTo: state?.latest ?? 0 }, state)
  }
}

async function leaveAndClear(
  context: ServiceContext,
  uid: string,
  session: string,
  state: ReadState | undefined
): Promise<void> {
  const group = context.asBackend().group(parseSession(session).routingKey, { uid })
  const latest = state?.latest ?? 0
  const left = await group
    .leave()
    .catch(ignoring('GROUP_NOT_FOUND'))
    .catch(async error => {
      // Clear the history too, or the user could still read their own set's copy while the group's
      // set is down.
      await clearHistory(context, { uid, session, clearedTo: latest }, state)
      throw error
    })
  // Keep the last message, which is the event that tells devices that the membership has ended.
  const clearedTo = (left?.changed ? left.msgid : latest) - 1
  await clearHistory(context, { uid, session, clearedTo }, state)
}

async function clearHistory(
  { asBackend }: ServiceContext,
  { uid, session, clearedTo }: { uid: string; session: string; clearedTo: number },
  state: ReadState | undefined
): Promise<void> {
  const name = parseSession(session).routingKey
  if (clearedTo <= (state?.settings?.clearedTo ?? 0)) return
  let version = state?.settings?.version ?? 0
  const clear = async (): Promise<void> => {
    const request = { uid, session, version, patch: { clearedTo, pinned: false } }
    const { settings } = await asBackend().request(uid, 'SETTINGS', request)
    version = settings?.version ?? 0
    // Fail if the copy is lagging, because the user's set clears only the messages that it already
    // has.
    if ((settings?.clearedTo ?? 0) < clearedTo) throw new RingsetError('SET_UNAVAILABLE')
  }
  await pRetry(clear, { retries: 5, minTimeout: 50 })
  await asBackend().request(name, 'RESTRICT', { uid, session, version, blocked: false, clearedTo })
}
