import type { PayloadOf } from '@ringset/protocol/packets'
import {
  listedParticipant,
  privacyOf,
  shownState,
  userOf
} from '#conversation/messages/leader/user-views.ts'
import { isNoticePending } from '#conversation/users/state/lock-out-commands.ts'
import type { ErasureTerm } from './erasure-term.ts'

/** Builds the response to USER_DATA. Runs in the user's set. */
export function userDataOf(
  term: ErasureTerm,
  { uid, groups, skip, limit }: PayloadOf<'USER_DATA'>
): PayloadOf<'USER_DATA_OK'> {
  const { machine, rows } = term
  const user = userOf(term, uid)
  const conversations: PayloadOf<'USER_DATA_OK'>['conversations'] = []
  for (const session of machine.users.ofType(rows, user.slot, uid, groups, skip)) {
    if (conversations.length >= limit) break
    const participant = listedParticipant(term, uid, session)
    const member = participant?.isPresent ? participant.member : undefined
    const role = member?.isShutOut ? undefined : member?.role
    conversations.push({ session, state: participant && shownState(term, uid, participant), role })
  }
  const running = machine.erasures.of(rows, user)
  const erasure = {
    isRunning: running !== undefined,
    conversations: running?.position ?? 0,
    finishedAtMs: machine.erasures.finishedAtMs(rows, user),
    isPartial:
      machine.erasures.isPostponed(rows, user) ||
      (running !== undefined && isNoticePending(machine, rows, user))
  }
  const { visible } = machine.access.visibility(rows, user.slot, uid)
  return { privacy: privacyOf(term, uid), visible, erasure, conversations }
}
