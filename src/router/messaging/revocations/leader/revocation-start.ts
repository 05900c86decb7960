import { restMs } from '@ringset/base/collections/tick-list.ts'
import { secretFields } from '@ringset/protocol/revocations/record-permissions.ts'
import { featureLevels, hasLevel } from '@ringset/routing-table/feature-level.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import { writeCommand } from '#state/commands.ts'

/** Starts and extends the revocation log when an upgrade is finalized, and adds new secrets. */
export class RevocationStart {
  readonly #ports: SharedPorts
  #isDue = false
  #isProposed = false

  constructor(ports: SharedPorts) {
    this.#ports = ports
  }

  onLeadership(leading: boolean): void {
    this.#isDue = leading
    this.#isProposed = false
    this.tick()
  }

  onTable(): void {
    // The table may have a higher level.
    this.#isDue = this.#ports.parts.replica.leading()
    this.tick()
  }

  tick(): number {
    const { parts, proposals } = this.#ports
    const { env, machine, rows, replica } = parts
    if (!this.#isDue || this.#isProposed) return restMs
    if (env.table().table === undefined) return restMs
    const logged = machine.revocations.secrets(rows)
    const added = secretFields.filter(
      field => !logged.some(one => one.collection === field.collection && one.path === field.path)
    )
    const needsBound = !machine.revocations.isBounded(rows)
    const needsEdits =
      hasLevel(env.table().table, featureLevels.loggedEdits) && !machine.revocations.logsEdits(rows)
    this.#isDue = added.length > 0 || needsBound || needsEdits
    const writer = this.#isDue ? proposals.open() : undefined
    if (writer === undefined) return 0
    this.#isProposed = true
    if (added.length === 0) writeCommand(writer, needsEdits ? 'logEdits' : 'boundRevocationLog', {})
    else writeCommand(writer, 'startRevocationLog', { secrets: [...logged, ...added] })
    proposals.own(() => {
      this.#isProposed = false
      this.#isDue = replica.leading()
    })
    return restMs
  }
}
