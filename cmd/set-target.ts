import { hostPort } from '@ringset/base/host-port.ts'
import { loadConfig } from '@ringset/control/config/config.ts'
import { dataFolder } from '@ringset/control/config/data-folder.ts'
import { readCredential } from '@ringset/control/config/secrets.ts'
import { ClusterControl } from '@ringset/control/interface/cluster-control.ts'
import type { DataOptions } from '@ringset/operations/cli/options.ts'
import { openCluster } from '@ringset/operations/launch/launch.ts'
import { withFolderLock } from '@ringset/operations/launch/launch-lock.ts'
import type { SetTarget } from '@ringset/operations/launch/set-change.ts'
import { secretsFolder } from '@ringset/operations/launch/supervised.ts'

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
