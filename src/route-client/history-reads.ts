import { errorCodes, RingsetError } from '@ringset/base'
import { parseSession } from '@ringset/protocol'
import type { PayloadOf } from '@ringset/protocol/packets'
import type { RouteClient } from './route-client.ts'
import type { RequestOptions, RouteEnv, RouteResult } from './route-types.ts'

type HistorySource = 'home' | 'copy'

interface Read {
  readonly range: PayloadOf<'HISTORY_READ'>
  readonly options: RequestOptions<'HISTORY_READ'>
  readonly deadlineAtMs: number
  readonly homeSet: string
  readonly keys: Readonly<Record<HistorySource, string>>
}

/** Timeout per history source: longer than most elections, but tolerable for a user. */
const timeoutMs = 1_000
/** A home set that does not answer is probed for this long after the last read. */
const silenceMs = 5_000

/**
 * Reads the messages of a session from its *home* set, which orders them, so that the read is
 * linearizable. While the home set does not answer, it falls back to the copy in the reader's own
 * set, and the page is marked as stale.
 */
export class HistoryReads {
  readonly #env: RouteEnv
  readonly #route: RouteClient
  /** The time until which each unresponsive home set is skipped. Each set has a probe in flight. */
  readonly #skippedUntilMs = new Map<string, number>()
  /** The number of pending requests that are obsolete because the other source answered first. */
  #abandoned = 0

  constructor(env: RouteEnv, route: RouteClient) {
    this.#env = env
    this.#route = route
  }

  /** The number of pending router requests that no caller is waiting for. */
  get probes(): number {
    return this.#skippedUntilMs.size + this.#abandoned
  }

  /** Reads a page of history. Takes the options of `RouteClient.request`. Throws BAD_SESSION. */
  read(range: PayloadOf<'HISTORY_READ'>, options: RequestOptions<'HISTORY_READ'>): void {
    const view = this.#env.table()
    const { uid, session } = range
    const keys = { home: parseSession(session).routingKey, copy: uid }
    const homeSet = view.owner(view.slotOf(keys.home))?.setId ?? ''
    const deadlineAtMs = this.#env.nowMs() + options.deadlineMs
    const read: Read = { range, options, deadlineAtMs, homeSet, keys }
    if (range.copy) this.#ask(read, 'copy', options)
    else if (homeSet === view.owner(view.slotOf(uid))?.setId) this.#ask(read, 'home', options)
    else if (this.#skippedUntilMs.has(homeSet)) this.#fallBack(read)
    else this.#askBriefly(read, 'home', () => this.#fallBack(read))
  }

  #fallBack(read: Read): void {
    this.#skipHome(read)
    this.#askBriefly(read, 'copy', () => this.#askBoth(read))
  }

  /** Queries one source with a short timeout. Calls `onSilence` if the read is still pending. */
  #askBriefly(read: Read, source: HistorySource, onSilence: () => void): void {
    const { options, deadlineAtMs } = read
    this.#ask(read, source, {
      deadlineMs: Math.min(deadlineAtMs - this.#env.nowMs(), options.deadlineMs / 2, timeoutMs),
      onDone: result => {
        if (isSilence(result) && this.#env.nowMs() < deadlineAtMs) onSilence()
        else options.onDone(result)
      }
    })
  }

  /**
   * Queries both sources for the rest of the deadline, because either may recover first. The first
   * response wins. If there is none, the read fails with the error of the home set.
   */
  #askBoth(read: Read): void {
    const deadlineMs = read.deadlineAtMs - this.#env.nowMs()
    let first: RouteResult<'HISTORY_READ'> | undefined
    for (const source of ['home', 'copy'] as const) {
      this.#ask(read, source, {
        deadlineMs,
        onDone: result => {
          if (first === undefined) {
            first = result
            if (isSilence(result)) return
            this.#abandoned++
            read.options.onDone(result)
          } else if (!isSilence(first)) this.#abandoned--
          else read.options.onDone(source === 'copy' && isSilence(result) ? first : result)
        }
      })
    }
  }

  #ask({ range, options, keys }: Read, source: HistorySource, attempt: Read['options']): void {
    const payload = { ...range, copy: source === 'copy' }
    this.#route.request({ key: keys[source] }, 'HISTORY_READ', payload, { ...options, ...attempt })
  }

  /** Skips the home set in later reads, until it answers a probe or reads stop arriving. */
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

/** Whether the result is a temporary error, so that a retry or another replica may succeed. */
function isSilence(result: object): boolean {
  return result instanceof RingsetError && errorCodes[result.code].retry
}
