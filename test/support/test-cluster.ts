import { planTakeover, RevocationReplay } from '@ringset/operations/backup'
import './registered-features.ts'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { isWebSocket } from '@ringset/base'
import {
  type ClusterConfigInput,
  clientAddresses,
  dataFolder,
  readSecrets
} from '@ringset/control/config'
import type { ClusterControl } from '@ringset/control/interface'
import type { ClusterStatus } from '@ringset/control/status'
import { createToken } from '@ringset/net'
import {
  freePorts,
  logTail,
  type RunningCluster,
  startCluster,
  wholeClusterConfig
} from '@ringset/operations/launch'
import { p2pSession, parseSession } from '@ringset/protocol'
import type { RoutingTable } from '@ringset/routing-table'
import { createClient } from '@ringset/sdk/client'
import { LogicClient } from '@ringset/sdk/internal/backend'
import type { BasicClient, ClientSettings, TokenSource } from '@ringset/sdk/internal/client'
import type { SpawnOptions } from '../../src/operations/launch/running-cluster.ts'
import type { LogicClientOptions } from '../../src/sdk/backend/node-links.ts'
import { eventually } from './eventually.ts'

/**
 * The built program. Nine built processes start in the time that one takes to compile the sources.
 */
export const builtProgram = fileURLToPath(new URL('../../dist/bin/ringset.js', import.meta.url))

interface TestClientOptions extends ClientSettings {
  readonly token?: TokenSource
  /** The gateways' CA certificate, in PEM format. */
  readonly ca?: string
}

const leaderWithinMs = 20_000
const hourMs = 3_600_000

/** Runs the entry point on the first arbiter, which saves a process. */
export async function withEntryPoint(setIds: readonly string[]): Promise<ClusterConfigInput> {
  const [config, [httpPort]] = await Promise.all([wholeClusterConfig(setIds), freePorts(1)])
  const first = config.nodes.find(({ id }) => id === 'a1')!
  first.roles.push({ role: 'entry', id: 'e1', httpPort: httpPort! })
  return { ...config, entry: { signIn: 'demo' } }
}

/**
 * For tests in which no node fails: `m1` has the only replica of each group. Each further process
 * would cost a second of CPU time to start, and 3 % of a core while it runs.
 */
export function oneNode(config: ClusterConfigInput): ClusterConfigInput['nodes'] {
  return threeNodes(config).slice(0, 1)
}

/**
 * For tests of the links between sets, or of a set's outage: each group has one replica in its own
 * process, such as `s1-a` and `a1`.
 */
export function smallNodes({ nodes }: ClusterConfigInput): ClusterConfigInput['nodes'] {
  return nodes.filter(({ roles }) => roles.some(role => 'replica' in role && role.replica === 1))
}

/** For tests in which only the nodes of sets fail. */
export function withOneArbiter(nodes: ClusterConfigInput['nodes']): ClusterConfigInput['nodes'] {
  return nodes.filter(({ id }) => !['a2', 'a3'].includes(id))
}

/** For tests in which a machine fails: the nodes `m1` to `m3` have one replica of each group. */
export function threeNodes({ nodes }: ClusterConfigInput): ClusterConfigInput['nodes'] {
  return [1, 2, 3].map(replica => {
    const merged = nodes.filter(({ roles }) =>
      roles.some(role => 'replica' in role && role.replica === replica)
    )
    return { ...merged[0]!, id: `m${replica}`, roles: merged.flatMap(({ roles }) => roles) }
  })
}

/**
 * A cluster of real processes on free ports in a temporary folder. `close` stops its processes,
 * clients and everything else that was created with it.
 */
export class TestCluster {
  readonly cluster: RunningCluster
  readonly directory: string
  readonly secret: Buffer
  readonly credential: string
  readonly #closers: (() => Promise<void>)[] = []
  readonly #setOf = new Map<string, string>()

  private constructor(cluster: RunningCluster, directory: string) {
    this.cluster = cluster
    this.directory = directory
    this.secret = readSecrets(directory).secret
    this.credential = readSecrets(directory).credential
  }

