import { isGroup, namesOfSession } from '@ringset/protocol'
import { decodeMessage, encodeMessage, isRecalled } from '@ringset/protocol/content'
import { eventLimits, isContent, type JournalEvent } from '@ringset/protocol/packets'
import { smallGroupMembers } from '#conversation/groups/leader/small-groups.ts'
import { wasMemberAt } from '#conversation/groups/state/member.ts'
import { messageViewOf, sessionRowOf } from '#conversation/messages/leader/user-views.ts'
import type { JournalTerm } from './journal-term.ts'

/**
 * Prepares a message's event for a delayed sink: the message with its edits applied, and the users
 * whom their sets may have to remind of it. Returns neither if nobody can need a reminder.
 */
export function remindedMessage(
  term: JournalTerm,
  session: string,
  stored: Buffer
): Pick<JournalEvent, 'message' | 'recipients'> {
  const message = decodeMessage(stored)
  const { from, msgid, header } = message
  if (!isContent(message) || isRecalled(message)) return {}
  if (from === '' || header?.importedAtMs || header?.withheld) return {}
  const members = isGroup(session)
    ? smallGroupMembers(term, session, eventLimits.remindedMembers)
        .filter(member => wasMemberAt(member, msgid))
        .map(({ uid }) => uid)
    : namesOfSession(session)
  const recipients = members.filter(uid => uid !== from)
  if (recipients.length === 0) return {}
  const shown = messageViewOf(term, sessionRowOf(term, session), '').show(message)
  // In the stored form, only a recalled message has a status.
  const current = { ...shown, header: shown.header && { ...shown.header, status: undefined } }
  return { message: encodeMessage(current), recipients }
}
