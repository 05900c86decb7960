import { pause } from '@ringset/core/base/wait.ts'
import { allAnswered } from '@ringset/sdk/backend/calls/batches.ts'
import { LogicClient } from '@ringset/sdk/backend/logic-client.ts'
import type { PresenceLog } from './presence-log.ts'

const everyMs = 250
const deadlineMs = 2_000

/** Continuously looks up the connections of all users, set by set, as a backend does. */
export class PresenceWatch {
  readonly #client: LogicClient
  readonly #groups: readonly (readonly string[])[]
  readonly #log: PresenceLog
  readonly #stop = new AbortController()
  #work: Promise<unknown> = Promise.resolve()

  /**
   * @param groups users by the set that stores their presence.
   * @param name name of the backend.
   */
  constructor(
    addresses: readonly string[],
    credential: string,
    groups: readonly (readonly string[])[],
    name: string,
    log: PresenceLog
  ) {
    this.#client = new LogicClient({ addresses: [...addresses], credential, name, deadlineMs })
    this.#groups = groups
    this.#log = log
  }

  async start(): Promise<void> {
    await this.#client.ready()
    this.#work = Promise.all(this.#groups.map((uids, group) => this.#poll(uids, group)))
  }

  async end(): Promise<void> {
    this.#stop.abort()
    await this.#work
    await this.#client.close().catch(() => {})
  }

  async #poll(uids: readonly string[], group: number): Promise<void> {
    const { signal } = this.#stop
    while (!signal.aborted) {
      const askedMs = performance.now()
      await this.#client
        .lookup(uids)
        .then(allAnswered)
        .then(
          users => this.#log.answered(group, askedMs, users),
          () => {}
        )
      await pause(everyMs, signal)
    }
  }
}
