import { decodeMessage } from '@ringset/protocol/content'
import type { MsgidRange } from '@ringset/protocol/packets'
import { damagedKey } from '@ringset/raft'
import { LRUCache } from 'lru-cache'
import { type SessionRow, storedMessages } from '#kernel/state/sessions/sessions.ts'
import { messageFrom } from '../state/damaged-messages.ts'
import { isWithdrawable } from '../state/erasure-commands.ts'
import type { ErasureTerm } from './erasure-term.ts'

/** A session up to this length is left to the command, which examines that many in one step. */
const shortMessages = 256
/** The work of one call of `next`. */
const stepMessages = 2_048
const stepBytes = 1024 * 1024
/** The senders that are remembered, over all sessions. */
const sendersMax = 100_000

interface Spans {
  readonly slotEpoch: number
  /** The messages up to this msgid have been examined. */
  to: number
  /** From each sender's first message, edit or reaction to the last. */
  readonly bySender: Map<string, MsgidRange>
}

/**
 * Knows where in a long session each user has written, so that an erasure skips the rest. The
 * leader examines each message once in its term, without a log entry.
 */
export class SenderSpans {
  readonly #term: ErasureTerm
  readonly #sessions = new LRUCache<string, Spans>({ maxSize: sendersMax })

  constructor(term: ErasureTerm) {
    this.#term = term
  }

  /**
   * Returns a msgid such that the user has no message from `from` up to just before it.
   * `isDue` means that the command must go on from there. Otherwise the caller asks again.
   */
  next(row: SessionRow, uid: string, from: number): { msgid: number; isDue: boolean } {
    const { machine, rows } = this.#term
    const { slot, session, latest } = row
    if (storedMessages(row) <= shortMessages) return { msgid: from, isDue: true }
    const slotEpoch = machine.ownership.slotEpoch(rows, slot)
    const known = this.#sessions.get(session)
    const spans = known?.slotEpoch === slotEpoch ? known : { slotEpoch, to: 0, bySender: new Map() }
    const mayHaveMore = (): boolean => (spans.bySender.get(uid)?.to ?? 0) >= from
    if (!mayHaveMore()) this.#extend(row, spans)
    this.#sessions.set(
      session,
      { ...spans },
      { size: Math.min(spans.bySender.size + 1, sendersMax) }
    )
    if (mayHaveMore()) return { msgid: Math.max(from, spans.bySender.get(uid)!.from), isDue: true }
    // The end is left to the command, because only the log proves that no message follows. So is a
    // part that the spans have yet to reach, so that each call makes progress.
    return { msgid: Math.max(from, spans.to + 1), isDue: spans.to >= latest || spans.to < from }
  }

  /** Stops before a damaged message, which is then left to the command. */
  #extend(row: SessionRow, spans: Spans): void {
    try {
      this.#examine(row, spans)
    } catch (error) {
      if (damagedKey(error) === undefined) throw error
    }
  }

  #examine(row: SessionRow, spans: Spans): void {
    const { first, latest } = row
    for (let count = 0, bytes = 0; count < stepMessages && bytes < stepBytes; count++) {
      const found = messageFrom(this.#term.rows, row, Math.max(spans.to + 1, first))
      spans.to = found?.msgid ?? latest
      if (found === undefined) return
      bytes += found.row.length
      const message = decodeMessage(found.row)
      if (!isWithdrawable(message)) continue
      const sender = message.from
      spans.bySender.set(sender, {
        from: spans.bySender.get(sender)?.from ?? found.msgid,
        to: found.msgid
      })
    }
  }
}
