/*
 * Deleting a group.
 *
 * A group may have millions of messages, with copies in many sets, in search indexes, in the
 * archive and on devices. Retention already removes old messages from all of those, in bounded
 * steps. So a deletion is only a last event, after which all earlier messages count as expired.
 *
 * 1. The event clears the title, the description and the data in every copy. From then on, reads
 *    begin at the event (member-access.ts), and changes fail with GROUP_NOT_FOUND.
 * 2. `Expiry` deletes the messages before the event, without waiting for sinks or a grace period.
 *
 * The name, the event and the roster remain. They keep the name from being reused, and tell a
 * device that was offline to delete its copy.
 */

import { MessageAttachments } from '#conversation/records/state/message-attachments.ts'
import { reschedule } from '#conversation/retention/state/schedule.ts'
import type { RouterState } from '#conversation/router-state.ts'
import type { AppliedEntry } from '#kernel/state/commands/command.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { setLabels } from './group-records.ts'

/** Does the home's part of a deletion, whose event is the group's newest message. */
export function beginDeletion(state: RouterState, entry: AppliedEntry, row: SessionRow): void {
  const { groups, retention } = state
  const { rows } = entry
  groups.homes.touch(Object.assign(groups.home(rows, row), { invite: '', inviteUntilMs: 0 }))
  new MessageAttachments(state, entry, row).releaseBefore(row.latest)
  retention.timers.put(rows, row, [])
  setLabels(state, entry, row, [])
  // The schedule does not move with a slot. This flag makes a new owner rebuild it.
  retention.slots.touch(Object.assign(retention.ofSlot(rows, row.slot), { hasOwnPolicies: true }))
  reschedule(state, entry, row)
}
