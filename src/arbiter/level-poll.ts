import { type EndpointId, observerEndpoint, type RoleEnv } from '@ringset/protocol'
import { type Packet, packet } from '@ringset/protocol/packets'
import { nodesInUse, type RoutingTable, servingLevel } from '@ringset/routing-table'

interface LevelPollOptions {
  /** The highest feature level that this process supports. */
  readonly knownLevel: number
  /** Whether the level increases beyond `servingLevel` only as far as `permit` allows. */
  readonly holdsLevel: boolean
  /** The nodes listed in the configuration. */
  readonly nodes: readonly string[]
  readonly roundMs: number
}

/** The first sequence number of polls, far above those of the arbiter's other requests. */
const firstSequence = 2 ** 46
/** The number of rounds for which `permit` stays in effect, unless it is called again. */
const permittedRounds = 10

/**
 * Finds the feature level that all nodes support. While the leader supports a level above the
 * cluster's and may raise it, it asks every node in each round. Otherwise it sends nothing. Only
 * the responses of one round count, because a node may have been downgraded since an earlier one.
 */
export class LevelPoll {
  readonly #env: RoleEnv
  readonly #options: LevelPollOptions
  /** The level that each node reported in this round, keyed by its observer endpoint. */
  readonly #levels = new Map<EndpointId, number>()
  #sequence = firstSequence
  #askedMs = Number.NEGATIVE_INFINITY
  #loggedNodes = ''
  #permittedLevel = 0
  #permittedUntilMs = 0

  constructor(env: RoleEnv, options: LevelPollOptions) {
    this.#env = env
    this.#options = options
  }

  /** Resets the poll after a leadership change. */
  reset(): void {
    this.#levels.clear()
    this.#sequence++
    this.#askedMs = Number.NEGATIVE_INFINITY
    this.#loggedNodes = ''
    this.#permittedLevel = 0
  }

  /**
   * Called when an operator finalizes the upgrade. The permission expires, so that a failed command
   * does not take effect days later, when a missing node returns.
   */
  permit(level: number): void {
    this.#permittedLevel = level
    this.#permittedUntilMs = this.#env.nowMs() + permittedRounds * this.#options.roundMs
  }

  /** Starts a round if one is due. Returns the level to which the cluster can be raised, if any. */
  poll(table: RoutingTable, nowMs: number): number | undefined {
    const { knownLevel, holdsLevel, roundMs } = this.#options
    if (nowMs > this.#permittedUntilMs) this.#permittedLevel = 0
    const permittedLevel = Math.max(servingLevel, this.#permittedLevel)
    const wantedLevel = holdsLevel ? Math.min(knownLevel, permittedLevel) : knownLevel
    if (table.level >= wantedLevel) return undefined
    const nodes = [...new Set([...this.#options.nodes, ...nodesInUse(table).keys()])]
    const levelOf = (node: string): number => {
      const level = this.#levels.get(observerEndpoint(node)) ?? 0
      // Without a permission, a node of the previous release must keep its way back.
      return holdsLevel && level <= servingLevel ? 0 : level
    }
    const level = Math.min(wantedLevel, ...nodes.map(levelOf))
    if (level > table.level) {
      this.#levels.clear()
      return level
    }
    if (nowMs - this.#askedMs < roundMs) return undefined
    if (this.#levels.size > 0) this.#log(nodes.filter(node => levelOf(node) <= table.level))
    this.#levels.clear()
    this.#askedMs = nowMs
    const header = { bootId: this.#env.bootId, sequence: ++this.#sequence }
    for (const node of nodes) this.#env.send(observerEndpoint(node), packet('PROBE', {}, header))
    return undefined
  }

  onAnswer(from: EndpointId, { bootId, sequence, payload }: Packet<'PROBE_OK'>): void {
    if (bootId !== this.#env.bootId || sequence !== this.#sequence) return
    this.#levels.set(from, payload.level)
  }

  #log(missing: readonly string[]): void {
    const nodes = missing.join(' ')
    if (nodes === this.#loggedNodes) return
    this.#loggedNodes = nodes
    this.#env.log.info('arbiter.finalization_waits', { nodes })
  }
}
