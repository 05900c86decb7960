import { hostPort, RingsetError } from '@ringset/base'
import { type ClusterConfig, dataFolder, readCredential } from '@ringset/control/config'
import { ClusterControl } from '@ringset/control/interface'
import pRetry from 'p-retry'
import { readDeployment } from '../deploy/deploy.ts'
import type { Archive } from './archive.ts'
import type { Shell } from './shell.ts'

/** A deployment, and the means of reaching its machines. */
export interface Site {
  readonly directory: string
  readonly shell: Shell
  /**
   * The archive to install. If undefined, the machines must already have this version of ringset.
   */
  readonly archive: Archive | undefined
  readonly mayDowngrade: boolean
  /** Whether the operator consents to a change that weakens a guarantee. */
  readonly acceptsRisk?: boolean | undefined
  /** The timeout for each wait. */
  readonly timeoutMs: number
  /** Reports the current step. */
  onProgress(text: string): void
  onWarning(text: string): void
}

/** The part of a `Site` that is needed to read the machines. */
export type Access = Pick<Site, 'directory' | 'shell' | 'onProgress' | 'onWarning'>

const pollMs = 500

/** Retries an attempt that throws a `RingsetError`. After the timeout, throws the last error. */
export function persist<T>(site: Site, attempt: () => Promise<T>): Promise<T> {
  return pRetry(attempt, {
    retries: Number.POSITIVE_INFINITY,
    maxRetryTime: site.timeoutMs,
    minTimeout: pollMs,
    factor: 1,
    shouldRetry({ error }) {
      if (error instanceof RingsetError) site.onProgress(`waiting: ${error.message}`)
      return error instanceof RingsetError
    }
  })
}

/**
 * Connects to the nodes of the configuration, and to no others: running nodes may still list a
 * machine that has left.
 * @param lost the machines to skip, because they would only delay each request.
 * @param options if `follow` is set, also connects to nodes that join later.
 */
export async function withNodes<T>(
  { directory }: Pick<Site, 'directory'>,
  lost: readonly string[],
  work: (control: ClusterControl, config: ClusterConfig) => Promise<T>,
  options: { readonly follow?: true } = {}
): Promise<T> {
  const { config } = readDeployment(directory)
  const nodes = config.nodes
    .filter(({ host }) => !lost.includes(host))
    .map(({ id, host, controlPort }) => ({ id, controlAddress: hostPort(host, controlPort) }))
  using control = new ClusterControl({
    ...options,
    nodes,
    credential: readCredential(dataFolder(directory).credentialFile)
  })
  return await work(control, config)
}
