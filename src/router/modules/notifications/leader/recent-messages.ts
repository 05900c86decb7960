import type { Message } from '@ringset/protocol/packets/layouts.ts'
import { sessionRowOf } from '#conversation/messages/leader/user-views.ts'
import { changesPerBlock, ownPrefix } from '#kernel/state/change-log.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'
import type { NotificationTerm } from './notification-term.ts'

/** A new leader re-examines the messages sent within this time before its term. */
export const takeOverMs = 30_000
/**
 * A new leader reads at most this many entries of the change log, and this many messages of each
 * session.
 */
export const takeOverChanges = 32_768
const takeOverMessages = 16
/** The search ends after this many sessions in a row without a recent message. */
const oldSessionsMax = 64

type Report = (row: SessionRow, msgid: number, message: Message) => void

/**
 * Finds the messages whose notifications the previous leader may not have sent. It reads the change
 * log backwards, one block per tick, so followers need not keep anything.
 */
export class RecentMessages {
  readonly #host: NotificationTerm
  readonly #report: Report
  readonly #seen = new Set<string>()
  /** The unread changes range from `#end` (inclusive) to `#next` (exclusive). */
  #next = 0
  #end = 0
  #sinceMs = 0
  #oldSessions = 0

  constructor(host: NotificationTerm, report: Report) {
    this.#host = host
    this.#report = report
  }

  begin(isWanted: boolean): void {
    const { env, machine, rows } = this.#host
    this.#seen.clear()
    this.#oldSessions = 0
    this.#next = isWanted ? machine.changes.count(rows) : 0
    this.#end = Math.max(this.#next - takeOverChanges, 0)
    this.#sinceMs = env.wallMs() - takeOverMs
  }

  get isDone(): boolean {
    return this.#next <= this.#end
  }

  tick(): void {
    const { env, machine, rows } = this.#host
    if (this.#next <= this.#end || env.table().table === undefined) return
    const last = this.#next - 1
    const changes = machine.changes.block(rows, last).slice(0, (last % changesPerBlock) + 1)
    this.#next = last - (last % changesPerBlock)
    for (const { session, members } of changes.reverse()) {
      // Only a change that both members see can be a message.
      if (members !== 0b11 || session.startsWith(ownPrefix) || this.#seen.has(session)) continue
      this.#seen.add(session)
      const isRecent = this.#reportSession(sessionRowOf(this.#host, session))
      this.#oldSessions = isRecent ? 0 : this.#oldSessions + 1
    }
    if (this.#oldSessions >= oldSessionsMax) this.#next = 0
    if (this.#next <= this.#end) this.#seen.clear()
  }

  /** Reports the recent messages of a session. @returns false if it has none. */
  #reportSession(row: SessionRow): boolean {
    const { slot, session, latest } = row
    let msgid = latest
    for (; msgid > Math.max(latest - takeOverMessages, 0); msgid--) {
      const message = readMessage(this.#host.rows, { slot, session }, msgid)
      if (message === undefined || message.atMs < this.#sinceMs) break
      this.#report(row, msgid, message)
    }
    return msgid < latest
  }
}
