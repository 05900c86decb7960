import { decodeMessage } from '#protocol/content/stored-message.ts'
import { isBreak, lastBefore } from '#protocol/eras.ts'
import type { Message, SessionRange } from '#protocol/packets/layouts.ts'
import { differ } from '../../state/commands/forked-messages.ts'
import type { RowReader } from '../../state/rows/row-table.ts'
import { firstMessage, readMessage, type SessionRef } from '../../state/sessions/timelines.ts'

/** A session that both this set and the survivor of a lost set have. */
export interface SharedSession extends SessionRef {
  /** The newest msgid of the survivor. */
  readonly latest: number
  /** The newest msgid in this set. */
  readonly held: number
}

/**
 * Finds the sessions in which the survivor of a lost set has other messages than this set under the
 * same msgids. That happens if the set went back in time and served before it was fenced.
 *
 * Two timelines that agree on a message agree on all earlier ones. So the search compares the
 * newest common msgid of each session, and goes back only while the messages differ.
 */
export class ForkSearch {
  /** Session → the first msgid at which the survivor differs. */
  readonly forks = new Map<string, number>()
  readonly #rows: RowReader
  /** Session → the message of this set that is compared next. */
  readonly #open = new Map<string, { readonly at: SessionRef; readonly own: Message }>()

  constructor(rows: RowReader, sessions: readonly SharedSession[]) {
    this.#rows = rows
    for (const shared of sessions) {
      const { slot, session, latest, held } = shared
      const msgid = Math.min(latest, held)
      const found = msgid > 0 ? firstMessage(rows, slot, session, msgid, held) : undefined
      if (found === undefined) continue
      const own = decodeMessage(found.row)
      // This set has begun a new era before that msgid.
      if (own.msgid > msgid && isBreak(own)) this.#compareNext(shared, lastBefore(own))
      else this.#compareNext(shared, msgid)
    }
  }

  /** The messages of the survivor that are needed next; none when the search has ended. */
  wanted(limit: number): SessionRange[] {
    return [...this.#open].slice(0, limit).map(([session, { own }]) => {
      return { session, from: own.msgid, to: own.msgid, staged: undefined }
    })
  }

  /** Takes the answer to `wanted`. It has the first of these messages, unless that has expired. */
  take(found: readonly { readonly session: string; readonly message: Message }[]): void {
    const [first] = this.#open.keys()
    if (first !== undefined && found[0]?.session !== first) this.#open.delete(first)
    for (const { session, message } of found) {
      const { at, own } = this.#open.get(session) ?? {}
      this.#open.delete(session)
      if (at === undefined || own?.msgid !== message.msgid || !differ(own, message)) continue
      this.forks.set(session, own.msgid)
      this.#compareNext(at, isBreak(own) ? lastBefore(own) : own.msgid - 1)
    }
  }

  #compareNext(at: SessionRef, msgid: number): void {
    const own = readMessage(this.#rows, at, msgid)
    if (own !== undefined) this.#open.set(at.session, { at, own })
  }
}
