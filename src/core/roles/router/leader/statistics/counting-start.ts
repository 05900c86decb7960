import { featureLevels, hasLevel } from '#protocol/table/feature-level.ts'
import { writeCommand } from '../../state/commands.ts'
import type { SharedPorts } from '../shared-ports.ts'

const checkEveryMs = 1_000

/** Logs `countRealUsers` once in the life of a set, as soon as all replicas know that command. */
export class CountingStart {
  readonly #ports: SharedPorts
  #isProposed = false

  constructor(ports: SharedPorts) {
    this.#ports = ports
  }

  onLeadership(): void {
    this.#isProposed = false
  }

  tick(): number {
    const { parts, proposals } = this.#ports
    const isDue =
      !this.#isProposed &&
      hasLevel(parts.env.table().table, featureLevels.realUsers) &&
      !parts.machine.dailyCounts.countsRealUsers(parts.rows)
    const writer = isDue ? proposals.open() : undefined
    if (writer === undefined) return checkEveryMs
    this.#isProposed = true
    writeCommand(writer, 'countRealUsers', {})
    proposals.own(() => {
      this.#isProposed = false
    })
    return checkEveryMs
  }
}
