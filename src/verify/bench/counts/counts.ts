import { grouped, RingsetError } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import { groupSession } from '@ringset/protocol'
import pMap from 'p-map'
import type { BenchOptions, BenchRun } from '../bench.ts'
import {
  type BenchCluster,
  type LayoutOptions,
  logicClientOf,
  startLayout
} from '../bench-cluster.ts'
import { closedLoop, type Operation, openLoop } from '../load.ts'
import { ConversationGraph, uidOf } from '../population/conversation-graph.ts'
import { fullClients } from '../population/full-client.ts'
import { OnlineUsers } from '../population/online-users.ts'
import { StoredPopulation } from '../population/populate.ts'
import {
  allocatedBytes,
  type Counter,
  enableCallCounts,
  functionCalls,
  type Inspected,
  inspectNode,
  inspectorArguments,
  inspectThisProcess
} from './inspected.ts'

type ChatLoad = { readonly perSecond: number } | { readonly inFlight: number }

export interface CountsOptions extends BenchOptions, LayoutOptions {
  readonly users: number
  /** Conversations per user. */
  readonly contacts: number
  /** If set, each conversation is a group with this many members, who are all online. */
  readonly groupSize?: number | undefined
  readonly loads: readonly ChatLoad[]
  /** Warm-up time for each load, in seconds. */
  readonly warmUp: number
}

/**
 * The warm-up length. It lets V8 optimise the code, which then allocates less, and is counted in
 * messages so that it also suffices on a slow machine.
 */
const warmUpMessages = 20_000
const warmUpInFlight = 64

/**
 * Counts the function calls and allocated bytes of all nodes, and the allocated bytes of the SDK,
 * for each message. The counts include idle work, and messages share batches, so they depend on the
 * load. Counting is slow, so it has a cluster of its own.
 */
export async function countWork(options: CountsOptions): Promise<BenchRun[]> {
  const { layout, loads, onProgress } = options
  onProgress(`starting the layout ${layout}, for the counts`)
  await using own = await startLayout({ ...options, nodeArguments: inspectorArguments })
  const shape = { online: options.users, conversationsEach: options.contacts }
  const graph = new ConversationGraph(shape)
  using users = new OnlineUsers(own, graph, 'tcp', undefined, fullClients(options.program))
  using generator = inspectThisProcess()
  using sessions = new DisposableStack()
  const nodes: Inspected[] = []
  const folder = dataFolder(own.cluster.dataDirectory)
  for (const { id } of own.config.nodes) {
    nodes.push(sessions.use(await inspectNode(folder.nodeLogFile(id))))
  }
  await new StoredPopulation(shape, layout).complete(own, graph, onProgress)
  if (options.groupSize !== undefined) await createGroups(own, users, options.groupSize)
  await users.signIn(() => {})
  onProgress('warming up')
  await pMap(Array(warmUpMessages), () => users.message(performance.now()), {
    concurrency: warmUpInFlight
  })
  const count = (load: ChatLoad, counter: Counter, processes: readonly Inspected[]) =>
    countEach(users, load, counter, processes, options)
  const bytes: number[][] = []
  for (const load of loads) {
    onProgress(`${nameOf(load)}: allocated bytes`)
    bytes.push((await count(load, allocatedBytes, [generator, ...nodes])).amounts)
  }
  await Promise.all(nodes.map(enableCallCounts))
  const runs: BenchRun[] = []
  for (const [i, load] of loads.entries()) {
    onProgress(`${nameOf(load)}: function calls`)
    const [ofSdk = 0, ...ofNodes] = bytes[i]!
    const calls = await count(load, functionCalls, nodes)
    const perMessage = {
      functionCalls: sum(calls.amounts),
      allocatedBytes: sum(ofNodes),
      allocatedBytesOfTheSdk: sum([ofSdk])
    }
    const facts = { layout, conversations: graph.conversations, messagesOfCalls: calls.messages }
    runs.push({ name: `${nameOf(load)}, counts`, rows: [], facts, perMessage })
  }
  return runs
}

/** The members are neighbours in the ring of users, and so belong to random sets. */
async function createGroups(own: BenchCluster, users: OnlineUsers, size: number): Promise<void> {
  await using backend = logicClientOf(own, 60_000)
  await users.moveToGroups(async (starter, partner) => {
    const name = `group-${starter}-${partner}`
    const members = new Set([starter, partner])
    for (let next = starter; members.size < Math.min(size, users.count); next++) {
      members.add(next % users.count)
    }
    await backend.group(name).create({ members: [...members].map(uidOf) })
    return groupSession(name)
  })
}

export function nameOf(load: ChatLoad): string {
  return 'inFlight' in load ? `${load.inFlight} in flight` : `${grouped(load.perSecond)}/s offered`
}

/** Runs the load, and counts its messages and each process's work per message. */
async function countEach(
  users: OnlineUsers,
  load: ChatLoad,
  counter: Counter,
  processes: readonly Inspected[],
  { warmUp, seconds }: CountsOptions
): Promise<{ messages: number; amounts: number[] }> {
  let before = 0
  let messages = 0
  let amounts: number[] = []
  const onWindow = async (edge: 'start' | 'end'): Promise<void> => {
    if (edge === 'start') {
      await Promise.all(processes.map(inspected => counter.start(inspected)))
      before = users.messages
    } else {
      messages = Math.max(1, users.messages - before)
      amounts = await Promise.all(processes.map(inspected => counter.stop(inspected)))
    }
  }
  const plan = { warmupSeconds: warmUp, seconds, onWindow }
  const message: Operation = (_n, _worker, startedMs) => users.message(startedMs)
  const { failed, errors } = await ('inFlight' in load
    ? closedLoop(message, { ...plan, ...load })
    : openLoop(message, { ...plan, ...load }))
  if (failed > 0) throw new RingsetError('TIMEOUT', `messages failed: ${JSON.stringify(errors)}`)
  return { messages, amounts: amounts.map(amount => amount / messages) }
}

function sum(amounts: readonly number[]): number {
  return Math.round(amounts.reduce((total, amount) => total + amount, 0))
}
