import { hostPort } from '@ringset/base'
import { dataFolder, loadConfig, readCredential } from '@ringset/control/config'
import { ClusterControl } from '@ringset/control/interface'
import type { DataOptions } from '@ringset/operations/cli'
import {
  openCluster,
  type SetTarget,
  secretsFolder,
  withFolderLock
} from '@ringset/operations/launch'

export interface SetTargetOptions extends DataOptions {
  readonly config?: string
  readonly credential?: string
}

/**
 * Runs `work` while no other command changes the cluster from this data directory. Throws
 * NOT_RUNNING, ALREADY_RUNNING, CONFIG_INVALID.
 */
export async function withSetTarget<T>(
  options: SetTargetOptions,
  work: (target: SetTarget) => Promise<T>,
  onlyReads = false
): Promise<T> {
  const folder = dataFolder(options.data)
  if (options.config !== undefined) return await withFile(options, options.config, work)
  using local = openCluster(options.data)
  const run = () => work({ control: local.control, config: () => local.config, local })
  return await (onlyReads ? run() : withFolderLock(folder, run))
}

/** Runs `work` on a cluster that `up` did not start, with the nodes of its configuration file. */
export async function withFile<T>(
  options: SetTargetOptions,
  path: string,
  work: (target: SetTarget) => Promise<T>
): Promise<T> {
  const credential = readCredential(
    options.credential ?? secretsFolder(options.data).credentialFile
  )
  const nodes = loadConfig(path).nodes.map(({ id, host, controlPort }) => {
    return { id, controlAddress: hostPort(host, controlPort) }
  })
  using control = new ClusterControl({ nodes, credential })
  return await work({ control, config: () => loadConfig(path), local: undefined })
}
