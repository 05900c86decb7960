import { type ClusterConfig, readCredential, readSecrets } from '@ringset/control/config'
import { ClusterControl, type ControlClient } from '@ringset/control/interface'
import {
  isLaunched,
  localNodes,
  openCluster,
  reportedConfig,
  secretsFolder
} from '@ringset/operations/launch'
import type { Arena, DrillCluster } from './arena.ts'
import type { Abilities } from './attach-rules.ts'
import { RemoteCluster } from './remote-cluster.ts'

export interface ClusterPlace {
  /** The data directory of the local nodes or, with `connect`, the folder with the credential. */
  readonly data: string
  /** Control addresses of nodes. */
  readonly connect?: string | undefined
  /** The credential file. Defaults to the file in the data directory. */
  readonly credential?: string | undefined
}

export type Reached = Pick<Arena, 'cluster' | 'processes' | 'secret' | 'credential'>

interface NodeSettings extends Pick<ClusterConfig, 'limits' | 'presence' | 'raft'> {
  readonly zone: string
  readonly sets: ClusterConfig['sets']
  readonly cluster: { readonly faultControl: boolean }
  readonly entry: Pick<ClusterConfig['entry'], 'signIn' | 'accounts'>
}

const controlMs = 2_000

/**
 * Connects to a running cluster. The drill controls its processes only if `ringset up` has started
 * them from the data directory. Throws NOT_RUNNING and connection errors.
 */
export async function reach({ data, connect, credential: file }: ClusterPlace): Promise<Reached> {
  if (connect === undefined && isLaunched(data)) {
    const processes = openCluster(data)
    return { cluster: processes, processes, ...readSecrets(data) }
  }
  const addresses =
    connect ??
    localNodes(data)
      .map(node => node.controlAddress)
      .join(',')
  const credential = readCredential(file ?? secretsFolder(data).credentialFile)
  const control = await ClusterControl.discover(addresses, credential, controlMs)
  try {
    const cluster = new RemoteCluster(control, await remoteConfig(control))
    return { cluster, processes: undefined, secret: undefined, credential }
  } catch (error) {
    control.close()
    throw error
  }
}

/**
 * Queries every node for the faults that it permits. This changes nothing, even during another
 * drill.
 */
export async function abilitiesOf({ cluster, processes }: Reached): Promise<Abilities> {
  const asked = cluster.config.nodes.map(async ({ id }) => {
    const node = cluster.node(id)
    const [{ supervised }, settings] = await Promise.all([node.status(), settingsOf(node)])
    return { id, supervised, faultControl: settings.cluster.faultControl }
  })
  return {
    config: cluster.config,
    hasProcesses: processes !== undefined,
    nodes: await Promise.all(asked)
  }
}

/** Returns the sign-in URLs: the public address if there is one, or else the entry points. */
export async function entryUrls({ config, control }: DrillCluster): Promise<string[]> {
  if (config.entry.publicUrl !== undefined) return [config.entry.publicUrl]
  const { nodes } = await control.sample()
  return [...new Set(nodes.flatMap(({ status }) => status?.entries.map(({ url }) => url) ?? []))]
}

async function remoteConfig(control: ClusterControl): Promise<ClusterConfig> {
  const config = reportedConfig(await control.sample())
  const all = await Promise.all(config.nodes.map(({ id }) => settingsOf(control.node(id))))
  const { limits, presence, raft, entry, sets: known } = all[0]!
  const sets = config.sets.map(set => known.find(({ id }) => id === set.id) ?? set)
  const nodes = config.nodes.map((node, i) => ({ ...node, zone: all[i]!.zone }))
  return { ...config, limits, presence, raft, entry: { ...config.entry, ...entry }, nodes, sets }
}

async function settingsOf(node: ControlClient): Promise<NodeSettings> {
  const { json, zone } = await node.calls.getDrillSettings({})
  return { ...JSON.parse(json), zone }
}
