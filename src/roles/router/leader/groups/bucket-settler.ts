import { restMs } from '../../../../base/collections/tick-list.ts'
import { writeCommand } from '../../state/commands.ts'
import type { SharedPorts } from '../shared-ports.ts'

/** Of one command. A bucket of the largest group has about 100 members. */
const bucketsPerTick = 4

/** Empties the queue of the replaced buckets of large rosters. */
export class BucketSettler {
  readonly #ports: SharedPorts
  #isBusy = false

  constructor(ports: SharedPorts) {
    this.#ports = ports
  }

  /** The callback of a proposal also runs if its term ends. */
  onLeadership(): void {}

  tick(): number {
    const { parts, proposals } = this.#ports
    if (parts.machine.groups.replaced.size(parts.rows) === 0) return restMs
    const writer = this.#isBusy ? undefined : proposals.open()
    if (writer === undefined) return 0
    writeCommand(writer, 'settleBuckets', { count: bucketsPerTick })
    this.#isBusy = true
    proposals.own(() => {
      this.#isBusy = false
    })
    return 0
  }
}
