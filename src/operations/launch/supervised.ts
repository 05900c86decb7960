import { existsSync, fstatSync, readdirSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { hostPort } from '@ringset/base'
import {
  type DataFolder,
  dataFolder,
  type NodeConfig,
  ownSupervisor
} from '@ringset/control/config'
import { replaceFile, textOf } from '@ringset/control/machine'

/**
 * The environment variable that marks the nodes that `up` starts. All other nodes have a
 * supervisor.
 */
export const launchedVariable = 'RINGSET_LAUNCHED'

/** The exit code with which a node requests a restart: EX_TEMPFAIL from sysexits.h. */
export const restartExitCode = 75

/** A node that a supervisor is running, or last ran, from a data directory. */
export interface SupervisedNode {
  readonly id: string
  readonly controlAddress: string
  readonly configFile: string
  readonly secretsDirectory: string
}

export function isSupervised(): boolean {
  return process.env[launchedVariable] === undefined
}

/**
 * Whether Compose, Kubernetes or systemd runs this process, and so starts it again after a failure.
 * A terminal may inherit the variable of systemd, but then its output is not the journal.
 */
export function restartsAfterFailure(): boolean {
  const { dev, ino } = fstatSync(2)
  const isService = ownSupervisor() !== '' || process.env.JOURNAL_STREAM === `${dev}:${ino}`
  return isService && isSupervised()
}

/** Records how the node in this process was started, for later commands on its data directory. */
export function recordStart(
  folder: DataFolder,
  node: NodeConfig,
  configFile: string,
  secretsDirectory = folder.root
): void {
  const file = recordFile(folder, node.id)
  if (!isSupervised()) {
    rmSync(file, { force: true })
    return
  }
  const controlAddress = hostPort(node.host, node.controlPort)
  const record: SupervisedNode = {
    id: node.id,
    controlAddress,
    configFile: resolve(configFile),
    secretsDirectory: resolve(secretsDirectory)
  }
  const text = `${JSON.stringify(record)}\n`
  if (textOf(file) !== text) replaceFile(file, text)
}

/**
 * Lists the supervised nodes. Damaged records are ignored, because a node replaces its record when
 * it next starts.
 */
export function supervisedNodes(folder: DataFolder): SupervisedNode[] {
  if (!existsSync(folder.nodesFolder)) return []
  return readdirSync(folder.nodesFolder).flatMap(id => {
    try {
      const text = textOf(recordFile(folder, id)) ?? ''
      const { controlAddress, configFile, secretsDirectory = folder.root } = JSON.parse(text)
      const fields = { controlAddress, configFile, secretsDirectory }
      return Object.values(fields).every(one => typeof one === 'string') ? [{ id, ...fields }] : []
    } catch {
      return []
    }
  })
}

/**
 * The secrets folder for a data directory's nodes: the directory itself, or the one given by
 * `--secrets`.
 */
export function secretsFolder(dataDirectory: string): DataFolder {
  const [node] = supervisedNodes(dataFolder(dataDirectory))
  return dataFolder(node?.secretsDirectory ?? dataDirectory)
}

function recordFile(folder: DataFolder, nodeId: string): string {
  return join(folder.nodeFolder(nodeId), 'supervised.json')
}
