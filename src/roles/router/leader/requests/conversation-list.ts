import { assert, RingsetError } from '../../../../base/errors.ts'
import { decodeMessage } from '../../../../protocol/content/stored-message.ts'
import type { PayloadOf } from '../../../../protocol/packets/kinds.ts'
import type { Message } from '../../../../protocol/packets/layouts.ts'
import { messageBytes } from '../../../../protocol/packets/message-header.ts'
import type { RouterLimits } from '../../limits.ts'
import { placeholderFor } from '../../state/groups/member.ts'
import type { Participant } from '../../state/participants/participant.ts'
import type { SessionRow } from '../../state/sessions/sessions.ts'
import { firstMessage } from '../../state/sessions/timelines.ts'
import type { RouterParts } from '../admission.ts'
import {
  listedParticipant,
  messageViewOf,
  shownState,
  userOf
} from '../conversations/user-views.ts'

type Answer = PayloadOf<'CONVERSATIONS_OK'>

/** Limit of one page. */
export const conversationsMax = 200
/** Size of a conversation in an answer, without the body of its message. */
const overheadBytes = 320

/** Added to the time of a pinned conversation. */
const pinnedMs = 2 ** 48

/** Where a session stands in the list: the pinned ones and the newest message first, then by id. */
interface ListPosition {
  readonly atMs: number
  readonly session: string
}

interface Listed extends ListPosition {
  readonly participant: Participant
  /** The message that is shown. */
  readonly msgid: number
}

/** Reads the sessions of a user in the order of their newest content messages, in pages. */
export class ConversationList {
  readonly #parts: RouterParts
  readonly #limits: RouterLimits

  constructor(parts: RouterParts, limits: RouterLimits) {
    this.#parts = parts
    this.#limits = limits
  }

  /** Examines all sessions of the user, one per step. */
  *page({ uid, limit, after }: PayloadOf<'CONVERSATIONS'>): Generator<void, Answer> {
    const { machine, rows } = this.#parts
    const user = userOf(this.#parts, uid)
    const begin = placeOf(after)
    const listed: Listed[] = []
    const size = Math.min(Math.max(limit, 1), conversationsMax)
    let total = 0
    let following = 0
    for (const session of machine.users.sessions(rows, user.slot, uid)) {
      yield
      const found = this.#listed(uid, session)
      if (found === undefined) continue
      const isPinned = machine.settings.of(rows, user, session)?.pinned === true
      const one = isPinned ? { ...found, atMs: found.atMs + pinnedMs } : found
      total++
      if (begin !== undefined && !isBefore(begin, one)) continue
      following++
      insert(listed, one, size)
    }
    return this.#answer(uid, listed, following, total)
  }

  #listed(uid: string, session: string): Listed | undefined {
    const participant = listedParticipant(this.#parts, uid, session)
    const preview = participant?.preview(this.#parts.rows)
    return participant && preview && { ...preview, session, participant }
  }

  #answer(uid: string, listed: readonly Listed[], following: number, total: number): Answer {
    const conversations: Answer['conversations'] = []
    let bytes = 0
    for (const { session } of listed) {
      // Entries may have been applied since the session was examined.
      const current = this.#listed(uid, session)
      if (current === undefined) break
      const { participant, msgid, atMs } = current
      const { row } = participant
      const stored = this.#preview(row, msgid, atMs)
      const view = messageViewOf(this.#parts, row, uid)
      const message = view.show(stored)
      bytes += overheadBytes + messageBytes(message) + view.takeWorkBytes()
      if (conversations.length > 0 && bytes > this.#limits.pageBytes) break
      const state = shownState(this.#parts, uid, participant)
      const group = participant.summary(stored)
      conversations.push({ state, message, ...(group && { group }) })
    }
    const last = listed[conversations.length - 1]
    const more = last !== undefined && following > conversations.length
    return { conversations, next: more ? `${last.atMs}/${last.session}` : '', total }
  }

  /** @param atMs of the message, if it has expired. */
  #preview(row: SessionRow, preview: number, atMs: number): Message {
    const { machine, rows } = this.#parts
    const { slot, session, first, latest } = row
    if (preview < first && machine.retention.hasBase(rows, row)) {
      return placeholderFor({ msgid: preview, atMs })
    }
    // A message that was lost to damage is followed by a break.
    const message = firstMessage(rows, slot, session, preview, latest)?.row
    assert(message !== undefined, 'a timeline has its newest message', { session, latest })
    return decodeMessage(message)
  }
}

/** The place that `after` names; undefined: the beginning. Throws BAD_PACKET. */
export function placeOf(text: string): ListPosition | undefined {
  if (text === '') return undefined
  const found = /^(\d{1,16})\/(.+)$/s.exec(text)
  if (found === null) throw new RingsetError('BAD_PACKET', 'an invalid position in the list')
  return { atMs: Number(found[1]), session: found[2]! }
}

function isBefore(a: ListPosition, b: ListPosition): boolean {
  return a.atMs > b.atMs || (a.atMs === b.atMs && a.session < b.session)
}

/** Inserts `one` at its place. The list keeps the first `size` places. */
function insert(listed: Listed[], one: Listed, size: number): void {
  let at = listed.length
  while (at > 0 && isBefore(one, listed[at - 1]!)) at--
  if (at === size) return
  listed.splice(at, 0, one)
  if (listed.length > size) listed.pop()
}
