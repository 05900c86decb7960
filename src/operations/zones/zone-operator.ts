import { RingsetError } from '@ringset/base'
import { pause, within } from '@ringset/base/async'
import { workIn } from '@ringset/control/health'
import {
  ArbiterCalls,
  type ClusterControl,
  type ClusterSample,
  type NodeSample,
  operatorTimeoutMs,
  passingErrors
} from '@ringset/control/interface'
import { clusterStatus } from '@ringset/control/status'
import { drainSubject, type RoutingTable } from '@ringset/routing-table'
import { secondsSince } from '../operators/transfer-operator.ts'
import { type DrainPlan, nodesOf, planDrain } from './drain-plan.ts'

export interface ZoneReport {
  readonly zone: string
  readonly nodes: readonly string[]
  readonly state: 'drained' | 'active'
  /** Whether the zone's state has changed. */
  readonly changed: boolean
  /** How long the command took. */
  readonly seconds: number
}

export interface ZoneDrainOptions {
  /** Drain even if the plan has blockers. */
  readonly force?: boolean | undefined
  readonly onPlan?: ((plan: DrainPlan) => void) | undefined
  /** Called with a description of each item still in the zone. */
  readonly onProgress?: ((left: readonly string[]) => void) | undefined
}

const defaultTimeoutMs = 60_000
const pollMs = 250
/**
 * The response timeout for nodes in the zone. If they do not respond, the other nodes' reports are
 * sufficient.
 */
const patienceMs = 1_000
/** After this many refusals by arbiters outside the zone, a leader inside it is asked too. */
const replacementsMax = 4
/** The window over which CPU load is averaged. */
const loadMs = 30_000

/** Drains zones, and single nodes under the name `zoneOfNode`: see docs/operate/zones.md. */
export class ZoneOperator {
  readonly #control: ClusterControl
  readonly #timeoutMs: number

  /** @param timeoutMs the timeout for the entire drain. */
  constructor(control: ClusterControl, timeoutMs = defaultTimeoutMs) {
    this.#control = control
    this.#timeoutMs = timeoutMs
  }

  /** Plans a drain without making changes. Throws ZONE_UNKNOWN, UNREACHABLE. */
  async plan(zone: string): Promise<DrainPlan> {
    return await this.#planOf(await this.#sample(), zone)
  }

  /**
   * Drains a zone, and resolves when it has verified that no leader, connection or export is left
   * there. Throws ZONE_UNKNOWN, ZONE_NEEDED, UNREACHABLE and the arbiters' errors. After TIMEOUT
   * with the `isDrained` fact, the zone stays drained, and its work moves when it can.
   */
  async drain(zone: string, options: ZoneDrainOptions = {}): Promise<ZoneReport> {
    const startMs = performance.now()
    const untilMs = startMs + this.#timeoutMs
    let sample = await this.#sample()
    const plan = await this.#planOf(sample, zone)
    options.onPlan?.(plan)
    const { nodes, obstacles } = plan
    const changed = drainOf(sample.table, zone) === undefined
    if (changed && obstacles.length > 0 && !options.force) throw neededError(plan)
    const epoch = await this.#commit(sample, plan, untilMs)
    for (;;) {
      sample = await this.#sampleBeside(sample, nodes)
      const left = leftIn(sample, zone, epoch)
      options.onProgress?.(left)
      if (left.length === 0) break
      if (performance.now() + patienceMs + pollMs > untilMs) {
        const text = `${drainSubject(zone)} stays drained, but ${left.join('; ')}`
        throw new RingsetError('TIMEOUT', text, { zone, isDrained: true })
      }
      await pause(pollMs)
    }
    return { zone, nodes, state: 'drained', changed, seconds: secondsSince(startMs) }
  }

  /** The work that is in a drained zone now. Throws CANCELLED if the zone is not drained. */
  async workLeft(zone: string): Promise<string[]> {
    return leftIn(await this.#sample(), zone, 0)
  }

  /**
   * Cancels a drain. It moves nothing: the zone gets new connections, and the balancer returns
   * leaders one by one. Throws ZONE_UNKNOWN, UNREACHABLE and the arbiters' errors.
   */
  async undrain(zone: string): Promise<ZoneReport> {
    const startMs = performance.now()
    const sample = await this.#sample()
    const drained = drainOf(sample.table, zone)
    const nodes = drained?.nodes ?? nodesOf(sample, zone)
    const arbiters = new ArbiterCalls(this.#control, operatorTimeoutMs)
    await arbiters.ask(({ calls }) => calls.undrainZone({ zone }))
    const changed = drained !== undefined
    return { zone, nodes, state: 'active', changed, seconds: secondsSince(startMs) }
  }

  async #sample(): Promise<ClusterSample> {
    const sample = await this.#control.sample({ isFresh: true })
    if (sample.nodes.some(({ status }) => status !== undefined)) return sample
    const code = sample.nodes[0]?.error ?? 'UNREACHABLE'
    throw new RingsetError(code, 'no cluster node is responding')
  }

  async #planOf(sample: ClusterSample, zone: string): Promise<DrainPlan> {
    const shares = sample.nodes.map(async ({ id, status, receivedAtMs = 0 }) => {
      if (status === undefined) return []
      const asked = this.#control.node(id).calls.readHistory({ afterMs: receivedAtMs - loadMs })
      const history = await within(
        patienceMs,
        asked.catch(() => undefined)
      )
      const values = history?.points.flatMap(point => point.values.cpuShare ?? []) ?? []
      const mean = values.reduce((sum, share) => sum + share, 0) / values.length
      return values.length === 0 ? [] : [[id, mean] as const]
    })
    return planDrain(sample, zone, new Map((await Promise.all(shares)).flat()))
  }

