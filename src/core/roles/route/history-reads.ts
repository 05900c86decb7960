import { errorCodes } from '#base/error-codes/error-codes.ts'
import { RingsetError } from '#base/errors.ts'
import type { PayloadOf } from '#protocol/packets/kinds.ts'
import { parseSession } from '#protocol/session.ts'
import type { RouteClient } from './route-client.ts'
import type { RequestOptions, RouteEnv } from './route-types.ts'

type HistorySource = 'home' | 'copy'

interface Read {
  readonly range: PayloadOf<'HISTORY_READ'>
  readonly options: RequestOptions<'HISTORY_READ'>
  readonly deadlineAtMs: number
  readonly homeSet: string
  readonly keys: Readonly<Record<HistorySource, string>>
}

/** The wait for one source of history: longer than most elections, but tolerable for a user. */
const timeoutMs = 1_000
/** A home set that does not answer is probed for this time after the last read. */
const silenceMs = 5_000

/**
 * Reads the messages of a session from its *home* set, which orders them, so that the read is
 * linearizable. While the home set does not answer, it falls back to the copy in the reader's own
 * set, and the page is marked as stale.
 */
export class HistoryReads {
  readonly #env: RouteEnv
  readonly #route: RouteClient
  /** The time until which each silent home set is skipped. Each has one probe in progress. */
  readonly #skippedUntilMs = new Map<string, number>()

  constructor(env: RouteEnv, route: RouteClient) {
    this.#env = env
    this.#route = route
  }

  /** Number of pending requests of the route client for which no caller waits. */
  get probes(): number {
    return this.#skippedUntilMs.size
  }

  /** Options as for `RouteClient.request`. Throws BAD_SESSION. */
  read(range: PayloadOf<'HISTORY_READ'>, options: RequestOptions<'HISTORY_READ'>): void {
    const view = this.#env.table()
    const { uid, session } = range
    const keys = { home: parseSession(session).routingKey, copy: uid }
    const homeSet = view.owner(view.slotOf(keys.home))?.setId ?? ''
    const deadlineAtMs = this.#env.nowMs() + options.deadlineMs
    const read: Read = { range, options, deadlineAtMs, homeSet, keys }
    if (range.copy) this.#ask(read, 'copy')
    else if (homeSet === view.owner(view.slotOf(uid))?.setId) this.#ask(read, 'home')
    else if (this.#skippedUntilMs.has(homeSet)) {
      this.#skipHome(read)
      this.#ask(read, 'copy', 'home')
    } else this.#ask(read, 'home', 'copy', 'home')
  }

  /** Tries one place after the other until one answers; the last one may use the remaining time. */
  #ask(read: Read, place: HistorySource, ...others: readonly HistorySource[]): void {
    const { range, options, deadlineAtMs, keys } = read
    const [next, ...rest] = others
    const leftMs = deadlineAtMs - this.#env.nowMs()
    const shareMs = Math.min(leftMs, options.deadlineMs / 2, timeoutMs)
    const payload = { ...range, copy: place === 'copy' }
    this.#route.request({ key: keys[place] }, 'HISTORY_READ', payload, {
      ...options,
      deadlineMs: next === undefined ? leftMs : shareMs,
      onDone: result => {
        if (!isSilence(result) || next === undefined || this.#env.nowMs() >= deadlineAtMs) {
          options.onDone(result)
          return
        }
        if (place === 'home') this.#skipHome(read)
        this.#ask(read, next, ...rest)
      }
    })
  }

  /** Skips the home set for further reads, until it answers a probe or nobody reads any more. */
  #skipHome(read: Read): void {
    const isProbed = this.#skippedUntilMs.has(read.homeSet)
    this.#skippedUntilMs.set(read.homeSet, this.#env.nowMs() + silenceMs)
    if (!isProbed) this.#probe(read)
  }

  /**
   * Probes a silent home set in the background, so that the first read after the outage goes to it
   * again. Probing also ends if a probe fails fast, because reads then fall back without delay.
   */
  #probe(read: Read): void {
    const { homeSet, keys, range } = read
    const dueMs = this.#env.nowMs() + timeoutMs
    const payload = { sessions: [range.session] }
    this.#route.request({ key: keys.home }, 'LATEST', payload, {
      deadlineMs: timeoutMs,
      onDone: result => {
        const nowMs = this.#env.nowMs()
        const hasExpired = isSilence(result) && nowMs >= dueMs
        if (hasExpired && nowMs < this.#skippedUntilMs.get(homeSet)!) this.#probe(read)
        else this.#skippedUntilMs.delete(homeSet)
      }
    })
  }
}

/** Whether a retry, or another replica, may give an answer. */
function isSilence(result: object): boolean {
  return result instanceof RingsetError && errorCodes[result.code].retry
}
