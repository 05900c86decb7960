import { pause } from '@ringset/base/async'
import { allAnswered, LogicClient } from '@ringset/sdk/internal/backend'
import type { HistoryRecorder } from '../../traffic/history-recorder.ts'
import { codeOf } from '../../traffic/ledger.ts'
import type { ReadSample } from '../../traffic/message-sample.ts'
import type { PresenceLog } from './presence-log.ts'

const everyMs = 250
const deadlineMs = 2_000

/** Continuously looks up the connections of all users, set by set, as a backend does. */
export class PresenceWatch {
  readonly lookups: ReadSample[] = []
  readonly #history: HistoryRecorder
  readonly #client: LogicClient
  readonly #groups: ReadonlyMap<string, readonly string[]>
  readonly #log: PresenceLog
  readonly #stop = new AbortController()
  #work: Promise<unknown> = Promise.resolve()

  /**
   * @param groups the users, grouped by the set that stores their presence.
   * @param name the back end's name.
   */
  constructor(
    addresses: readonly string[],
    credential: string,
    groups: ReadonlyMap<string, readonly string[]>,
    name: string,
    { log, history }: { log: PresenceLog; history: HistoryRecorder }
  ) {
    this.#history = history
    this.#client = new LogicClient({ addresses: [...addresses], credential, name, deadlineMs })
    this.#groups = groups
    this.#log = log
  }

  async start(): Promise<void> {
    await this.#client.ready()
    this.#work = Promise.all([...this.#groups].map(([set, uids], i) => this.#poll(set, uids, i)))
  }

  async end(): Promise<void> {
    this.#stop.abort()
    await this.#work
    await this.#client.close().catch(() => {})
  }

  async #poll(set: string, uids: readonly string[], group: number): Promise<void> {
    const { signal } = this.#stop
    // The last lookup begins after `end`, so that it shows the final state.
    for (let isLast = false; !isLast;) {
      isLast = signal.aborted
      const askedMs = performance.now()
      const record = this.#history.presence.lookup(askedMs)
      let error: string | undefined
      const users = await this.#history.ledger
        .track('look up users', this.#client.lookup(uids).then(allAnswered))
        .catch(failure => {
          error = codeOf(failure)
          return undefined
        })
      const timing = { atMs: askedMs, ms: performance.now() - askedMs }
      this.lookups.push({ uid: `the users of ${set}`, set, isBackend: true, ...timing, error })
      if (users !== undefined) this.#log.answered(group, askedMs, users)
      for (const { uid, routes } of users ?? []) record(uid, routes)
      await pause(everyMs, signal)
    }
  }
}