  /**
   * Sets s1 and s2 with three routers, two gateways and two logics each, and three arbiters.
   * @param settings sections of the configuration.
   */
  static async start(
    settings: Partial<ClusterConfigInput> = {},
    spawning: SpawnOptions = {}
  ): Promise<TestCluster> {
    if (!existsSync(builtProgram)) throw new Error('build the program first: npm run build')
    const directory = mkdtempSync(join(tmpdir(), 'ringset-cluster-'))
    try {
      const config = { ...(await withEntryPoint(['s1', 's2'])), ...settings }
      const program = [builtProgram]
      const cluster = await startCluster({
        config,
        dataDirectory: directory,
        program,
        ...spawning
      })
      return new TestCluster(cluster, directory)
    } catch (error) {
      rmSync(directory, { recursive: true, force: true })
      throw error
    }
  }

  /** Like `start`, with `oneNode`. */
  static async startSmall(settings: Partial<ClusterConfigInput> = {}): Promise<TestCluster> {
    const nodes = oneNode(await withEntryPoint(['s1', 's2']))
    return await TestCluster.start({ nodes, ...settings })
  }

  /** Like `start`, with `threeNodes`. */
  static async startOnThree(settings: Partial<ClusterConfigInput> = {}): Promise<TestCluster> {
    return await TestCluster.start({
      ...settings,
      nodes: threeNodes(await withEntryPoint(['s1', 's2']))
    })
  }

  /** Like `start`, with `withOneArbiter`. */
  static async startWithOneArbiter(
    settings: Partial<ClusterConfigInput> = {}
  ): Promise<TestCluster> {
    const nodes = withOneArbiter((await withEntryPoint(['s1', 's2'])).nodes)
    return await TestCluster.start({ nodes, ...settings })
  }

  /** Starts a cluster from a folder that has data. `close` removes the folder. */
  static async startIn(
    directory: string,
    config: string | ClusterConfigInput,
    spawning: SpawnOptions = {}
  ): Promise<TestCluster> {
    const options = { config, dataDirectory: directory, program: [builtProgram], ...spawning }
    return new TestCluster(await startCluster(options), directory)
  }

  /** Puts restored data into production, as one step of `ringset restore` does. */
  async takeOver(backupDirectory?: string): Promise<void> {
    await (await planTakeover(this.cluster.control, { backupDirectory })).run()
  }

  /** Client addresses of a set's gateways, or of all. */
  gateways(setId?: string, web = false): string[] {
    const { config } = this.cluster
    return config.nodes.flatMap(({ host, roles }) =>
      roles.flatMap(role =>
        role.role === 'transfer' && (setId ?? role.set) === role.set
          ? clientAddresses(config, host, role).filter(address => isWebSocket(address) === web)
          : []
      )
    )
  }

  /** The nodes with a router of the set. */
  routerNodes(setId: string): string[] {
    return this.cluster.config.nodes
      .filter(({ roles }) => roles.some(role => role.role === 'router' && role.set === setId))
      .map(({ id }) => id)
  }

  /** `host:port` of a node's listener for nodes and logic clients. */
  peerAddress(nodeId: string): string {
    const node = this.cluster.config.nodes.find(({ id }) => id === nodeId)!
    return `${node.host}:${node.peerPort}`
  }

  token(uid: string, ttlMs = hourMs): string {
    return createToken(this.secret, uid, Date.now() + ttlMs)
  }

  client(uid: string, options: TestClientOptions = {}): BasicClient {
    const client = createClient({
      uid,
      token: this.token(uid),
      addresses: this.gateways(),
      ...options
    })
    this.#closers.push(() => client.close())
    return client
  }

  /** @param addresses default: every router node. */
  logicClient(options: Partial<LogicClientOptions> = {}): LogicClient {
    const addresses = this.setIds.flatMap(id =>
      this.routerNodes(id).map(node => this.peerAddress(node))
    )
    const client = new LogicClient({ addresses, credential: this.credential, ...options })
    this.#closers.push(() => client.close())
    return client
  }

