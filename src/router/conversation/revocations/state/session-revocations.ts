/* The records that a conversation's home set adds to the revocation log. */

import { parseSession } from '@ringset/protocol'
import type { GroupChange, GroupEvent, Message } from '@ringset/protocol/packets'
import { digestOf, listChanges, revoked, standings } from '@ringset/protocol/records'
import { exclusionOf } from '#conversation/groups/state/group-rules.ts'
import type { GroupRef } from '#conversation/groups/state/groups.ts'
import { isPresent } from '#conversation/groups/state/member.ts'
import type { RouterState } from '#conversation/router-state.ts'
import type { AppliedEntry } from '#kernel/state/commands/command.ts'
import { textOf } from './logged-text.ts'

/**
 * Logs a recall as a revocation.
 * @param erasureOf the erased user, if the recall is part of an erasure.
 */
export function logRecall(
  { revocations }: RouterState,
  entry: AppliedEntry,
  { slot, session }: GroupRef,
  message: Message,
  erasureOf?: string
): void {
  const recalled = { kind: 'recall', ...textOf(session, message), erasureOf } as const
  revocations.add(entry, slot, { ...recalled, ...revoked })
}

/** Logs an edit as the revocation of a message's earlier text. */
export function logEdit(
  { revocations }: RouterState,
  entry: AppliedEntry,
  { slot, session }: GroupRef,
  message: Message
): void {
  if (!revocations.logsEdits(entry.rows)) return
  const levels = { from: 0, to: -entry.wallMs }
  revocations.add(entry, slot, { kind: 'edit', ...textOf(session, message), ...levels })
}

/**
 * Logs a group change's revocations. Call this before applying the change, and call the returned
 * function afterwards. A group that is dissolved because its last member leaves logs only that
 * departure: in another history, it may have more members.
 */
export function watchGroupChange(
  { groups, revocations }: RouterState,
  entry: AppliedEntry,
  group: GroupRef,
  change: GroupChange,
  event: GroupEvent | undefined
): () => void {
  const { rows, wallMs } = entry
  if (change.action === 'create') return () => {}
  const { owner, createdAtMs } = groups.info(rows, group)
  const ofGroup = { name: parseSession(group.session).routingKey, createdAtMs }
  if (event?.action === 'dissolve') {
    const kind = change.action === 'delete' ? 'groupDeletion' : 'dissolution'
    return () => revocations.add(entry, group.slot, { kind, subject: '', ...ofGroup, ...revoked })
  }
  const levelOf = (uid: string): number => {
    const member = groups.member(rows, group, uid)
    if (isPresent(member)) return standings.indexOf(member!.role)
    const isRemoved = exclusionOf({ groups, rows, group }, uid, wallMs) === 'MEMBER_REMOVED'
    return standings.indexOf(isRemoved ? 'removed' : 'outsider')
  }
  const invitations = (): string[] =>
    change.action === 'invite'
      ? [groups.home(rows, group).invite].filter(Boolean).map(digestOf)
      : []
  const owners = event === undefined || event.owner === owner ? [] : [owner, event.owner]
  // Removing a former member produces no event.
  const uids = change.action === 'remove' ? change.uids : [...(event?.uids ?? []), ...owners]
  const [levels, invited] = [new Map(uids.map(uid => [uid, levelOf(uid)])), invitations()]
  return () => {
    for (const [subject, from] of levels) {
      const to = levelOf(subject)
      revocations.add(entry, group.slot, { kind: 'membership', ...ofGroup, subject, from, to })
    }
    for (const one of listChanges({ kind: 'invitation', ...ofGroup }, invited, invitations())) {
      revocations.add(entry, group.slot, { ...one, ...ofGroup })
    }
  }
}
