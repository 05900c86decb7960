import { type EndpointId, isFrom, type RoleEnv, transferEndpoint } from '@ringset/protocol'
import { type Packet, packet } from '@ringset/protocol/packets'
import { noStableVersion, type StableChange } from '@ringset/routing-table/handlers'
import type { OperatorChanges } from './operator-changes.ts'

/** The poll timeout. Once it expires, the next report replaces the unfinished poll. */
const pollMs = 3_000

interface Poll {
  readonly atMs: number
  /** The changes that no gateway has contradicted, by their index in the request. */
  readonly changes: Map<number, StableChange>
  readonly waitsFor: Set<EndpointId>
}

/**
 * Decides when another version of a handler becomes the stable one, which serves all users outside
 * a canary release. A handler's first version is stored as soon as a gateway reports it. Before
 * replacing a version, the leader asks all running gateways whether that version is gone, because
 * the reporting gateway may merely be cut off from its instances.
 */
export class StablePoll {
  readonly #env: RoleEnv
  readonly #changes: Pick<OperatorChanges, 'changeStable'>
  #poll: Poll | undefined
  #sequence = 0

  constructor(env: RoleEnv, changes: Pick<OperatorChanges, 'changeStable'>) {
    this.#env = env
    this.#changes = changes
  }

  /** Leader only. A gateway resends its report until the table reflects the result. */
  onPacket(from: EndpointId, received: Packet<'STABLE_REPORT' | 'STABLE_CHECK_OK'>): void {
    if (!isFrom(from, 'transfer')) return
    if (received.kind === 'STABLE_CHECK_OK') {
      this.#answered(from, received)
      return
    }
    const { changes } = received.payload
    const firsts = changes.filter(change => change.from === noStableVersion)
    const successions = changes.filter(change => change.from)
    this.#changes.changeStable(firsts, from, () => {})
    if (successions.length > 0) this.#ask(successions)
  }

  #ask(changes: StableChange[]): void {
    const atMs = this.#env.nowMs()
    if (this.#poll !== undefined && atMs - this.#poll.atMs < pollMs) return
    const gateways = (this.#env.table().table?.sets ?? [])
      .flatMap(({ transfers }) => transfers)
      .filter(({ state }) => state !== 'down')
      .map(({ id }) => transferEndpoint(id))
    this.#poll = { atMs, changes: new Map(changes.entries()), waitsFor: new Set(gateways) }
    const header = { bootId: this.#env.bootId, sequence: ++this.#sequence }
    for (const to of gateways) this.#env.send(to, packet('STABLE_CHECK', { changes }, header))
  }

  #answered(from: EndpointId, { bootId, sequence, payload }: Packet<'STABLE_CHECK_OK'>): void {
    const poll = this.#poll
    if (bootId !== this.#env.bootId || sequence !== this.#sequence) return
    if (!poll?.waitsFor.delete(from)) return
    for (const i of poll.changes.keys()) if (!payload.hasEnded[i]) poll.changes.delete(i)
    if (poll.waitsFor.size > 0) return
    this.#poll = undefined
    this.#changes.changeStable([...poll.changes.values()], 'poll', () => {})
  }
}
