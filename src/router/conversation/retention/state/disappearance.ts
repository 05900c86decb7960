import { isBreak, isGroup, ordinalOf } from '@ringset/protocol'
import {
  type Disappearance,
  hasDisappeared,
  isContent,
  isUncounted,
  type Message,
  messageKinds,
  plainHeader
} from '@ringset/protocol/packets'
import {
  blankStatus,
  recipientsOf,
  voided,
  withoutContent
} from '#conversation/messages/state/amendments.ts'
import { countErased, withErased } from '#conversation/messages/state/erased-runs.ts'
import type { RouterState } from '#conversation/router-state.ts'
import type { AppliedEntry } from '#kernel/state/commands/command.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { messagesOf, readMessage, replaceMessage } from '#kernel/state/sessions/timelines.ts'

/**
 * Returns the stub that a `disappearance` leaves in place of a message, or undefined if the message
 * is unaffected. It affects content messages in its range, and their edits, which may lie beyond
 * the range. A stub keeps the fields that copies count, and readers see it as a placeholder.
 */
export function stubOf(
  { first, last }: Pick<Disappearance, 'first' | 'last'>,
  stored: Message
): Message | undefined {
  const { msgid, atMs, header = plainHeader } = stored
  const isEdit = header.kind === messageKinds.edit
  const subject = isEdit ? header.target : msgid
  if (subject < first || subject > last) return undefined
  if (isEdit) return voided(stored)
  if (!isContent(stored) || isBreak(stored) || hasDisappeared(stored)) return undefined
  return withoutContent(stored, { ...blankStatus, recalledAtMs: atMs })
}

/** Applies a `disappearance` message to a copy. Idempotent. */
export function applyDisappearance(
  { amendments, groups, retention, storedBytes }: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  range: Disappearance
): void {
  const { rows } = entry
  const { erased } = amendments.ofSession(rows, row)
  const replace = (stored: Message | undefined): void => {
    const stub = stored && stubOf(range, stored)
    if (stored === undefined || stub === undefined) return
    const sizeBytes = isContent(stored) ? undefined : stored.body.length
    // Free only the bytes that were counted. A slot move stores messages before it counts them.
    if (stored.msgid <= row.latest) storedBytes.free(entry, row, stored, sizeBytes)
    replaceMessage(rows, row, stub)
  }
  let runs = retention.timers.stubs(rows, row)
  for (const message of messagesOf(rows, row, Math.max(range.stepFirst, row.first), range.last)) {
    replace(message)
    if (!isContent(message) || isBreak(message)) continue
    const { msgid, from, header } = message
    for (const edit of amendments.ofMessage(rows, row, msgid).edits) {
      replace(readMessage(rows, row, edit.msgid))
    }
    amendments.expire(rows, row, msgid)
    groups.threads.remove(rows, row, message)
    if (header?.deferred && isGroup(row.session)) {
      // The runs below exclude the message for all members, so avoid excluding it twice here.
      const sender = groups.activity(rows, row, from)
      sender.deferred = sender.deferred.filter(id => id !== msgid)
      groups.activities.touch(sender)
    }
    if (header?.withheld === true || countErased(erased, msgid, msgid) > 0) continue
    // In a direct conversation, an uncounted notice was never unread. In a group, it was omitted
    // from the count only until now, so it needs a stub in the runs.
    if (isUncounted(message) && !isGroup(row.session)) continue
    runs = withErased(runs, ordinalOf(message)!, recipientsOf(row.session, message))
  }
  retention.timers.putStubs(rows, row, runs)
}
