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

interface Silence {
  readonly untilMs: number
  probeAtMs: number
}

/** Longer than most elections, and short enough for a user who waits for the page. */
const timeoutMs = 1_000
/** A home set that did not answer is skipped for this time, and probed meanwhile. */
const silenceMs = 5_000
const probeEveryMs = 500

/**
 * Reads the timeline of a session from its home set, which makes the read linearizable. While the
 * home set does not answer, the copy in the reader's set is used, and the page is marked as stale.
 */
export class HistoryReads {
  readonly #env: RouteEnv
  readonly #route: RouteClient
  /** By home set. */
  readonly #silences = new Map<string, Silence>()

  constructor(env: RouteEnv, route: RouteClient) {
    this.#env = env
    this.#route = route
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
    else if (this.#isSilent(read)) this.#ask(read, 'copy', 'home')
    else this.#ask(read, 'home', 'copy', 'home')
  }

  /** Tries one place after the other until one answers; the last one may use the remaining time. */
  #ask(read: Read, place: HistorySource, ...others: readonly HistorySource[]): void {
    const { range, options, deadlineAtMs, homeSet, keys } = read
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
        if (place === 'home') this.#silent(homeSet)
        this.#ask(read, next, ...rest)
      }
    })
  }

  #silent(homeSet: string): void {
    const nowMs = this.#env.nowMs()
    const probeAtMs = this.#silences.get(homeSet)?.probeAtMs ?? nowMs
    this.#silences.set(homeSet, { untilMs: nowMs + silenceMs, probeAtMs })
  }

  /**
   * Probes the home set in parallel to the read, so that no read has to wait to detect its
   * recovery.
   */
  #isSilent({ homeSet, keys, range }: Read): boolean {
    const nowMs = this.#env.nowMs()
    const silence = this.#silences.get(homeSet)
    if (silence === undefined || nowMs >= silence.untilMs) return false
    if (nowMs < silence.probeAtMs) return true
    silence.probeAtMs = nowMs + probeEveryMs
    const payload = { sessions: [range.session] }
    this.#route.request({ key: keys.home }, 'LATEST', payload, {
      deadlineMs: timeoutMs,
      onDone: result => {
        if (isSilence(result)) this.#silent(homeSet)
        else this.#silences.delete(homeSet)
      }
    })
    return true
  }
}

/** Whether a retry, or another replica, may give an answer. */
function isSilence(result: object): boolean {
  return result instanceof RingsetError && errorCodes[result.code].retry
}
