import { FailureLog } from '@ringset/net'
import type { ServiceContext } from '@ringset/services/foundation'
import type { Collection } from '@ringset/services/records'
import type { PhoneProgress } from '../media/media-server.ts'
import { callRecords } from '../records.ts'

const owner = 'trunk'
const keptMs = 3_600_000
/** These statuses indicate a wrong number, not a trunk problem. */
const wrongNumber = [404, 410, 484, 604]

/**
 * Tells the operator why the SIP trunk refuses calls. The refusals are stored because `doctor` may
 * ask a different node than the one that has dialed.
 */
export class TrunkRefusals {
  readonly #context: ServiceContext
  readonly #stored: Collection<number>
  readonly #log: FailureLog

  constructor(context: ServiceContext) {
    this.#context = context
    this.#stored = context.records.collection(callRecords.trunkRefusal)
    this.#log = new FailureLog(context.log, 'trunk_refused')
  }

  /**
   * Logs and stores the refusal in `progress`, if there is one. The call does not wait for the
   * write.
   */
  note(callId: string, { end, sipStatus }: PhoneProgress): void {
    if (end !== 'failed' || sipStatus === undefined) return
    const { clock } = this.#context
    this.#log.warn(`${sipStatus}`, { call: callId, sipStatus })
    if (wrongNumber.includes(sipStatus)) return
    const atMs = Math.floor(clock.wallMs())
    // Ignore a failed write, because the log and the event still record the status.
    this.#stored.put(owner, `${sipStatus}`, atMs, { dueAtMs: atMs + keptMs }).catch(() => {})
  }

  /** The last refusal with each status within the last hour. */
  async recent(): Promise<{ sipStatus: number; atMs: number }[]> {
    if (this.#context.config.calls.phone.trunk === undefined) return []
    const { items } = await this.#stored.list(owner)
    return items.map(({ key, value }) => ({ sipStatus: Number(key), atMs: value }))
  }
}
