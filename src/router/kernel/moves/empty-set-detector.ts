import type { TableView } from '@ringset/routing-table/table-view.ts'
import type { KernelHost } from '../leader/host.ts'

const everyMs = 200

/**
 * Detects, on the leader of a draining set, that the set is empty: it has no slot, no move in
 * progress, no rows of a slot that left, and no message for another set. A draining set receives no
 * slots, so it stays empty after a leader has confirmed it. The arbiters may then remove it from
 * the table.
 */
export class EmptySetDetector {
  readonly #host: KernelHost
  readonly #report: (epoch: number) => void
  #busy = false
  #restUntilMs = 0

  /**
   * Starts watching the set.
   * @param report tells the arbiters that the set is empty as of the given table epoch.
   */
  constructor(host: KernelHost, report: (epoch: number) => void) {
    this.#host = host
    this.#report = report
  }

  tick(view: TableView): void {
    const { env, replica } = this.#host
    if (this.#busy || env.nowMs() < this.#restUntilMs || !this.#isEmpty(view)) return
    this.#restUntilMs = env.nowMs() + everyMs
    this.#busy = true
    // Confirm leadership, because a deposed leader may have missed slots that came and went.
    const refusal = replica.read(confirmed => {
      this.#busy = false
      if (confirmed && this.#isEmpty(view)) this.#report(view.epoch)
    })
    if (refusal !== undefined) this.#busy = false
  }

  #isEmpty({ table }: TableView): boolean {
    const { machine, rows, setId } = this.#host
    const set = table?.sets.find(({ id }) => id === setId)
    if (table === undefined || set?.state !== 'draining') return false
    if (table.runs.some(run => run.setId === setId)) return false
    if (table.moves.some(({ to }) => to === setId)) return false
    const { ownership, channels } = machine
    return (
      ownership.count(rows, 'owned') === 0 &&
      ownership.unsettled(rows).length === 0 &&
      channels.targetSets(rows).every(target => {
        const { acked, last } = channels.outbox(rows, target)
        return acked === last
      })
    )
  }
}
