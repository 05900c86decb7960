import type { MsgidRange } from '@ringset/protocol/packets'
import { endless } from '#conversation/groups/state/member.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import { isContact } from '#kernel/state/sessions/read-cursors.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'
import type { Participant, Preview } from './participant.ts'

type Member = SessionRow['state']['members'][number]

export const allMessages: readonly MsgidRange[] = [{ from: 1, to: endless }]

/** A member of a direct conversation. The session's row stores both members' state. */
export class PairParticipant implements Participant {
  readonly row: SessionRow
  readonly isPresent = true
  readonly isListed = true
  readonly member = undefined
  readonly received = allMessages
  readonly readable = allMessages
  readonly latest: number
  readonly isInformed: boolean
  readonly #own: Member
  readonly #other: Member

  /**
   * Opens the view of one member.
   * @param position the user's index in the session id.
   */
  constructor(row: SessionRow, position: number) {
    this.row = row
    this.latest = row.latest
    this.isInformed = isContact(row, position)
    this.#own = row.state.members[position]!
    this.#other = row.state.members[1 - position]!
  }

  get readTo(): number {
    return this.#own.readTo
  }

  get sentTo(): number {
    return this.#own.newest
  }

  get peer(): Participant['peer'] {
    return this.isInformed ? this.#other : undefined
  }

  unread(): number {
    return Math.max(this.#other.sent - this.#own.seen, 0)
  }

  mentions(): undefined {}

  preview(rows: RowReader): Preview | undefined {
    const { preview, atMs } = this.row.state
    const { sentTo } = this
    if (sentTo <= preview) return preview === 0 ? undefined : { msgid: preview, atMs }
    // The user's own newest message is withheld from the other member.
    return { msgid: sentTo, atMs: readMessage(rows, this.row, sentTo)?.atMs ?? atMs }
  }

  summary(): undefined {}
}
