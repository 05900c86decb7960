import type { ErrorCode } from '@ringset/base'
import { isGroup, memberIndexOf } from '@ringset/protocol'
import type { GroupRows } from '#conversation/groups/state/group-events.ts'
import type { GroupTables } from '#conversation/groups/state/group-participant.ts'
import { GroupParticipant } from '#conversation/groups/state/group-participant.ts'
import { memberRefusal, postRefusal } from '#conversation/groups/state/group-rules.ts'
import type { Member } from '#conversation/groups/state/member.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import type { SessionRow, UserRef } from '#kernel/state/sessions/sessions.ts'
import { PairParticipant } from './pair-participant.ts'
import type { Participant } from './participant.ts'

/** A conversation in the rows of one set. */
interface SessionRows extends GroupRows {
  readonly group: SessionRow
}

/**
 * The membership rules for one kind of conversation. The refusal methods assume that `mayInclude`
 * holds for the user. `uid` is empty for a back end.
 */
interface SessionRules {
  /** The error returned to a non-participant. */
  readonly strangerError: ErrorCode
  /** Whether the session id permits the user to be a member. */
  mayInclude(session: string, uid: string): boolean
  participant(
    tables: GroupTables,
    rows: RowReader,
    row: SessionRow,
    user: UserRef
  ): Participant | undefined
  /** The user's entry in the roster, if there is one. */
  member(at: SessionRows, uid: string): Member | undefined
  title(at: SessionRows): string
  /** Returns an error code if the user cannot act as a member. */
  memberRefusal(at: SessionRows, uid: string): ErrorCode | undefined
  /** Returns an error code if the user cannot send a message of this kind. */
  postRefusal(at: SessionRows, uid: string, kind: number, wallMs: number): ErrorCode | undefined
  /** Returns an error code if the user cannot set a retention policy. */
  policyRefusal(at: SessionRows, uid: string): ErrorCode | undefined
}

const pairRules: SessionRules = {
  strangerError: 'FORBIDDEN',
  mayInclude: (session, uid) => memberIndexOf(session, uid) >= 0,
  participant: (_tables, _rows, row, { uid }) => {
    const position = memberIndexOf(row.session, uid)
    return position < 0 ? undefined : new PairParticipant(row, position)
  },
  member: () => undefined,
  title: () => '',
  memberRefusal: () => undefined,
  postRefusal: () => undefined,
  // Setting a policy must not create a conversation.
  policyRefusal: ({ group: row }) => (row.latest === 0 ? 'CONVERSATION_EMPTY' : undefined)
}

const groupRules: SessionRules = {
  strangerError: 'NOT_MEMBER',
  mayInclude: () => true,
  participant: GroupParticipant.of,
  member: ({ groups, rows, group }, uid) => groups.member(rows, group, uid),
  title: ({ groups, rows, group }) => groups.info(rows, group).settings.title,
  memberRefusal,
  postRefusal,
  policyRefusal: (at, uid) =>
    memberRefusal(at, uid) ??
    (groupRules.member(at, uid)?.role === 'member' ? 'NOT_ADMIN' : undefined)
}

export function rulesOf(session: string): SessionRules {
  return isGroup(session) ? groupRules : pairRules
}
