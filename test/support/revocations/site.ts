import { cpSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import type { ClusterControl } from '@ringset/control/interface'
import { freePorts } from '@ringset/operations/launch'
import { onTestFinished } from 'vitest'
import { planReplay, type ReplayOptions } from '../../../cmd/commands/backups/replay.ts'
import { restoreBackup } from '../../../src/operations/backup/restore-backup.ts'
import { controlFor } from '../../../src/operations/restore/local-target.ts'
import { CommandLine } from '../command-line.ts'
import { post } from '../entry-harness.ts'
import { eventually } from '../eventually.ts'
import { smallNodes, TestCluster, withEntryPoint } from '../test-cluster.ts'

/** The node of set s2. The other node has all remaining roles. */
const secondNode = 's2-a'

export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-revocations-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

/** The locks of a node are sockets, which cannot be copied. */
function copyFolder(from: string, to: string): void {
  cpSync(from, to, { recursive: true, filter: path => !/\.lock|lock-\d/.test(path) })
}

/** A cluster with built-in accounts, and the ways in which its users and operators reach it. */
export class Site {
  readonly test: TestCluster
  readonly cli: CommandLine
  readonly entryUrl: string
  readonly #apiUrl: string
  /** Replaces the cluster's client, which remembers the routing table of an abandoned history. */
  #control: ClusterControl | undefined

  private constructor(test: TestCluster, entryPort: number, apiPort: number) {
    this.test = test
    this.cli = new CommandLine(test.directory, test.directory)
    this.entryUrl = `http://127.0.0.1:${entryPort}`
    this.#apiUrl = `http://127.0.0.1:${apiPort}`
    onTestFinished(() => test.stop({ timeoutMs: 0 }))
  }

  /** Starts a new cluster, or one from a backup with the secrets of its original. */
  static async start(from?: { backup: string; original: Site }): Promise<Site> {
    const [layout, [apiPort]] = await Promise.all([withEntryPoint(['s1', 's2']), freePorts(1)])
    const small = smallNodes(layout)
    const merged = small.filter(({ id }) => id !== secondNode)
    const roles = merged.flatMap(({ roles }) => roles)
    roles.push({ role: 'api', id: 'api1', httpPort: apiPort! })
    const nodes = [{ ...merged[0]!, roles }, small.find(({ id }) => id === secondNode)]
    // Each tenant adds this many slots.
    const cluster = { ...layout.cluster, slotCount: 128, tenantSeparator: '/' }
    const entry = {
      signIn: 'accounts',
      accounts: { secondFactor: 'optional' },
      requestsPerMinutePerAddress: 100_000,
      failuresPerMinutePerAddress: 10_000
    }
    const [directory, configFile] = [temporaryFolder(), join(temporaryFolder(), 'cluster.yaml')]
    writeFileSync(
      configFile,
      JSON.stringify({ ...layout, cluster, nodes, entry, directory: { unknownUsers: 'allow' } })
    )
    if (from !== undefined) {
      const places = {
        configFile,
        dataDirectory: directory,
        secretsDirectory: from.original.directory
      }
      await restoreBackup({ backupDirectory: from.backup, ...places })
    }
    const entryPort = roles.find(role => role.role === 'entry')!.httpPort!
    return new Site(await TestCluster.startIn(directory, configFile), entryPort, apiPort!)
  }

  /** Does the steps of `ringset restore` with a backup of this cluster, and keeps the processes. */
  async restore(
    backup: string,
    options: Partial<ReplayOptions> & { isTrial?: true; whileClosed?(site: Site): Promise<void> }
  ) {
    const site = await Site.start({ backup, original: this })
    if (!options.isTrial) await site.test.takeOver()
    await options.whileClosed?.(site)
    return [site, await site.replay(backup, { deletions: 'replay', ...options })] as const
  }

  /** The last step of `ringset restore`. */
  async replay(backup: string, options: Partial<ReplayOptions>) {
    const { clusterId } = await this.test.status()
    const replay = await planReplay({ backup, clusterId }, [], {
      data: this.directory,
      json: true,
      ...options
    })
    await replay.confirm()
    await replay.run(this.control)
    return replay.report
  }

  get directory(): string {
    return this.test.directory
  }

  get control() {
    return this.#control ?? this.test.cluster.control
  }

  /** The server API with the operator's certificate. */
  get api() {
    return this.control.api
  }

  /** Calls the entry point. Rejects with the code of a refusal. */
  call(path: string, body: object, token?: string) {
    return answerOf(`${this.entryUrl}/v1/${path}`, body, token)
  }

  /** Calls the server API with a key or a token. Rejects with the code of a refusal. */
  callApi(method: string, body: object, secret: string) {
    return answerOf(`${this.#apiUrl}/v1/${method}`, body, secret)
  }

  /** Returns the folder of the backup. */
  async backUp(): Promise<string> {
    const folder = temporaryFolder()
    await this.cli.json('backup', 'create', folder)
    return folder
  }

  /** Copies the folder of set s2, like a disk snapshot. */
  snapshotSet(): string {
    const copy = join(temporaryFolder(), secondNode)
    this.test.cluster.pauseNode(secondNode)
    copyFolder(this.#setFolder, copy)
    this.test.cluster.resumeNode(secondNode)
    return copy
  }

  /** Starts set s2 from a snapshot, and returns its newest folder. */
  async rollSetBack(snapshot: string): Promise<string> {
    const newest = join(temporaryFolder(), secondNode)
    await this.test.cluster.killNode(secondNode)
    renameSync(this.#setFolder, newest)
    renameSync(snapshot, this.#setFolder)
    await this.test.cluster.startNode(secondNode)
    return newest
  }

  /** Stops the cluster, copies the folders of all nodes, and starts it again, or from `earlier`. */
  async snapshotAll(earlier?: string): Promise<string> {
    const [nodes, copy] = [join(this.test.directory, 'nodes'), temporaryFolder()]
    await this.test.killAll()
    copyFolder(nodes, copy)
    if (earlier !== undefined) {
      rmSync(nodes, { recursive: true })
      copyFolder(earlier, nodes)
    }
    const { cluster } = this.test
    await Promise.all(cluster.config.nodes.map(({ id }) => cluster.startNode(id)))
    const control = controlFor(cluster.config, dataFolder(this.directory).credentialFile)
    onTestFinished(() => control.close())
    this.#control = control
    // `cluster` remembers the newest routing table, so it would wait for the former processes.
    await eventually(
      'the cluster is healthy',
      60_000,
      async () => (await this.cli.run('status')).code === 0 || undefined
    )
    return copy
  }

  get #setFolder(): string {
    return dataFolder(this.test.directory).nodeFolder(secondNode)
  }
}

async function answerOf(url: string, body: object, secret?: string) {
  // One address may have only a few passwords checked at a time.
  const answer = await eventually(`${url} has room`, 60_000, async () => {
    const found = await post(url, body, secret ? { authorization: `Bearer ${secret}` } : {})
    return found.body.code === 'OVERLOADED' ? undefined : found
  })
  if (answer.status === 200) return answer.body
  throw Object.assign(new Error(`${url}: ${JSON.stringify(answer.body)}`), {
    code: answer.body.code
  })
}
