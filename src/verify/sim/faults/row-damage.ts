import type { Prng } from '@ringset/base'
import type { ClusterContext, SimProcess } from '../cluster/sim-process.ts'
import { pick } from '../swarm.ts'
import { arbiterGroup } from '../topology.ts'

interface DamagedRow {
  readonly node: SimProcess
  readonly group: string
  readonly key: string
  readonly value: Buffer
}

/** Damages rows of routers and arbiters, on one replica of each group at a time. */
export class RowDamage {
  readonly #world: ClusterContext
  #rows: DamagedRow[] = []

  constructor(world: ClusterContext) {
    this.#world = world
  }

  /**
   * Crashes a node, and garbles one of its rows. The checksum stays valid.
   * @returns false if the other replicas could not repair that now.
   */
  strike(node: SimProcess, random: Prng): boolean {
    // The replicas of a spare set do nothing until the routing table lists it.
    const isListed = (group: string): boolean =>
      group === arbiterGroup || node.keeper.view().set(group) !== undefined
    const groups = node.replicas.map(({ group }) => group).filter(isListed)
    if (groups.length === 0) return false
    const group = pick(random, groups)
    const keys = [...(node.disk.durable(group)?.rows.keys() ?? [])]
    if (keys.length === 0 || !this.#isRepairable(node, group)) return false
    const key = pick(random, keys)
    const value = Buffer.from([0xff, random.below(256)])
    node.crash('killed', Number.POSITIVE_INFINITY)
    node.drive.damageRow(group, key, value)
    this.#world.invariants.falsified.add(key)
    this.#rows.push({ node, group, key, value })
    return true
  }

  /** Names a row that is still damaged, and has its replicas compared, as an operator would. */
  problem(): string | undefined {
    this.#rows = this.#rows.filter(isStillDamaged)
    const [row] = this.#rows
    if (row === undefined) return undefined
    const leader = this.#world.leadersOf(row.group)[0]?.api
    const { running, isDiffering } = leader?.comparison() ?? {}
    if (running === undefined && !isDiffering) leader?.compare()
    return `${row.node.nodeId} still has the damaged row ${JSON.stringify(row.key)}`
  }

  #isRepairable(victim: SimProcess, group: string): boolean {
    const world = this.#world
    const nodes = world.topology.replicasOf(group).map(({ nodeId }) => world.node(nodeId))
    const hasOtherVictim = this.#rows.some(row => row.group === group && row.node !== victim)
    return nodes.length >= 3 && !hasOtherVictim && nodes.every(it => it.alive && it.drive.sound)
  }
}

function isStillDamaged({ node, group, key, value }: DamagedRow): boolean {
  const api = node.replicas.find(replica => replica.group === group)?.api
  if (api === undefined || api.status().quarantined) return true
  return api.getRow(key)?.equals(value) === true
}
