import { hostPort } from '@ringset/core/base'
import {
  openCluster,
  type SetTarget,
  secretsFolder,
  withRollLock
} from '@ringset/operations/launch'
import { dataFolder, loadConfig, readCredential } from '@ringset/server/config'
import { ClusterControl } from '@ringset/server/services/control'
import type { DataOptions } from './options.ts'

export interface SetTargetOptions extends DataOptions {
  readonly config?: string
  readonly credential?: string
}

/**
 * Runs `work` while no other command changes the cluster from this data folder. Throws NOT_RUNNING,
 * ALREADY_RUNNING, CONFIG_INVALID.
 */
export async function withSetTarget<T>(
  options: SetTargetOptions,
  work: (target: SetTarget) => Promise<T>,
  onlyReads = false
): Promise<T> {
  const folder = dataFolder(options.data)
  if (options.config !== undefined) return await withFile(options, options.config, work)
  const local = openCluster(options.data)
  try {
    const run = () => work({ control: local.control, config: () => local.config, local })
    return await (onlyReads ? run() : withRollLock(folder, run))
  } finally {
    local.close()
  }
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
  const control = new ClusterControl({ nodes, credential })
  try {
    return await work({ control, config: () => loadConfig(path), local: undefined })
  } finally {
    control.close()
  }
}
