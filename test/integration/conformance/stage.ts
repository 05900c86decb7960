import { once } from 'node:events'
import { cpSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { dataFolder, type NodeInput, type RoleInput } from '@ringset/control/config'
import { createBackup } from '@ringset/operations/backup'
import { freePorts } from '@ringset/operations/launch'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import { restoreBackup } from '../../../src/operations/backup/restore-backup.ts'
import { CommandLine } from '../../support/command-line.ts'
import { TestCluster } from '../../support/test-cluster.ts'
import type { Setup } from './adapter.ts'

/**
 * - `one server`: one process has all roles.
 * - `three servers`: each has a replica of the set `s1`. The first also has the arbiter and the
 *   set `s2`, so that `s1` can be lost alone.
 * - `a server for each set`: the first has the set `s2` and the arbiter, the second the set `s1`.
 * - `three zones`: each server has all roles, and is a zone with its node's name.
 */
export type Layout = 'one server' | 'three servers' | 'a server for each set' | 'three zones'

/** The conversations of the uids with this prefix keep only their newest messages. */
export const shortPrefix = 'short-'

/** A port on loopback whose connections go to `onSocket`. */
export async function listen(onSocket: (socket: Socket) => void) {
  const sockets = new Set<Socket>()
  const server = createServer(socket => {
    sockets.add(socket.on('error', () => {}).once('close', () => sockets.delete(socket)))
    onSocket(socket)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    port: (server.address() as AddressInfo).port,
    close(): void {
      server.close()
      for (const socket of sockets) socket.destroy()
    }
  }
}

/**
 * A TCP load balancer that prefers the first of its ports.
 * @param refusals the number of connections that it closes immediately.
 * @param rotates whether it prefers a different port for each connection.
 */
export function balance(ports: readonly number[], { refusals = 0, rotates = false } = {}) {
  let count = 0
  const pass = (client: Socket, [port, ...others]: readonly number[]): void => {
    if (port === undefined) return void client.destroy()
    const server = connect(port, '127.0.0.1')
    const next = () => pass(client, others)
    server.once('error', next).once('connect', () => {
      server.off('error', next).on('error', () => client.destroy())
      client.once('close', () => server.destroy())
      client.pipe(server).pipe(client)
    })
  }
  return listen(client => {
    const first = rotates ? count % ports.length : 0
    pass(client, ++count > refusals ? [...ports.slice(first), ...ports.slice(0, first)] : [])
  })
}

/** A cluster of real processes that can be rolled back without changing its addresses. */
export class Stage {
  cluster: TestCluster
  readonly #nodes: readonly NodeInput[]
  readonly #balancers: Awaited<ReturnType<typeof listen>>[]
  #backend: LogicClient | undefined
  #copies = 0

  private constructor(
    cluster: TestCluster,
    nodes: readonly NodeInput[],
    balancers: Awaited<ReturnType<typeof listen>>[]
  ) {
    this.cluster = cluster
    this.#nodes = nodes
    this.#balancers = balancers
  }

  static async start(layout: Layout): Promise<Stage> {
    const free = await freePorts(27)
    const port = (): number => free.pop()!
    const ports = { http: [] as number[], mqtt: [] as number[] }
    const rolesOf = (set: string, replica: number): RoleInput[] => {
      const mqttPort = port()
      ports.mqtt.push(mqttPort)
      return [
        { role: 'router', set, replica },
        { role: 'logic', set, id: `${set}-l${replica}` },
        {
          role: 'transfer',
          set,
          id: `${set}-t${replica}`,
          tcpPort: port(),
          wsPort: port(),
          mqttPort
        }
      ]
    }
    const isApart = layout === 'a server for each set'
    const numbers = layout === 'one server' ? [1] : isApart ? [1, 2] : [1, 2, 3]
    const nodes = numbers.map((replica): NodeInput => {
      const httpPort = port()
      ports.http.push(httpPort)
      const roles = isApart && replica === 1 ? [] : rolesOf('s1', replica)
      roles.push({ role: 'api', id: `api${replica}`, httpPort })
      const isZone = layout === 'three zones'
      if (replica === 1 || isZone)
        roles.push({ role: 'arbiter', replica }, ...rolesOf('s2', replica))
      const id = `m${replica}`
      return { id, ...(isZone && { zone: id }), peerPort: port(), controlPort: port(), roles }
    })
    const tenants = [{ id: 'short', prefix: shortPrefix, slots: 2 }]
    const cluster = await TestCluster.startIn(mkdtempSync(join(tmpdir(), 'ringset-stage-')), {
      cluster: { name: 'conformance', slotCount: 64, tenants },
      retention: { graceMs: 0, tenants: [{ tenant: 'short', maxCount: 4 }] },
      sets: [{ id: 's1' }, { id: 's2' }],
      nodes
    })
    // The gateway of a removed set refuses MQTT clients.
    const balancers = [balance(ports.http), balance(ports.mqtt, { rotates: true })]
    return new Stage(cluster, nodes, await Promise.all(balancers))
  }

  get nodeIds(): string[] {
    return this.#nodes.map(({ id }) => id)
  }

  /** A client of the current cluster, for the other users. */
  get backend(): LogicClient {
    this.#backend ??= this.cluster.logicClient({ deadlineMs: 60_000 })
    return this.#backend
  }

  setupOf(uid: string): Setup {
    const { cluster } = this
    const [http, mqtt] = this.#balancers
    return {
      uid,
      token: () => cluster.token(uid),
      credentialFile: dataFolder(cluster.directory).credentialFile,
      gateways: cluster.gateways().filter(address => address.startsWith('tcp:')),
      webGateways: cluster.gateways(undefined, true),
      peers: this.nodeIds.map(id => cluster.peerAddress(id)),
      httpPort: http!.port,
      mqttPort: mqtt!.port
    }
  }

  /** Runs a command of `ringset`. Rejects if it fails. */
  async command(...words: string[]): Promise<void> {
    const cli = new CommandLine(this.cluster.directory, this.cluster.directory)
    await cli.json(...words).finally(() => cli.close())
  }

  /** Returns the folder of the backup. */
  async backUp(): Promise<string> {
    const folder = this.#newFolder()
    await createBackup(this.cluster.cluster.control, folder)
    return folder
  }

  /** Restores a backup in place of the cluster. Returns the former folders of the nodes. */
  async restore(backupDirectory: string): Promise<string> {
    const { directory: dataDirectory } = this.cluster
    const { configFile } = dataFolder(dataDirectory)
    const former = await this.#replaceNodes(() =>
      restoreBackup({ backupDirectory, configFile, dataDirectory })
    )
    await this.cluster.takeOver()
    await this.cluster.open({ backup: backupDirectory, former })
    return former
  }

  /** Copies the folders of all nodes at one moment, like a disk snapshot. */
  async snapshot(): Promise<string> {
    const folder = this.#newFolder()
    const { cluster, directory } = this.cluster
    for (const id of this.nodeIds) cluster.pauseNode(id)
    // The locks of the running nodes are sockets.
    const filter = (path: string) => !/\.lock|lock-\d/.test(path)
    cpSync(dataFolder(directory).nodesFolder, folder, { recursive: true, filter })
    for (const id of this.nodeIds) cluster.resumeNode(id)
    return folder
  }

  /**
   * Starts the nodes from other data directories, or empty ones if undefined. Returns the previous
   * ones.
   */
  startFrom(folder: string | undefined): Promise<string> {
    const { nodesFolder } = dataFolder(this.cluster.directory)
    return this.#replaceNodes(async () => folder && renameSync(folder, nodesFolder))
  }

  /** Starts these nodes from their folders in a result of `snapshot`. The others keep running. */
  async rollBack(nodeIds: readonly string[], snapshot: string): Promise<void> {
    await Promise.all(nodeIds.map(id => this.destroy(id)))
    const folder = dataFolder(this.cluster.directory)
    for (const id of nodeIds) renameSync(join(snapshot, id), folder.nodeFolder(id))
    await this.cluster.startAll()
  }

  /** Shuts all nodes down gracefully, and starts them again. */
  async restart(): Promise<void> {
    await Promise.all(this.nodeIds.map(id => this.cluster.cluster.stopNode(id)))
    await this.cluster.startAll()
  }

  /** Kills a node and deletes its disk. */
  async destroy(nodeId: string): Promise<void> {
    await this.cluster.cluster.killNode(nodeId)
    rmSync(dataFolder(this.cluster.directory).nodeFolder(nodeId), { recursive: true })
  }

  async close(): Promise<void> {
    for (const balancer of this.#balancers) balancer.close()
    await this.cluster.close()
  }

  async #replaceNodes(fill: () => Promise<unknown>): Promise<string> {
    const { directory } = this.cluster
    const { nodesFolder, configFile, foundedFile } = dataFolder(directory)
    const former = this.#newFolder()
    await this.cluster.stop({ timeoutMs: 0 })
    this.#backend = undefined
    renameSync(nodesFolder, former)
    rmSync(foundedFile, { force: true })
    await fill()
    this.cluster = await TestCluster.startIn(directory, configFile)
    return former
  }

  #newFolder(): string {
    return join(this.cluster.directory, `copy-${++this.#copies}`)
  }
}
