import { restMs } from '@ringset/base/collections/tick-list.ts'
import { secretFields } from '@ringset/protocol/revocations/record-permissions.ts'
import { featureLevels, hasLevel } from '@ringset/routing-table/feature-level.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import { isCommandError } from '#state/commands/command.ts'
import { writeCommand } from '#state/commands.ts'

/** Starts the set's revocation log when the upgrade is finalized, and adds new kinds of secrets. */
export class RevocationStart {
  readonly #ports: SharedPorts
  #isDue = false

  constructor(ports: SharedPorts) {
    this.#ports = ports
  }

  onLeadership(leading: boolean): void {
    this.#isDue = leading
    this.tick()
  }

  onTable(): void {
    this.tick()
  }

  tick(): number {
    const { parts, proposals } = this.#ports
    const { env, machine, rows, replica } = parts
    if (!this.#isDue || !hasLevel(env.table().table, featureLevels.revocationLog)) return restMs
    const logged = machine.revocations.secrets(rows)
    const added = secretFields.filter(
      field => !logged.some(one => one.collection === field.collection && one.path === field.path)
    )
    this.#isDue = added.length > 0
    const writer = this.#isDue ? proposals.open() : undefined
    if (writer === undefined) return 0
    this.#isDue = false
    writeCommand(writer, 'startRevocationLog', { secrets: [...logged, ...added] })
    proposals.own(result => {
      if (isCommandError(result)) this.#isDue = replica.leading()
    })
    return restMs
  }
}
