/*
 * Throughput against the number of sets. Each set has one process with a fixed share of a core, and
 * brings its own users and load. docs/operate/performance.md says what this stands in for.
 */

import { writeFileSync } from 'node:fs'
import { pause } from '@ringset/base/async'
import type { ClusterConfigInput, NodeInput, RoleInput } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import type { BenchOptions, BenchReport, BenchRun } from '@ringset/verify/bench'
import pMap from 'p-map'
import { describeEnvironment, measured, rounded } from '../../../src/verify/bench/bench.ts'
import { startBenchCluster } from '../../../src/verify/bench/bench-cluster.ts'
import { closedLoop } from '../../../src/verify/bench/load.ts'
import { ConversationGraph } from '../../../src/verify/bench/population/conversation-graph.ts'
import { OnlineUsers } from '../../../src/verify/bench/population/online-users.ts'
import { StoredPopulation } from '../../../src/verify/bench/population/populate.ts'
import { medianOf } from '../../compare/median.ts'
import { limitCpu } from './cpu-shares.ts'
import { recordingFile, type Scaling } from './scaling-chart.ts'

export interface ScalingOptions extends BenchOptions {
  readonly sets: readonly number[]
  /** The percentage of a core that each set gets. */
  readonly share: number
  readonly rounds: number
  /** The time at the limit before each measurement, in seconds. */
  readonly warmUp: number
  readonly record?: true
}

const eachSet = {
  users: 300,
  /** With more, a gateway would find its slow set overloaded, and refuse messages. */
  inFlight: 60,
  /** These are sent before the limit applies, so that V8 has optimised the code. */
  warmUpMessages: 10_000
}

/** Delivery receipts are stored 30 s late. */
const receiptsAfterMs = 32_000

export async function benchScaling(options: ScalingOptions): Promise<BenchReport> {
  const { sets, rounds, share, seconds } = options
  const runs: BenchRun[] = []
  const rates = new Map<number, number[]>(sets.map(count => [count, []]))
  for (let round = 0; round < rounds; round++) {
    // The speed of a machine drifts, so the order alternates.
    for (const count of round % 2 === 0 ? sets : sets.toReversed()) {
      const run = await measure(count, options)
      rates.get(count)!.push(Math.round(run.rows[0]!.perSecond))
      runs.push(run)
    }
  }
  const environment = describeEnvironment()
  const points = [...rates].map(([sets, perSecond]) => ({ sets, perSecond }))
  const first = medianOf(points[0]!.perSecond)
  const facts = points.map(({ sets, perSecond }) => [
    `with ${sets}`,
    rounded(medianOf(perSecond) / first)
  ])
  runs.push({
    name: 'median throughput ÷ that of the first',
    rows: [],
    facts: Object.fromEntries(facts)
  })
  const scaling: Scaling = { share, seconds, cpu: environment.cpu, node: environment.node, points }
  if (options.record) writeFileSync(recordingFile, `${JSON.stringify(scaling)}\n`)
  const acked =
    'the sender has the msgid, and the receiver has the message; each set has one replica'
  return { suite: 'scaling', acked, runs, environment }
}

async function measure(sets: number, options: ScalingOptions): Promise<BenchRun> {
  const { share, seconds, warmUp: warmupSeconds, onProgress } = options
  const name = `sets: ${sets}`
  onProgress(`${name}: starting`)
  await using own = await startBenchCluster(await configOf(sets))
  // Neighbours in the graph are in random sets, so all but 1/N of the messages cross between two.
  const shape = { online: sets * eachSet.users, conversationsEach: 10 }
  const graph = new ConversationGraph(shape)
  await new StoredPopulation(shape, name).complete(own, graph, onProgress)
  using users = new OnlineUsers(own, graph)
  await users.signIn(() => {})
  const inFlight = sets * eachSet.inFlight
  const message = () => users.message(performance.now())
  await pMap(Array(sets * eachSet.warmUpMessages), message, { concurrency: inFlight })
  // Otherwise the limited sets would have to store the receipts of that fast warm-up.
  await pause(receiptsAfterMs)
  const { control } = own.cluster
  const { nodes } = await control.sample({ isFresh: true })
  const pids = nodes.flatMap(({ status }) => (status!.routers.length > 0 ? status!.pid : []))
  onProgress(`${name}: measuring`)
  await using _limit = limitCpu({ pids, share: share / 100 })
  const load = { inFlight, warmupSeconds, seconds }
  return await measured(name, control, plan => closedLoop(message, { ...load, ...plan }), 60_000)
}

/** A process for each set, and one for the arbiter. */
async function configOf(count: number): Promise<ClusterConfigInput> {
  const ports = await freePorts(3 * count + 2)
  const node = (id: string, roles: RoleInput[]): NodeInput => ({
    id,
    peerPort: ports.pop()!,
    controlPort: ports.pop()!,
    roles
  })
  const sets = Array.from({ length: count }, (_, i) => ({ id: `s${i + 1}` }))
  const ofSets = sets.map(({ id: set }) =>
    node(set, [
      { role: 'router', set, replica: 1 },
      { role: 'transfer', id: `${set}-t`, set, tcpPort: ports.pop()! },
      { role: 'logic', id: `${set}-l`, set }
    ])
  )
  // As many slots as the sizing guide advises, because the fullest set limits the cluster.
  const slotCount = 2 ** Math.ceil(Math.log2(256 * Math.max(count, 4)))
  const nodes = [node('arbiter', [{ role: 'arbiter', replica: 1 }]), ...ofSets]
  return { cluster: { name: 'bench', slotCount }, sets, nodes }
}
