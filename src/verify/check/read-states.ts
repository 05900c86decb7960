import { getOrInsert } from '@ringset/base/collections'
import { Findings, quote } from './findings.ts'
import type { Messages } from './messages.ts'
import type { ListRequest, ReadRequest, ReadState } from './values.ts'

/** Positions that only move forward. */
type Positions = Pick<ReadState, 'readTo' | 'peerReadTo' | 'peerDeliveredTo'>

/** A `read` or `conversations` that has not ended yet, with what was known before it began. */
export interface StateRead {
  readonly uid: string
  readonly known: ReadonlyMap<string, Positions>
  readonly request: ReadRequest | ListRequest
}

/** The result of an operation, with the line number of its completion. */
interface Answered {
  readonly uid: string
  readonly state: ReadState
  readonly line: number
}

const positionNames = ['readTo', 'peerReadTo', 'peerDeliveredTo'] as const
const none: Positions = { readTo: 0, peerReadTo: 0, peerDeliveredTo: 0 }
/** The longest msgid range to examine. A session with a break may span billions of msgids. */
const spanMax = 1_000_000

/**
 * The `read-state` check: read cursors and receipts never move back, unread counts are exact, and
 * the conversation list is complete and in order.
 */
export class ReadStates {
  readonly #messages: Messages
  readonly #findings = new Findings()
  /** uid → session → the highest positions in any response to the user. */
  readonly #known = new Map<string, Map<string, Positions>>()
  /** Session → uid → the highest msgid that the user has asked to mark as read. */
  readonly #asked = new Map<string, Map<string, number>>()
  readonly #answers: Answered[] = []
  readonly #settled: Answered[] = []
  /**
   * The sessions that had an expiry after the first settled list read began; undefined until then.
   */
  #lateExpiries: Set<string> | undefined

  constructor(messages: Messages) {
    this.#messages = messages
  }

  invokedRead(session: string, request: ReadRequest): StateRead {
    const { uid, msgid } = request
    const asked = getOrInsert(this.#asked, session, () => new Map())
    asked.set(uid, Math.max(msgid, asked.get(uid) ?? 0))
    return { uid, request, known: new Map(this.#knownOf(uid)) }
  }

  invokedList(uid: string, request: ListRequest): StateRead {
    if (request.settled) this.#lateExpiries ??= new Set()
    return { uid, request, known: new Map(this.#knownOf(uid)) }
  }

  /** Records an expiry. A set may announce one at any time, even after all clients are idle. */
  expired(session: string): void {
    this.#lateExpiries?.add(session)
  }

  endedRead(read: StateRead, state: ReadState, line: number): void {
    const { msgid } = read.request as ReadRequest
    if (state.readTo < msgid && msgid <= state.latest) {
      this.#bad(read.uid, state, line, `does not have the requested cursor ${msgid}`)
    }
    this.#answered(read, state, line)
  }

  /** @param states the whole conversation list. Each `atMs` is the time of the newest message. */
  endedList(read: StateRead, states: readonly ReadState[], line: number): void {
    const { settled } = read.request as ListRequest
    const sessions = new Set<string>()
    for (const [i, state] of states.entries()) {
      this.#answered(read, state, line)
      // Skip unsettled lists: their pages are read one at a time, and sessions may be reordered in
      // between.
      if (!settled) continue
      if (sessions.has(state.session)) this.#bad(read.uid, state, line, 'is in the list twice')
      if (i > 0 && (states[i - 1]!.atMs ?? 0) < (state.atMs ?? 0)) {
        this.#bad(read.uid, state, line, 'is listed after a session with an older message')
      }
      sessions.add(state.session)
      this.#settled.push({ uid: read.uid, state, line })
    }
    if (settled) this.#complete(read.uid, sessions, line)
  }

  /** Call once, after the last line. */
  check() {
    for (const { uid, state, line } of this.#answers) this.#checkUnread(uid, state, line)
    for (const answered of this.#settled) this.#checkSettled(answered)
    return this.#findings.check('read-state', 'read states')
  }

  #answered({ uid, known }: StateRead, state: ReadState, line: number): void {
    this.#findings.judged++
    const { session } = state
    const before = known.get(session) ?? none
    for (const name of positionNames) {
      if (state[name] >= before[name]) continue
      this.#bad(
        uid,
        state,
        line,
        `has ${name} ${state[name]}, but ${before[name]} was known before`
      )
    }
    let own = 0
    let peers = 0
    for (const [reader, msgid] of getOrInsert(this.#asked, session, () => new Map())) {
      if (reader === uid) own = msgid
      else peers = Math.max(peers, msgid)
    }
    if (state.readTo > own || state.peerReadTo > peers) {
      this.#bad(uid, state, line, 'has a cursor beyond the messages that were read')
    }
    const highest = { ...(this.#knownOf(uid).get(session) ?? none) }
    for (const name of positionNames) highest[name] = Math.max(highest[name], state[name])
    this.#knownOf(uid).set(session, highest)
    this.#answers.push({ uid, state, line })
  }

  #checkUnread(uid: string, state: ReadState, line: number): void {
    const { session, readTo, latest, unread } = state
    if (latest - readTo > spanMax) return
    const messages = this.#messages.session(session)
    let others = 0
    let unknown = 0
    for (let msgid = readTo + 1; msgid <= latest; msgid++) {
      const sender = messages.senderAt(msgid)
      // The message may have expired before the response.
      if (sender === undefined || msgid < messages.first) unknown++
      else if (sender !== uid) others++
    }
    if (unread >= others && unread <= others + unknown) return
    this.#bad(uid, state, line, `has ${unread} unread messages instead of ${others}`)
  }

  #knownOf(uid: string) {
    return getOrInsert(this.#known, uid, () => new Map())
  }

  #complete(uid: string, listed: ReadonlySet<string>, line: number): void {
    for (const { session, newest } of this.#messages.sessions()) {
      if (newest === 0 || listed.has(session) || !this.#knownOf(uid).has(session)) continue
      this.#findings.bad(() => `line ${line}: the list of ${quote(uid)} lacks ${quote(session)}`)
    }
  }

  /** Checks that both members see the same, complete state once all sets have settled. */
  #checkSettled({ uid, state, line }: Answered): void {
    const { session, latest, peerReadTo } = state
    if (this.#lateExpiries?.has(session)) return
    const messages = this.#messages.session(session)
    const { newest } = messages
    if (latest < newest) this.#bad(uid, state, line, `ends at ${latest} instead of ${newest}`)
    for (const { uid: peer, state: theirs } of this.#settled) {
      if (peer === uid || theirs.session !== session || theirs.readTo === peerReadTo) continue
      // A user's read cursor is hidden until they have written in the session.
      if (peerReadTo === 0 && !messages.hasFrom(peer)) continue
      const text = `says that ${quote(peer)} has read up to ${peerReadTo} instead of ${theirs.readTo}`
      this.#bad(uid, state, line, text)
    }
  }

  #bad(uid: string, { session }: ReadState, line: number, why: string): void {
    this.#findings.bad(() => `line ${line}: ${quote(session)} of ${quote(uid)} ${why}`)
  }
}
