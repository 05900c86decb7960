import { Findings, quote } from './findings.ts'
import type { Messages } from './messages.ts'
import type { Recipients } from './recipients.ts'
import type { HistoryPage, HistoryRequest, Receive } from './values.ts'

/** A `history` operation that has not ended yet. */
export interface HistoryRead extends HistoryRequest {
  /** The newest msgid of the session in any line before the invocation. */
  readonly known: number
  /** The newest msgid that the reader had received from others before; 0 if none. */
  readonly received: number
}

/** The `reads` check: history pages are complete, and not older than what was known before. */
export class HistoryReads {
  readonly #messages: Messages
  readonly #recipients: Recipients
  readonly #findings = new Findings()
  /** The value for `HistoryRead.received`, by session and uid. */
  readonly #received = new Map<string, number>()

  constructor(messages: Messages, recipients: Recipients) {
    this.#messages = messages
    this.#recipients = recipients
  }

  /**
   * Records a received message. Messages from other users come from the copy in the user's set, so
   * even stale pages must contain them.
   */
  received({ session, uid, sender, msgid }: Receive): void {
    if (uid === undefined || uid === sender) return
    const key = keyOf(session, uid)
    this.#received.set(key, Math.max(this.#received.get(key) ?? 0, msgid))
  }

  invoked(session: string, request: HistoryRequest): HistoryRead {
    const received = this.#received.get(keyOf(session, request.uid ?? '')) ?? 0
    return { ...request, known: this.#messages.session(session).newest, received }
  }

  ended(session: string, read: HistoryRead, page: HistoryPage, line: number): void {
    this.#findings.judged++
    const messages = this.#messages.session(session)
    messages.sighted(page.latest)
    for (const message of page.messages) {
      if ('first' in message) messages.expired(message.msgid, message.first)
      else if (message.after === undefined) {
        this.#messages.received({ session, ...message }, line)
        messages.stored.add(message.msgid)
      }
    }
    const late = lateness(read, page)
    if (late !== undefined) messages.denied.push({ first: page.latest + 1, last: read.known })
    const { uid } = read
    if (uid !== undefined && page.messages.length > 0) {
      this.#recipients.got(session, uid, page.messages.length, line)
    }
    const problem = late ?? gap(read, page, messages.first) ?? behindReader(read, page)
    if (problem !== undefined) {
      this.#findings.bad(() => `line ${line}: the page of ${quote(session)} ${problem}`)
    }
  }

  check() {
    return this.#findings.check('reads', 'pages of history')
  }
}

/** Joins with a newline, which is unambiguous because names contain no control characters. */
const keyOf = (session: string, uid: string): string => `${session}\n${uid}`

function behindReader({ from, received }: HistoryRead, page: HistoryPage): string | undefined {
  const newest = from === undefined ? (page.messages.at(-1)?.msgid ?? 0) : page.latest
  if (newest >= received) return undefined
  return `ends at msgid ${newest}, but its reader had received ${received} before the read`
}

function lateness(read: HistoryRead, { latest, stale }: HistoryPage): string | undefined {
  const { known, settled } = read
  if ((stale && !settled) || latest >= known) return undefined
  return `says that ${latest} is the newest msgid, but ${known} was known before the read`
}

/**
 * Describes the messages missing from the page. Those before `expiredTo` are allowed to be missing.
 */
function gap(
  { from, settled }: HistoryRead,
  page: HistoryPage,
  expiredTo: number
): string | undefined {
  const { first, latest, messages } = page
  const stale = page.stale && !settled
  const oldest = settled ? Math.min(first, expiredTo) : first
  let next = from === undefined ? (messages[0]?.msgid ?? 1) : Math.max(from, oldest)
  for (const { msgid, after } of messages) {
    // A break names the last msgid before it.
    const follows = msgid === next || (after !== undefined && msgid > next && next > after)
    if (!follows) return `has msgid ${msgid} where ${next} belongs`
    next = msgid + 1
  }
  const last = messages.at(-1)?.msgid ?? 0
  if (last > latest) return `holds msgid ${last}, but says that ${latest} is the newest`
  // The newest page takes `latest` from the home set, and perhaps its messages from a copy.
  const lags = from === undefined && stale
  const short = last === 0 ? next <= latest : from === undefined && last < latest
  return short && !lags ? `is missing msgid ${next}, and ${latest} is the newest` : undefined
}
