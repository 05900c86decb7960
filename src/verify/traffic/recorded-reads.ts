import { allAnswered, type LogicClient } from '@ringset/sdk/internal/backend'
import type { BasicClient, History } from '@ringset/sdk/internal/client'
import pRetry from 'p-retry'
import { pageValue } from './api-values.ts'
import type { MessagePath, ReadSample } from './message-sample.ts'
import type { RecordedOperations } from './recorded-operations.ts'

interface Range {
  /** The first msgid to read, or undefined to read the newest messages. */
  readonly from?: number
  /** Whether all replicas and devices have caught up. It is set only after the load. */
  readonly settled?: boolean
}

const limit = 5
const sendsPerRead = 20
const wholePage = 1_000
const newestPage = 100
const patientMs = 60_000
const retryMs = 500

/**
 * Records reads of sessions. During the load most of them read the end, where a lagging replica is
 * visible.
 */
export class RecordedReads {
  /** The timings of the reads made during the load. */
  readonly times: Omit<ReadSample, 'set'>[] = []
  readonly #operations: RecordedOperations

  constructor(operations: RecordedOperations) {
    this.#operations = operations
  }

  /**
   * The user who reads the session after the acknowledgement of message number `count`; undefined
   * if none.
   */
  readerAfter(count: number, { sender, receiver }: MessagePath): string | undefined {
    if (count % sendsPerRead !== 0) return undefined
    return count % (2 * sendsPerRead) === 0 ? sender : receiver
  }

  /**
   * Reads the end of a session in one of three ways.
   * @param msgid the msgid of an acknowledged message.
   */
  async byUser(client: BasicClient, session: string, msgid: number): Promise<void> {
    const way = msgid % 3
    const from = way === 0 ? undefined : way === 1 ? msgid : Math.max(msgid - limit, 1)
    await this.#page(client.uid, session, from === undefined ? {} : { from }, () =>
      patiently(() =>
        client.history(session, from === undefined ? { newest: limit } : { from, limit })
      )
    )
  }

  /** @param uid the member on whose behalf the back end reads. */
  async byBackend(client: LogicClient, uid: string, session: string, from: number): Promise<void> {
    await this.#page(uid, session, { from }, () => client.history(uid, session, from, limit), true)
  }

  /** Reads a session's latest msgid. Returns false if the request failed. */
  async latest(client: LogicClient, who: string, session: string): Promise<boolean> {
    const done = await this.#operations.recorded(
      who,
      'latest',
      session,
      null,
      () => client.latest([session]).then(allAnswered),
      cursors => ({ msgid: cursors[0]!.msgid })
    )
    return done !== undefined
  }

  /**
   * After the load: reads the whole session and its newest page. Returns false if a read failed.
   * @param settled whether all replicas and devices have caught up.
   */
  async wholeByUser(client: BasicClient, session: string, settled: boolean): Promise<boolean> {
    const options = { timeoutMs: patientMs }
    const newest = await this.#page(client.uid, session, { settled }, () =>
      client.history(session, { newest: newestPage }, options)
    )
    const whole = await this.#whole(client.uid, session, settled, from =>
      client.history(session, { from, limit: wholePage }, options)
    )
    return newest !== undefined && whole
  }

  /** Like `wholeByUser`, but a back end reads on behalf of a member. */
  wholeByBackend(
    client: LogicClient,
    uid: string,
    session: string,
    settled: boolean
  ): Promise<boolean> {
    return this.#whole(uid, session, settled, from => client.history(uid, session, from, wholePage))
  }

  async #whole(
    uid: string,
    session: string,
    settled: boolean,
    read: (from: number) => Promise<History>
  ): Promise<boolean> {
    for (let from = 1; ;) {
      const page = await this.#page(uid, session, { from, settled }, () => read(from))
      if (page === undefined) return false
      const last = page.messages.at(-1)?.msgid ?? 0
      // Stop at a page without progress. The check reports it.
      if (last < from || last >= page.latest) return true
      from = last + 1
    }
  }

  async #page(
    uid: string,
    session: string,
    range: Range,
    work: () => Promise<History>,
    isBackend = false
  ): Promise<History | undefined> {
    const request = { ...range, uid }
    const atMs = performance.now()
    const page = await this.#operations.recorded(uid, 'history', session, request, work, pageValue)
    const error = page === undefined ? 'failed' : undefined
    if (range.settled === undefined)
      this.times.push({ uid, isBackend, atMs, ms: performance.now() - atMs, error })
    return page
  }
}

/** Retries a read while the user's set is unavailable, at most for `patientMs`. */
function patiently<T>(read: () => Promise<T>): Promise<T> {
  return pRetry(read, {
    retries: Number.POSITIVE_INFINITY,
    maxRetryTime: patientMs,
    minTimeout: retryMs,
    factor: 1,
    shouldRetry: ({ error }) => (error as { code?: string }).code === 'SET_UNAVAILABLE'
  })
}
