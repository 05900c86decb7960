import { isProduction } from '@ringset/routing-table/lineage.ts'
import type { Host } from '#conversation/host.ts'
import type { SessionRange } from './archive.ts'
import { pauseAfter } from './expiry-plan.ts'

/** How long to stop querying the archive after a failure, so that it does not delay timers. */
const failurePauseMs = 5_000

/** Asks the archive whether it has messages that are about to leave the routers. */
export class ArchiveProofs {
  readonly #host: Host
  #askAtMs = 0
  #failingSinceMs: number | undefined

  constructor(host: Host) {
    this.#host = host
  }

  /**
   * Asks the archive for a proof.
   * @param done receives the proven sessions, and the retry delay for the others. It may be called
   *   synchronously.
   */
  request(
    ranges: readonly SessionRange[],
    done: (proven: ReadonlySet<string>, pauseMs: number) => void
  ): void {
    const { env, archive } = this.#host
    const { table } = env.table()
    const fail = (): void => {
      this.#failingSinceMs ??= env.nowMs()
      done(new Set(), pauseAfter(env.nowMs() - this.#failingSinceMs))
    }
    if (archive === undefined || !isProduction(table) || env.nowMs() < this.#askAtMs) {
      fail()
      return
    }
    archive.prove(ranges, proven => {
      if (proven === undefined) {
        this.#askAtMs = env.nowMs() + failurePauseMs
        return fail()
      }
      this.#failingSinceMs = undefined
      done(proven, failurePauseMs)
    })
  }
}
