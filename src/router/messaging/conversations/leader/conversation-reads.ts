import type { ErrorCode } from '@ringset/base/error-codes/error-codes.ts'
import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import type { Message } from '@ringset/protocol/packets/layouts.ts'
import { messageBytes } from '@ringset/protocol/packets/message-header.ts'
import { probePrefix, profileKey } from '@ringset/protocol/records/directory-records.ts'
import { memberIndexOf, p2pSession } from '@ringset/protocol/session.ts'
import type { RouterParts } from '#leader/admission.ts'
import type { RouterLimits } from '#limits.ts'
import { rulesOf } from '#state/participants/session-rules.ts'
import { readMessage } from '#state/sessions/timelines.ts'
import { isInArchive, readOneArchived } from '../../retention/leader/archived-messages.ts'
import type { MessageView } from '../state/message-view.ts'
import { latestForReader, messageViewOf, sessionRowOf, userOf } from './user-views.ts'

/*
 * The responses to PINS, REACTIONS and MAY_ADD. They are served by the user's set, or else by the
 * home set.
 */

export function readPins(
  parts: RouterParts,
  { uid, session }: PayloadOf<'PINS'>,
  limitBytes: number
): PayloadOf<'PINS_OK'> | ErrorCode {
  const view = viewOfReader(parts, uid, session)
  if (typeof view === 'string') return view
  const row = sessionRowOf(parts, session)
  const msgids = view.pins()
  const messages: Message[] = []
  const startBytes = parts.work.bytes
  let bytes = 0
  for (const msgid of msgids) {
    const stored = readMessage(parts.rows, row, msgid)
    if (stored === undefined) break
    const message = view.show(stored)
    bytes += messageBytes(message)
    if (messages.length > 0 && Math.max(bytes, parts.work.bytes - startBytes) > limitBytes) break
    messages.push(message)
  }
  return { asOf: latestForReader(parts, row, uid)!, msgids, messages }
}

/**
 * Answers REACTIONS.
 * @param done may be called synchronously.
 */
export function readReactions(
  parts: RouterParts,
  { uid, session, msgid, emoji }: PayloadOf<'REACTIONS'>,
  done: (answer: PayloadOf<'REACTIONS_OK'> | ErrorCode) => void
): void {
  const view = viewOfReader(parts, uid, session)
  if (typeof view === 'string') done(view)
  else if (isInArchive(parts, sessionRowOf(parts, session), msgid)) {
    readOneArchived(parts, session, msgid, found => {
      const uids = found?.viewOf(view.reader).reactions(msgid, emoji)
      done(uids === undefined ? 'ARCHIVE_UNAVAILABLE' : { uids })
    })
  } else done({ uids: view.reactions(msgid, emoji) })
}

function viewOfReader(parts: RouterParts, uid: string, session: string): MessageView | ErrorCode {
  const row = sessionRowOf(parts, session)
  if (latestForReader(parts, row, uid) === undefined) return rulesOf(session).strangerError
  return messageViewOf(parts, row, uid)
}

export function findAddRefusals(
  parts: RouterParts,
  limits: RouterLimits,
  { by, uids, isCall = false }: PayloadOf<'MAY_ADD'>
): PayloadOf<'MAY_ADD_OK'> {
  const users = [...new Set(uids)]
  const isNewPeer = (uid: string): boolean => sessionRowOf(parts, p2pSession(by, uid)).latest === 0
  return {
    refused: users.filter(uid => !mayAdd(parts, by, uid, isCall)),
    newPeers: limits.newConversationsPerHour > 0 ? users.filter(isNewPeer) : [],
    unknown: limits.refusesUnknownUsers ? users.filter(uid => !isKnown(parts, uid)) : []
  }
}

function isKnown({ env, machine, rows }: RouterParts, uid: string): boolean {
  if (uid.startsWith(probePrefix)) return true
  const owner = { slot: env.table().slotOf(uid), owner: uid }
  return machine.records.get(rows, owner, profileKey) !== undefined
}

function mayAdd(parts: RouterParts, by: string, uid: string, isCall: boolean): boolean {
  const { machine, rows } = parts
  const user = userOf(parts, uid)
  // Only administrators and back ends decide which groups a guest sees.
  if (!isCall && machine.access.isGuest(rows, user.slot, uid)) return false
  const { groupAdds, firstMessage, blocked } = machine.settings.privacy(rows, user)
  if ((!isCall && groupAdds === 'none') || blocked.includes(by)) return false
  if (isCall ? firstMessage === 'allow' : groupAdds === 'everyone') return true
  const session = p2pSession(by, uid)
  const { sent } = sessionRowOf(parts, session).state.members[memberIndexOf(session, uid)]!
  return sent > 0 || machine.settings.of(rows, user, session)?.accepted === true
}
