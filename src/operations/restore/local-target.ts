import { existsSync, readdirSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { type ClusterConfig, dataFolder, loadConfig, readCredential } from '@ringset/control/config'
import { ClusterControl } from '@ringset/control/interface'
import { markLeftover, syncFolder } from '@ringset/control/machine'
import { hostsOf } from '#deploy/deploy-folder.ts'
import { isLaunched, openCluster, startCluster } from '#launch/launch.ts'
import { refuseOtherOwner } from '#launch/node-process.ts'
import { placesOf } from '#launch/running-cluster.ts'
import { supervisedNodes } from '#launch/supervised.ts'
import { refuseUsedPorts } from '#launch/used-ports.ts'
import { isThisMachine } from '#machines/shell.ts'
import type { Site } from '#machines/site.ts'
import type { RestoreTarget } from './target.ts'

/** A cluster on this machine whose nodes the restore starts, as `ringset up --detach` does. */
export function localTarget({ directory, timeoutMs }: Site, draft: string): RestoreTarget {
  const folder = dataFolder(directory)
  const { root, configFile } = folder
  return {
    place: directory,
    root: directory,
    async check() {
      const config = loadConfig(dataFolder(draft).configFile)
      const areHere = await Promise.all(hostsOf(config).map(isThisMachine))
      if (areHere.includes(false) || supervisedNodes(folder).length > 0) {
        const text =
          'the nodes run under a supervisor or on other machines: restore each machine with --node and --label, or specify another --config and --data'
        throw new RingsetError('USAGE', text)
      }
      refuseOtherOwner(folder)
      if (!isLaunched(root)) await refuseUsedPorts(config, 'the configuration')
    },
    list: async () => readdirSync(root),
    read: async name => join(root, name),
    upload: async () => {},
    async stop() {
      if (!isLaunched(root)) return
      const cluster = openCluster(root)
      await cluster.stopAll().finally(() => cluster.close())
      if (isLaunched(root))
        throw new RingsetError('ALREADY_RUNNING', 'a node of the former cluster did not stop')
    },
    swap: async replacedName => swap(root, draft, replacedName),
    async start() {
      if (isLaunched(root)) {
        const cluster = openCluster(root)
        const isComplete = cluster.config.nodes.every(({ id }) => cluster.isRunning(id))
        cluster.close()
        if (isComplete) return
        // An earlier run was interrupted while it was starting the nodes.
        await this.stop()
      }
      const cluster = await startCluster({ config: configFile, dataDirectory: root, timeoutMs })
      cluster.close()
    },
    connect: () =>
      isLaunched(root) ? controlFor(loadConfig(configFile), folder.credentialFile) : undefined
  }
}

/** Connects to the nodes of a configuration. */
export function controlFor(config: ClusterConfig, credentialFile: string): ClusterControl {
  const nodes = placesOf(config)
  return new ClusterControl({ nodes, credential: readCredential(credentialFile) })
}

/**
 * The last step for each part moves it out of the draft, so a retry skips parts that are already in
 * place.
 */
function swap(root: string, draft: string, replacedName: string): void {
  for (const part of ['files', 'nodes'].filter(part => existsSync(join(draft, part)))) {
    if (existsSync(join(root, part))) {
      markLeftover(join(root, replacedName), { madeAtMs: Date.now() })
      const kept = join(root, replacedName, part)
      // If nodes were started after an interruption, they have recreated the directory.
      renameSync(join(root, part), existsSync(kept) ? `${kept}-${Date.now()}` : kept)
    }
    renameSync(join(draft, part), join(root, part))
  }
  syncFolder(root)
}
