import type { ErrorCode } from '@ringset/base'
import { memberIndexOf, p2pSession } from '@ringset/protocol'
import { type Message, messageBytes, type PayloadOf } from '@ringset/protocol/packets'
import { probePrefix, profileKey } from '@ringset/protocol/records'
import type { Host } from '#conversation/host.ts'
import { isInArchive, readOneArchived } from '#conversation/retention/leader/archived-messages.ts'
import { invitationOf } from '#conversation/users/state/account-id.ts'
import type { RouterLimits } from '#kernel/limits.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'
import type { MessageView } from '../state/message-view.ts'
import { rulesOf } from '../state/session-rules.ts'
import { latestForReader, messageViewOf, sessionRowOf, userOf } from './user-views.ts'

/*
 * The responses to PINS, REACTIONS and MAY_ADD. They are served by the user's set, or else by the
 * home set.
 */

export function readPins(
  host: Host,
  { uid, session }: PayloadOf<'PINS'>,
  limitBytes: number
): PayloadOf<'PINS_OK'> | ErrorCode {
  const view = viewOfReader(host, uid, session)
  if (typeof view === 'string') return view
  const row = sessionRowOf(host, session)
  const msgids = view.pins()
  const messages: Message[] = []
  const startBytes = host.work.bytes
  let bytes = 0
  for (const msgid of msgids) {
    const stored = readMessage(host.rows, row, msgid)
    if (stored === undefined) break
    const message = view.show(stored)
    bytes += messageBytes(message)
    if (messages.length > 0 && Math.max(bytes, host.work.bytes - startBytes) > limitBytes) break
    messages.push(message)
  }
  return { asOf: latestForReader(host, row, uid)!, msgids, messages }
}

/**
 * Answers REACTIONS.
 * @param done may be called synchronously.
 */
export function readReactions(
  host: Host,
  { uid, session, msgid, emoji }: PayloadOf<'REACTIONS'>,
  done: (answer: PayloadOf<'REACTIONS_OK'> | ErrorCode) => void
): void {
  const view = viewOfReader(host, uid, session)
  if (typeof view === 'string') done(view)
  else if (isInArchive(host, sessionRowOf(host, session), msgid)) {
    readOneArchived(host, session, msgid, found => {
      const uids = found?.viewOf(view.reader).reactions(msgid, emoji)
      done(uids === undefined ? 'ARCHIVE_UNAVAILABLE' : { uids })
    })
  } else done({ uids: view.reactions(msgid, emoji) })
}

function viewOfReader(host: Host, uid: string, session: string): MessageView | ErrorCode {
  const row = sessionRowOf(host, session)
  if (latestForReader(host, row, uid) === undefined) return rulesOf(session).strangerError
  return messageViewOf(host, row, uid)
}

export function findAddRefusals(
  host: Host,
  limits: RouterLimits,
  { by, uids, isCall = false }: PayloadOf<'MAY_ADD'>
): PayloadOf<'MAY_ADD_OK'> {
  const users = [...new Set(uids)]
  const isNewPeer = (uid: string): boolean => sessionRowOf(host, p2pSession(by, uid)).latest === 0
  return {
    refused: users.filter(uid => !mayAdd(host, by, uid, isCall)),
    newPeers: limits.newConversationsPerHour > 0 ? users.filter(isNewPeer) : [],
    unknown: limits.refusesUnknownUsers ? users.filter(uid => !isKnown(host, uid)) : []
  }
}

function isKnown({ env, machine, rows }: Host, uid: string): boolean {
  if (uid.startsWith(probePrefix)) return true
  const owner = { slot: env.table().slotOf(uid), owner: uid }
  if (machine.records.get(rows, owner, profileKey) === undefined) return false
  // The profile remains after a revocation, so that old messages still show the name.
  return invitationOf(machine.records, rows, owner) !== 'revoked'
}

function mayAdd(host: Host, by: string, uid: string, isCall: boolean): boolean {
  const { machine, rows } = host
  const user = userOf(host, uid)
  // Only administrators and back ends decide which groups a guest sees.
  if (!isCall && machine.access.isGuest(rows, user.slot, uid)) return false
  const { groupAdds, firstMessage, blocked } = machine.settings.privacy(rows, user)
  if ((!isCall && groupAdds === 'none') || blocked.includes(by)) return false
  if (isCall ? firstMessage === 'allow' : groupAdds === 'everyone') return true
  const session = p2pSession(by, uid)
  const { sent } = sessionRowOf(host, session).state.members[memberIndexOf(session, uid)]!
  return sent > 0 || machine.settings.of(rows, user, session)?.accepted === true
}