  /**
   * Commits the drain through an arbiter outside the zone, which replaces a leader inside it.
   * Returns the epoch of a table that includes the drain.
   */
  async #commit(
    first: ClusterSample,
    { zone, nodes }: DrainPlan,
    untilMs: number
  ): Promise<number> {
    let sample = first
    for (let attempt = 0; ; attempt++) {
      const { leader, replicas } = clusterStatus(sample).arbiter
      const outside = replicas.filter(
        ({ node, role, voter }) => voter && role !== 'unreachable' && !nodes.includes(node)
      )
      const asksLeader =
        leader !== null &&
        (!nodes.includes(leader) || attempt % replacementsMax === replacementsMax - 1)
      const asked = asksLeader ? leader : (outside[attempt % outside.length]?.node ?? leader)
      try {
        if (asked === null) throw new RingsetError('NO_LEADER', 'the arbiter group has no leader')
        return (await this.#control.node(asked).calls.drainZone({ zone, nodes: [...nodes] })).epoch
      } catch (error) {
        if (!isPassing(error) || performance.now() + operatorTimeoutMs > untilMs) throw error
      }
      await pause(pollMs)
      sample = await this.#sampleBeside(sample, nodes)
    }
  }

  /**
   * A new sample of the same nodes. It does not wait long for nodes that are in the zone or
   * unresponsive.
   */
  async #sampleBeside(before: ClusterSample, zoneNodes: readonly string[]): Promise<ClusterSample> {
    const nodes = await Promise.all(
      before.nodes.map(async (node): Promise<NodeSample> => {
        if (node.error === 'NODE_UNKNOWN') return node
        const asked = this.#control
          .node(node.id)
          .status()
          .catch(() => undefined)
        const isSuspect = zoneNodes.includes(node.id) || node.status === undefined
        const status = await (isSuspect ? within(patienceMs, asked) : asked)
        return { ...node, status, error: status === undefined ? 'TIMEOUT' : undefined }
      })
    )
    const epochOf = ({ status }: NodeSample): number => status?.epoch ?? 0
    const [newest] = nodes
      .filter(node => epochOf(node) > (before.table?.epoch ?? 0))
      .sort(
        (a, b) =>
          Number(zoneNodes.includes(a.id)) - Number(zoneNodes.includes(b.id)) ||
          epochOf(b) - epochOf(a)
      )
    const read = newest && this.#control.node(newest.id).table()
    const table = (await read?.catch(() => undefined)) ?? before.table
    return { atMs: performance.now(), nodes, table }
  }
}

/** The error for a plan that has blockers. */
export function neededError({ zone, obstacles, remedy }: DrainPlan): RingsetError {
  const text = `the cluster needs ${drainSubject(zone)}: ${obstacles.join('; ')}`
  return new RingsetError('ZONE_NEEDED', text, { zone, ...(remedy && { remedy }) })
}

function drainOf(table: RoutingTable | undefined, zone: string) {
  return table?.drainedZones?.find(drained => drained.zone === zone)
}

/**
 * Lists what keeps a drain from completing. The nodes outside the zone enforce the drain, so they
 * must have the table with `epoch`. Throws CANCELLED.
 */
function leftIn(sample: ClusterSample, zone: string, epoch: number): string[] {
  if ((sample.table?.epoch ?? 0) < epoch) return ['the nodes do not have the new table yet']
  const drained = drainOf(sample.table, zone)
  if (drained === undefined) {
    throw new RingsetError('CANCELLED', `the drain of ${drainSubject(zone)} was cancelled`, {
      zone
    })
  }
  const behind = sample.nodes.flatMap(({ id, status }) =>
    status !== undefined && status.epoch < epoch && !drained.nodes.includes(id)
      ? `${id} does not have the new table yet`
      : []
  )
  return [...workIn(sample, drained.nodes), ...behind]
}

function isPassing(error: unknown): boolean {
  return error instanceof RingsetError && passingErrors.includes(error.code)
}
