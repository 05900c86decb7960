import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { RingsetError } from '@ringset/base'
import type { ClusterConfigInput } from '@ringset/control/config'
import { processCpuMicros } from '@ringset/control/machine'
import {
  ConversationGraph,
  type PopulationShape
} from '../../../src/verify/bench/population/conversation-graph.ts'
import {
  type BenchTransport,
  OnlineUsers,
  type UserRange
} from '../../../src/verify/bench/population/online-users.ts'
import { Driver } from '../../../src/verify/traffic/driver.ts'

/** Longer than any storm that is worth measuring. */
const messageTimeoutMs = 600_000
/** Enough for full batches in all gateways. */
const signInsAtOnce = 400
/** Set in the environment of a generator. */
const variable = 'RINGSET_BENCH_GENERATOR'

/** The users of one generator. */
export interface GeneratorPlan {
  readonly config: ClusterConfigInput
  readonly secret: Uint8Array
  readonly shape: PopulationShape
  readonly range: UserRange
  readonly transport: BenchTransport
}

/** The acknowledgement and delivery latencies of the messages. */
export interface Sent {
  readonly latenciesMs: number[]
  readonly failed: number
}

export interface GeneratorState {
  /** Users who are connected, and have caught up. */
  readonly connected: number
  readonly disconnections: number
  /** Attempts to connect, and answered heartbeats. */
  readonly attempts: number
  readonly comparisons: number
  readonly cpuMicros: number
  readonly rssBytes: number
}

/** Holds the connections of some users, and sends their messages. */
class UserProcess {
  #users: OnlineUsers | undefined
  readonly #loads = new Map<string, { readonly driver: Driver; readonly sent: Sent }>()

  async signIn({ config, secret, shape, range, transport }: GeneratorPlan): Promise<void> {
    const cluster = { config, secret: Buffer.from(secret) }
    this.#users = new OnlineUsers(cluster, new ConversationGraph(shape), transport, range)
    await this.#users.signIn(() => {}, signInsAtOnce)
  }

  state(): GeneratorState {
    const { connected = 0, disconnections = 0, attempts = 0, comparisons = 0 } = this.#users ?? {}
    const usage = { cpuMicros: processCpuMicros(), rssBytes: process.memoryUsage.rss() }
    return { connected, disconnections, attempts, comparisons, ...usage }
  }

  /** Sends until `endLoad`. `connected`: only between users who are connected at that time. */
  beginLoad({ among, perSecond }: { among: 'all' | 'connected'; perSecond: number }): void {
    const users = this.#users!
    const driver = new Driver()
    const sent = { latenciesMs: [] as number[], failed: 0 }
    driver.pace(perSecond, dueMs => {
      const conversation = among === 'all' ? undefined : users.connectedConversation()
      if (among === 'connected' && conversation === undefined) return undefined
      return users.message(dueMs, messageTimeoutMs, conversation).then(
        () => void sent.latenciesMs.push(performance.now() - dueMs),
        () => void sent.failed++
      )
    })
    this.#loads.set(among, { driver, sent })
  }

  /** Waits for the messages in progress. */
  async endLoad(among: 'all' | 'connected'): Promise<Sent> {
    const { driver, sent } = this.#loads.get(among)!
    await driver.end()
    return sent
  }
}

type Method = keyof UserProcess
type Result<M extends Method> = Awaited<ReturnType<UserProcess[M]>>

interface Request {
  readonly id: number
  readonly method: Method
  readonly argument: unknown
}

interface Reply {
  readonly id: number
  readonly result?: unknown
  readonly error?: string
}

/** In the process of a generator, this is the main function. It exits with its parent. */
export async function serveIfGenerator(): Promise<void> {
  if (process.env[variable] === undefined || process.send === undefined) return
  const users = new UserProcess()
  process.on('message', async ({ id, method, argument }: Request) => {
    try {
      reply({ id, result: await users[method](argument as never) })
    } catch (error) {
      reply({ id, error: `${error}` })
    }
  })
  await once(process, 'disconnect')
  process.exit()
}

/** The reply is dropped if the benchmark has ended. This process then exits too. */
function reply(answer: Reply): void {
  process.send!(answer, undefined, {}, () => {})
}

/** A process with some of the users. One process has too few file descriptors for all. */
export class Generator {
  readonly #child: ChildProcess
  readonly #waiting = new Map<number, (reply: Omit<Reply, 'id'>) => void>()
  #requests = 0

  constructor() {
    const env = { ...process.env, [variable]: '1' }
    const options = { env, serialization: 'advanced' } as const
    // Linux shares the CPU equally among sessions, and each node has its own.
    this.#child = fork(process.argv[1]!, ['connections'], { ...options, detached: true })
    this.#child.on('message', (reply: Reply) => this.#waiting.get(reply.id)?.(reply))
    this.#child.on('error', () => {})
    this.#child.on('exit', () => {
      for (const onReply of this.#waiting.values()) onReply({ error: 'its process has exited' })
    })
  }

  /** Rejects with UNREACHABLE. */
  call<M extends Method>(method: M, ...[argument]: Parameters<UserProcess[M]>): Promise<Result<M>> {
    const id = ++this.#requests
    return new Promise((resolve, reject) => {
      const onReply = ({ result, error }: Omit<Reply, 'id'>): void => {
        this.#waiting.delete(id)
        if (error === undefined) resolve(result as Result<M>)
        else reject(new RingsetError('UNREACHABLE', `a load generator failed: ${error}`))
      }
      this.#waiting.set(id, onReply)
      this.#child.send({ id, method, argument }, error => error && onReply({ error: `${error}` }))
    })
  }

  close(): void {
    this.#child.kill('SIGKILL')
  }
}
