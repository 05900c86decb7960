import { restMs } from '@ringset/base/collections/tick-list.ts'
import { secretFields } from '@ringset/protocol/revocations/record-permissions.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import { writeCommand } from '#state/commands.ts'

/** Starts a set's revocation log, or adds the secrets and the edits that it does not cover yet. */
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
    // The leader may have been waiting for its first table.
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
    this.#isDue = added.length > 0 || !machine.revocations.logsEdits(rows)
    const writer = this.#isDue ? proposals.open() : undefined
    if (writer === undefined) return 0
    this.#isProposed = true
    if (added.length === 0) writeCommand(writer, 'logEdits', {})
    else writeCommand(writer, 'startRevocationLog', { secrets: [...logged, ...added] })
    proposals.own(() => {
      this.#isProposed = false
      this.#isDue = replica.leading()
    })
    return restMs
  }
}
