import { isProduction } from '@ringset/routing-table'
import type { Host } from '#conversation/host.ts'
import { resultOf } from '#kernel/leader/steps.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import type { SessionRange } from './archive.ts'
import { pauseAfter } from './expiry-plan.ts'

/** How long to stop querying the archive after a failure, so that it does not delay timers. */
const failurePauseMs = 5_000

type Proven = ReadonlySet<string>

/** Asks the archive whether it has messages that are about to leave the routers. */
export class ArchiveProofs {
  readonly #host: Host
  #askAtMs = 0
  #failingSinceMs: number | undefined

  constructor(host: Host) {
    this.#host = host
  }

  /** @returns the proven sessions, and the retry delay for the others. */
  *request(ranges: readonly SessionRange[]): Steps<{ proven: Proven; pauseMs: number }> {
    const { env, archive } = this.#host
    if (archive !== undefined && isProduction(env.table().table) && env.nowMs() >= this.#askAtMs) {
      const proven = yield* resultOf<Proven | undefined>(done => archive.prove(ranges, done))
      if (proven !== undefined) {
        this.#failingSinceMs = undefined
        return { proven, pauseMs: failurePauseMs }
      }
      this.#askAtMs = env.nowMs() + failurePauseMs
    }
    this.#failingSinceMs ??= env.nowMs()
    return { proven: new Set(), pauseMs: pauseAfter(env.nowMs() - this.#failingSinceMs) }
  }
}
