import { assert } from '../../../../base/errors.ts'
import type { Message, Page } from '../../../../protocol/packets/layouts.ts'
import type { RouterLimits } from '../../limits.ts'
import { decodeMessage, firstMessage } from '../../state/sessions/timelines.ts'
import type { RouterParts } from '../admission.ts'
import type { SessionRoute } from '../session-routes.ts'

/** Size of a message in an answer, without its body. */
export const messageOverheadBytes = 160

/** Reads messages from the rows, in pages of bounded size. */
export class MessagePages {
  readonly #parts: RouterParts
  readonly #limits: RouterLimits

  constructor(parts: RouterParts, limits: RouterLimits) {
    this.#parts = parts
    this.#limits = limits
  }

  /**
   * Messages from `from` on, within the limits; at least one if there is any. `whole`: the page
   * ends with the latest message.
   */
  page(
    route: SessionRoute,
    session: string,
    from: number,
    limit: number,
    limitBytes: number
  ): { page: Page; bytes: number; whole: boolean } {
    const { machine, rows } = this.#parts
    const { latest, first } = machine.sessions.get(rows, route.slot, session)
    const messages: Message[] = []
    const count = Math.min(limit, this.#limits.pageMessages)
    let bytes = 0
    let msgid = Math.max(from, first)
    while (msgid <= latest && messages.length < count) {
      const found = firstMessage(rows, route.slot, session, msgid, latest)
      assert(found !== undefined, 'a timeline has no gap', { session, msgid })
      bytes += found.row.length + messageOverheadBytes
      if (messages.length > 0 && bytes > limitBytes) break
      messages.push(decodeMessage(found.row))
      msgid = found.msgid + 1
    }
    return { page: { session, first, latest, messages }, bytes, whole: msgid > latest }
  }
}
