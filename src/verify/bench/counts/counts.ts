import { grouped } from '@ringset/base/counted.ts'
import { pause } from '@ringset/base/wait.ts'
import { dataFolder } from '@ringset/control/config/data-folder.ts'
import type { BenchOptions, BenchRun } from '../bench.ts'
import { type LayoutOptions, startLayout } from '../bench-cluster.ts'
import { type ChatLoad, ChattingUsers } from './chatting-users.ts'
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

export interface CountsOptions extends BenchOptions, LayoutOptions {
  readonly users: number
  /** Conversations per user. */
  readonly contacts: number
  readonly loads: readonly ChatLoad[]
  /** Warm-up time for each load, in seconds. */
  readonly warmUp: number
}

/**
 * The warm-up length. It lets V8 optimise the code, which then allocates less, and is counted in
 * messages so that it also suffices on a slow machine.
 */
const warmUpMessages = 20_000
const warmUpLoad = { inFlight: 64 }

/**
 * Counts the function calls and allocated bytes of all nodes, and the allocated bytes of the SDK,
 * for each message. The counts include idle work, and messages share batches, so they depend on the
 * load. Counting is slow, so it has a cluster of its own.
 */
export async function countWork(options: CountsOptions): Promise<BenchRun[]> {
  const { layout, loads, onProgress } = options
  onProgress(`starting the layout ${layout}, for the counts`)
  const own = await startLayout({ ...options, nodeArguments: inspectorArguments })
  const users = new ChattingUsers(options.users, options.contacts)
  const generator = inspectThisProcess()
  const nodes: Inspected[] = []
  try {
    const folder = dataFolder(own.cluster.dataDirectory)
    for (const { id } of own.config.nodes) nodes.push(await inspectNode(folder.nodeLogFile(id)))
    await users.signIn(own, options.program)
    onProgress('warming up')
    const warm = users.conversations + warmUpMessages
    await users.during(warmUpLoad, () => users.until(() => users.sent >= warm))
    const count = (load: ChatLoad, counter: Counter, processes: readonly Inspected[]) =>
      users.during(load, () => countEach(users, counter, processes, options))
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
      const facts = { layout, conversations: users.conversations, messagesOfCalls: calls.messages }
      runs.push({ name: `${nameOf(load)}, counts`, rows: [], facts, perMessage })
    }
    return runs
  } finally {
    for (const inspected of [generator, ...nodes]) inspected.close()
    await users.close()
    await own.close()
  }
}

export function nameOf(load: ChatLoad): string {
  return 'inFlight' in load ? `${load.inFlight} in flight` : `${grouped(load.perSecond)}/s offered`
}

/** Counts the messages of the running load, and each process's work per message. */
async function countEach(
  users: ChattingUsers,
  counter: Counter,
  processes: readonly Inspected[],
  { warmUp, seconds }: CountsOptions
): Promise<{ messages: number; amounts: number[] }> {
  await pause(warmUp * 1_000)
  await Promise.all(processes.map(inspected => counter.start(inspected)))
  const before = users.sent
  await pause(seconds * 1_000)
  const messages = Math.max(1, users.sent - before)
  const amounts = await Promise.all(processes.map(inspected => counter.stop(inspected)))
  return { messages, amounts: amounts.map(amount => amount / messages) }
}

function sum(amounts: readonly number[]): number {
  return Math.round(amounts.reduce((total, amount) => total + amount, 0))
}
