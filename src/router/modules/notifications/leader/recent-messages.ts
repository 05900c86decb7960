import type { Message } from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import { sessionRowOf } from '#conversation/messages/leader/user-views.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import { changesPerBlock, ownPrefix } from '#kernel/state/change-log.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'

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
 * log backwards, one block per tick, so followers need not keep anything. Call it as a term begins.
 */
export function recentMessages(host: Host, report: Report): Steps {
  const { env, machine, rows } = host
  const count = machine.changes.count(rows)
  const sinceMs = env.wallMs() - takeOverMs

  function* readChanges(): Steps {
    const seen = new Set<string>()
    const first = Math.max(count - takeOverChanges, 0)
    let oldSessions = 0
    for (let last = count - 1; last >= first && oldSessions < oldSessionsMax;) {
      yield 0
      const changes = machine.changes.block(rows, last).slice(0, (last % changesPerBlock) + 1)
      last -= (last % changesPerBlock) + 1
      for (const { session, members } of changes.reverse()) {
        // Only a change that both members see can be a message.
        if (members !== 0b11 || session.startsWith(ownPrefix) || seen.has(session)) continue
        seen.add(session)
        oldSessions = reportSession(sessionRowOf(host, session)) ? 0 : oldSessions + 1
      }
    }
  }

  /** Reports the recent messages of a session. @returns false if it has none. */
  function reportSession(row: SessionRow): boolean {
    let msgid = row.latest
    for (; msgid > Math.max(row.latest - takeOverMessages, 0); msgid--) {
      const message = readMessage(rows, { slot: row.slot, session: row.session }, msgid)
      if (message === undefined || message.atMs < sinceMs) break
      report(row, msgid, message)
    }
    return msgid < row.latest
  }

  return readChanges()
}
