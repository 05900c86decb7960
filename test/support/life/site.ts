import { mkdtempSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ClusterConfigInput } from '@ringset/control/config'
import { type ClusterStatus, clusterStatus } from '@ringset/control/status'
import { sampleOf, withControl } from '@ringset/operations/cli'
import type { BasicClient } from '@ringset/sdk/internal/client'
import { restoreBackup } from '../../../src/operations/backup/restore-backup.ts'
import { entryPointsOf } from '../../../src/operations/cli/im-session.ts'
import { CommandLine } from '../command-line.ts'
import { eventually } from '../eventually.ts'
import { smallNodes, TestCluster, withEntryPoint } from '../test-cluster.ts'

export const withinMs = 90_000

/** A new or restored cluster. All sites with the same settings differ only in their ports. */
export class Site {
  readonly cluster: TestCluster
  readonly cli: CommandLine
  readonly #clients = new Map<string, BasicClient>()

  private constructor(cluster: TestCluster) {
    this.cluster = cluster
    this.cli = new CommandLine(cluster.directory, cluster.directory, withinMs)
  }

  static async start(
    folder: string,
    settings: Partial<ClusterConfigInput>,
    sets: readonly string[],
    backupDirectory?: string
  ): Promise<Site> {
    const dataDirectory = mkdtempSync(join(folder, 'site-'))
    const layout = await withEntryPoint(sets)
    const configFile = `${dataDirectory}.yaml`
    writeFileSync(configFile, JSON.stringify({ ...layout, nodes: smallNodes(layout), ...settings }))
    if (backupDirectory !== undefined)
      await restoreBackup({ backupDirectory, configFile, dataDirectory })
    const cluster = await TestCluster.startIn(dataDirectory, configFile)
    return new Site(await cluster.open())
  }

  async client(uid: string): Promise<BasicClient> {
    const known = this.#clients.get(uid)
    if (known !== undefined) return known
    const entry = (await entryPointsOf(this.cluster.cluster.control))!
    const client = this.cluster.client(uid, { entry, token: () => this.cluster.token(uid) })
    this.#clients.set(uid, client)
    await client.connect()
    return client
  }

  async erase(uid: string): Promise<void> {
    await this.#clients.get(uid)?.close()
    await this.cli.json('user', 'erase', uid, '--yes', '--exact')
  }

  /** Includes the nodes of added sets. */
  async status(): Promise<ClusterStatus> {
    return clusterStatus(await withControl({ data: this.cluster.directory }, sampleOf))
  }

  async sinksAreUpToDate(): Promise<void> {
    await eventually('the sinks are up to date', withinMs, async () => {
      const { sinks, sets } = await this.status()
      const hasLeaders = sets.every(({ router }) => router.leader !== null)
      return (
        hasLeaders &&
        sinks.length > 0 &&
        sinks.every(sink => sink.state === 'ok' && sink.waiting === 0)
      )
    })
  }

  /** Also stops the nodes of added sets. */
  async close(): Promise<void> {
    await Promise.all([...this.#clients.values()].map(client => client.close()))
    const { cluster } = this.cluster
    for (const { id } of cluster.config.nodes) if (cluster.isRunning(id)) await cluster.killNode(id)
    await this.cli.run('down')
    await this.cluster.close()
  }
}
