import { backoffMs, type Clock, type RingsetError, withJitter } from '@ringset/base'
import { isGroup } from '@ringset/protocol'
import type { HistoryPage, ReadState } from '@ringset/protocol/packets'
import type { SavedState } from '../store/saved-state.ts'
import type { StoredValues } from '../store/store.ts'

interface ReadMarksOptions {
  readonly clock: Clock
  readonly saved: SavedState | undefined
  readonly isConnected: () => boolean
  /** A group's member count; 0 if unknown. */
  readonly memberCount: (session: string) => number
  readonly read: (session: string, msgid: number) => Promise<ReadState>
  /** Fetches a page that begins with this message, if it exists. */
  readonly lookUp: (session: string, msgid: number) => Promise<HistoryPage>
  /** Called when the result of `readTo` changes for a session. */
  readonly onChange: (session: string) => void
  readonly onState: (state: ReadState) => void
}

/** A call to `markRead` for a message that this device does not know. */
interface Claim {
  readonly msgid: number
  /** Time of the call, by the wall clock. */
  readonly atMs: number
}

interface Mark {
  /** The msgid of a message known to exist, or 0. */
  msgid: number
  claim: Claim | undefined
  /** The number of consecutive failed requests. */
  failures: number
  retryAtMs: number
}

export const readPrefix = 'read/'
/** The maximum number of requests in progress. The other cursor updates wait. */
const requestsMax = 16
/**
 * A response that arrives within this time is assumed to reflect the session as of the `markRead`
 * call.
 */
const promptMs = 2_000
/**
 * The minimum interval between READs in a group. Each READ is a log entry, and every member would
 * otherwise send one per message.
 */
const groupIntervalMs = 2_000
/**
 * The target rate of read cursor updates across all members of a group. In larger groups, each
 * member's interval grows to stay within it.
 */
const groupReadsPerSecond = 500
/** The maximum interval. It can be capped because most members of huge groups are not reading. */
const groupIntervalMaxMs = 10_000
const firstRetryMs = 500
const maxRetryMs = 10_000

/** The minimum time between two READs from one group member. */
export function readIntervalMs(memberCount: number): number {
  const sharedMs = (1_000 * memberCount) / groupReadsPerSecond
  return Math.min(Math.max(groupIntervalMs, sharedMs), groupIntervalMaxMs)
}

/** The backoff after this many consecutive failures. Jitter spreads out the devices. */
export function retryDelayMs(failures: number): number {
  return withJitter(backoffMs(failures - 1, firstRetryMs, maxRetryMs), Math.random())
}

/**
 * Read cursors that the cluster has not acknowledged. They are stored and retried, so they must
 * never name a message that did not exist when the application set them. A msgid that the device
 * does not know is therefore looked up in the session first.
 */
export class ReadCursorUpdates {
  readonly #options: ReadMarksOptions
  readonly #marks = new Map<string, Mark>()
  /** Sessions whose request is queued, in flight, or waiting to be retried, respectively. */
  readonly #queuedSessions = new Set<string>()
  readonly #activeSessions = new Set<string>()
  readonly #delayedMarks = new Map<string, Mark>()
  /** For each group, the earliest time at which the client may send the next read cursor update. */
  readonly #pausedGroups = new Map<string, number>()
  readonly #onEmpty: (() => void)[] = []

  constructor(options: ReadMarksOptions) {
    this.#options = options
  }

  /** Returns a session's unacknowledged read cursor, or 0. */
  readTo(session: string): number {
    return this.#marks.get(session)?.msgid ?? 0
  }

  /** Restores the pending cursors from an earlier run. */
  restore(values: StoredValues): void {
    for (const [key, value] of values) {
      const found = key.startsWith(readPrefix) && /^(\d{1,16})(?: (\d{1,16}) (\d+))?$/.exec(value)
      if (!found) continue
      const [, msgid, claimed, atMs] = found
      const claim = claimed ? { msgid: Number(claimed), atMs: Number(atMs) } : undefined
      this.#raiseMark(key.slice(readPrefix.length), Number(msgid), claim)
    }
  }