  get setIds(): string[] {
    return this.cluster.config.sets.map(({ id }) => id)
  }

  /** A user's set. */
  async setOf(uid: string): Promise<string> {
    const known = this.#setOf.get(uid)
    if (known !== undefined) return known
    const { set } = await this.cluster.control.any(({ calls }) => calls.route({ uid }))
    this.#setOf.set(uid, set)
    return set
  }

  /** The home set of the session of two users. */
  homeOf(a: string, b: string): Promise<string> {
    const session = p2pSession(a, b)
    return this.setOf(parseSession(session).routingKey)
  }

  /** The first `count` names `PREFIX-n` of users who belong to the set. */
  async usersOf(setId: string, count: number, prefix = 'user'): Promise<string[]> {
    const users: string[] = []
    for (let n = 1; users.length < count; n++) {
      const uid = `${prefix}-${n}`
      if ((await this.setOf(uid)) === setId) users.push(uid)
    }
    return users
  }

  /** Waits for a leader of the set's router group and returns its node. Never returns `except`. */
  leader(setId: string, except?: string): Promise<string> {
    return eventually(`set ${setId} has a leader`, leaderWithinMs, async () => {
      const status = await this.cluster.status()
      const leader = status.sets.find(({ id }) => id === setId)?.router.leader
      return leader === except ? undefined : leader
    })
  }

  /** Sends SIGKILL to the set's leader. Returns its node. */
  async killLeader(setId: string): Promise<string> {
    const leader = await this.leader(setId)
    await this.cluster.killNode(leader)
    return leader
  }

  /** Sends SIGKILL to all nodes at once. */
  async killAll(): Promise<void> {
    await Promise.all(this.cluster.config.nodes.map(({ id }) => this.cluster.killNode(id)))
  }

  /** Starts every node that is down, and waits until the cluster is healthy. */
  async startAll(): Promise<void> {
    const dead = this.cluster.config.nodes.filter(({ id }) => !this.cluster.isRunning(id))
    await Promise.all(dead.map(({ id }) => this.cluster.startNode(id)))
    await this.cluster.waitReady()
  }

  /**
   * Admits users after a restore, a takeover or a recovery, and does nothing otherwise.
   * @param restored the backup, and the cluster of which it was made. Without them, earlier tokens
   * become void.
   */
  async open(restored?: { backup: string; former: ClusterControl | string }): Promise<this> {
    const { control } = this.cluster
    const chosen = restored
      ? { backup: restored.backup, clusterId: (await this.status()).clusterId }
      : { control, survivors: new Map() }
    const replay = await RevocationReplay.begin(chosen, this.directory, { deletions: 'replay' })
    await replay.read(restored ? [restored.former] : [], true)
    await replay.run(control)
    return this
  }

  /** The newest routing table of any node. */
  async newestTable(): Promise<RoutingTable> {
    return (await this.cluster.control.sample()).table!
  }

  status(): Promise<ClusterStatus> {
    return this.cluster.status()
  }

  /** Process ids by node. */
  pids(): Map<string, number> {
    return new Map(this.cluster.processes().map(({ id, pid }) => [id, pid]))
  }

  /** The last log lines of the nodes, for failed tests. */
  logs(nodeIds: readonly string[], maxBytes = 2_000): string {
    const folder = dataFolder(this.directory)
    return nodeIds.map(id => `${id}:\n  ${logTail(id, folder, maxBytes).join('\n  ')}`).join('\n')
  }

  /** Stops the clients and the processes, and keeps the folder. */
  async stop(options?: { timeoutMs: number }): Promise<void> {
    const closing = this.#closers.splice(0).map(close => close().catch(() => {}))
    await Promise.all(closing)
    for (const { id } of this.cluster.config.nodes) {
      if (this.cluster.isRunning(id)) this.cluster.resumeNode(id)
    }
    await this.cluster.stopAll(options)
    this.cluster.close()
  }

  async close(): Promise<void> {
    await this.stop({ timeoutMs: 0 })
    rmSync(this.directory, { recursive: true, force: true })
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