  /** Discards the pending cursors. Call when they belong to a different cluster. */
  forget(): void {
    for (const session of this.#marks.keys()) this.#remove(session)
  }

  /** @param newest the highest msgid of the session that this device knows; 0 if none. */
  mark(session: string, msgid: number, newest: number): void {
    const claim = msgid > newest ? { msgid, atMs: this.#options.clock.wallMs() } : undefined
    this.#raiseMark(session, Math.min(msgid, newest), claim)
    this.#options.onChange(session)
    this.#sendQueuedMarks()
  }

  /**
   * Retries when a message arrives, since the user's set may have lacked it at the last attempt.
   */
  received(session: string): void {
    if (!this.#delayedMarks.delete(session)) return
    this.#queuedSessions.add(session)
    this.#sendQueuedMarks()
  }

  /** Resolves when no cursor update is pending. */
  flush(): Promise<void> {
    this.#pausedGroups.clear()
    this.connected()
    return new Promise(resolve =>
      this.#marks.size === 0 ? resolve() : this.#onEmpty.push(resolve)
    )
  }

  connected(): void {
    this.#retryDueMarks(Number.POSITIVE_INFINITY)
  }

  tick(): void {
    if (this.#pausedGroups.size + this.#delayedMarks.size === 0) return
    for (const [session, untilMs] of this.#pausedGroups) {
      if (untilMs <= this.#options.clock.nowMs()) this.#pausedGroups.delete(session)
    }
    if (this.#delayedMarks.size > 0) this.#retryDueMarks(this.#options.clock.nowMs())
  }

  #retryDueMarks(untilMs: number): void {
    for (const [session, { retryAtMs }] of this.#delayedMarks) {
      if (retryAtMs > untilMs) continue
      this.#delayedMarks.delete(session)
      this.#queuedSessions.add(session)
    }
    this.#sendQueuedMarks()
  }

  #raiseMark(session: string, msgid: number, claim: Claim | undefined): void {
    const mark = this.#marks.get(session) ?? { msgid, claim, failures: 0, retryAtMs: 0 }
    mark.msgid = Math.max(mark.msgid, msgid)
    if (claim !== undefined && claim.atMs >= (mark.claim?.atMs ?? 0)) mark.claim = claim
    this.#marks.set(session, mark)
    this.#save(session, mark)
    this.#delayedMarks.delete(session)
    if (!this.#activeSessions.has(session)) this.#queuedSessions.add(session)
  }

  #sendQueuedMarks(): void {
    for (const session of this.#queuedSessions) {
      if (this.#activeSessions.size >= requestsMax || !this.#options.isConnected()) return
      this.#queuedSessions.delete(session)
      const mark = this.#marks.get(session)!
      const pausedUntilMs = this.#pausedGroups.get(session)
      if (pausedUntilMs === undefined) void this.#send(session, mark)
      else {
        mark.retryAtMs = pausedUntilMs
        this.#delayedMarks.set(session, mark)
      }
    }
  }

  async #send(session: string, mark: Mark): Promise<void> {
    this.#activeSessions.add(session)
    if (isGroup(session)) {
      const { clock, memberCount } = this.#options
      this.#pausedGroups.set(session, clock.nowMs() + readIntervalMs(memberCount(session)))
    }
    let isDone = false
    try {
      isDone = await this.#storeMark(session, mark)
    } catch (error) {
      if (isRefused(error as RingsetError)) {
        this.#remove(session)
        this.#options.onChange(session)
      }
    }
    this.#activeSessions.delete(session)
    const present = this.#marks.get(session)
    if (present === mark && !isDone) {
      mark.retryAtMs = this.#options.clock.nowMs() + retryDelayMs(++mark.failures)
      this.#delayedMarks.set(session, mark)
    } else if (present !== undefined) {
      present.failures = 0
      this.#queuedSessions.add(session)
    }
    this.#sendQueuedMarks()
  }

  /** Returns false if part of the original update has to be retried. */
  async #storeMark(session: string, mark: Mark): Promise<boolean> {
    const { claim } = mark
    const isDecided = claim === undefined || (await this.#resolveClaim(session, mark, claim))
    if (this.#marks.get(session) !== mark) return true
    const { msgid } = mark
    const state = msgid === 0 ? undefined : await this.#options.read(session, msgid)
    if (this.#marks.get(session) !== mark) return true
    const readTo = state?.readTo ?? 0
    const isStored = readTo >= mark.msgid && mark.claim === undefined
    // READ has no effect while the user blocks the peer.
    if (isStored || state?.settings?.blocked) this.#remove(session)
    if (state !== undefined) this.#options.onState(state)
    return isDecided && readTo >= msgid
  }

  /** Resolves a claim to a read cursor. Returns false if the cursor cannot be determined yet. */
  async #resolveClaim(session: string, mark: Mark, claim: Claim): Promise<boolean> {
    const { clock, lookUp, onChange } = this.#options
    const page = await lookUp(session, claim.msgid).catch(error => {
      if (isRefused(error)) throw error
    })
    if (page === undefined || (page.stale && page.latest < claim.msgid)) return false
    if (this.#marks.get(session) !== mark) return true
    const isPrompt = clock.wallMs() - claim.atMs < promptMs
    const existed = isPrompt || (page.messages[0]?.atMs ?? 0) <= claim.atMs
    if (claim.msgid <= page.latest && existed) mark.msgid = Math.max(mark.msgid, claim.msgid)
    // The application meant to mark all messages as read, but this device did not know of any yet.
    else if (isPrompt && mark.msgid === 0) mark.msgid = page.latest
    if (mark.claim === claim) mark.claim = undefined
    this.#save(session, mark)
    onChange(session)
    return true
  }

  #save(session: string, { msgid, claim }: Mark): void {
    const value = claim === undefined ? `${msgid}` : `${msgid} ${claim.msgid} ${claim.atMs}`
    this.#options.saved?.set(readPrefix + session, value)
  }

  #remove(session: string): void {
    for (const sessions of [this.#marks, this.#queuedSessions, this.#delayedMarks])
      sessions.delete(session)
    this.#options.saved?.set(readPrefix + session, undefined)
    if (this.#marks.size === 0) for (const resolve of this.#onEmpty.splice(0)) resolve()
  }
}

/** Whether no retry can succeed: the session is invalid, or the user is not a member. */
function isRefused({ code }: RingsetError): boolean {
  return ['FORBIDDEN', 'BAD_SESSION', 'BAD_UID', 'NOT_MEMBER', 'GROUP_NOT_FOUND'].includes(code)
}
