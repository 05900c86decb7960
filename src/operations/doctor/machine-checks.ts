import { existsSync, readdirSync, statfsSync } from 'node:fs'
import { RingsetError, shellWord } from '@ringset/base'
import {
  type ClusterConfig,
  checkConfigText,
  type DataFolder,
  describeProblem,
  isLocalOnly,
  readYaml
} from '@ringset/control/config'
import { type Finding, healthOf, machineChecks, mebibytes } from '@ringset/control/health'
import type { ClusterSample } from '@ringset/control/interface'
import {
  descriptorLimit,
  diskFaultAt,
  nearestExisting,
  shareDescriptors,
  textOf
} from '@ringset/control/machine'
import { holderLives } from '../launch/launch-lock.ts'
import { logTail } from '../launch/node-process.ts'
import { changesText, type DrillRecord, drillLives, readDrill } from '../launch/open-changes.ts'
import { fail, ok, orOk, warn } from './finding.ts'

const problemsShown = 5

/** @param limit this process's open file limit, which the nodes that it starts inherit. */
export function fileLimit(config: ClusterConfig | undefined, limit = descriptorLimit()): Finding {
  const nodes = config?.nodes ?? []
  const transfers = nodes.map(({ roles }) => roles.filter(({ role }) => role === 'transfer').length)
  const allowed = Math.max(0, ...transfers) * (config?.limits.connectionsPerTransfer ?? 0)
  const { clients } = shareDescriptors(nodes.length, limit)
  // Accept a low limit on loopback, where a cluster has few clients.
  if (clients >= allowed || nodes.every(isLocalOnly)) return ok('file-limit', `${limit} open files`)
  const text = `a process may open ${limit} files, enough for ${clients} clients, but limits.connectionsPerTransfer allows ${allowed} on one node`
  const remedy = 'raise the limit (ulimit -Hn, LimitNOFILE), or lower limits.connectionsPerTransfer'
  return warn('file-limit', text, remedy)
}

/** Checks the data directory's disk, which also works if a full disk keeps the nodes down. */
export function diskSpace(
  folder: Pick<DataFolder, 'root'>,
  config: ClusterConfig | undefined,
  freeBytes = freeBytesAt(folder.root)
): Finding {
  const reserveBytes = config?.storage.reserveBytes ?? 0
  const text = `${mebibytes(freeBytes)} free at ${folder.root}`
  if (freeBytes >= 2 * reserveBytes) return ok('disks', text)
  return (freeBytes >= reserveBytes ? warn : fail)(
    'disks',
    `${text}, but storage.reserveBytes is ${mebibytes(reserveBytes)}`,
    'free disk space: below the reserve, routers reject messages'
  )
}

/** Reports that a node started by `up` has exited. The last line of its log may give the reason. */
export function ended(id: string, folder: DataFolder): Finding {
  const remedy = `ringset node start ${id}`
  const last = logTail(id, folder).at(-1) ?? ''
  if (last.includes('"event":"node_stopped"')) {
    return warn('started', `node ${id} was stopped`, remedy)
  }
  const reason = last.startsWith('error ') ? `: ${last}` : ''
  const text = `node ${id} stopped unexpectedly; see ${folder.nodeLogFile(id)}${reason}`
  return fail('started', text, remedy)
}

export function locks(folder: DataFolder): Finding[] {
  const found = [folder.lockFile, folder.rollLockFile].flatMap((path): Finding[] => {
    const text = textOf(path)
    if (text === undefined || holderLives(text)) return []
    const remedy = `the next command removes it; otherwise delete ${path}`
    return [
      warn(
        'locks',
        `${path} is a stale lock left by process ${text.trim().split(' ', 1)[0]}`,
        remedy
      )
    ]
  })
  const set = textOf(folder.setAddFile)?.trim()
  if (set !== undefined) {
    const remedy = `finish it: ringset set add ${set}, or ringset set remove ${set}`
    found.push(warn('locks', `\`set add\` of ${set} was not finished`, remedy))
  }
  return orOk(found, 'locks', 'no stale locks')
}

/** Reports drill changes that still need to be undone. */
export function drills(folder: DataFolder): Finding[] {
  let left: DrillRecord | undefined
  try {
    left = readDrill(folder)
  } catch (error) {
    if (!(error instanceof RingsetError)) throw error
    return [fail('drills', error.message, error.remedy)]
  }
  if (left === undefined) return []
  const what = changesText(left.changes)
  if (drillLives(left)) {
    const text = `${left.scenario} is running on this cluster (${what})`
    return [warn('drills', text, 'the drill undoes its changes at the end')]
  }
  return [
    fail(
      'drills',
      `${left.scenario} exited without undoing its changes: ${what}`,
      'ringset chaos undo'
    )
  ]
}

/** @returns the findings, and the configuration if the file exists and is valid. */
export function configuration(path: string): {
  readonly config: ClusterConfig | undefined
  readonly findings: readonly Finding[]
} {
  let text: string
  try {
    text = readYaml(path)
  } catch (error) {
    if (!(error instanceof RingsetError)) throw error
    return { config: undefined, findings: [fail('configuration', error.message, error.remedy)] }
  }
  const { config, problems, warnings } = checkConfigText(text)
  const remedy = `ringset config check ${shellWord(path)} lists all problems`
  const findings = [
    ...problems.slice(0, problemsShown).map(problem => {
      return fail('configuration', describeProblem(path, problem), remedy)
    }),
    // The file store check already reports the `shared-file-store` warning.
    ...warnings
      .filter(({ rule }) => rule !== 'shared-file-store')
      .map(warning =>
        warn(
          'configuration',
          describeProblem(path, warning),
          `ringset config explain ${shellWord(warning.field.split('[')[0]!)}`
        )
      )
  ]
  return { config, findings: orOk(findings, 'configuration', path) }
}

/** Folders of nodes that are not in the configuration. */
export function forgottenNodes(folder: DataFolder, config: ClusterConfig): Finding[] {
  const root = `${folder.root}/nodes`
  const known = new Set(config.nodes.map(({ id }) => id))
  const forgotten = existsSync(root) ? readdirSync(root).filter(id => !known.has(id)) : []
  if (forgotten.length === 0) return []
  const text = `${root} has folders of nodes that are not in the configuration: ${forgotten.join(', ')}`
  const remedy =
    'delete them after their sets or replicas have been removed; move those of a recovered set elsewhere, and keep them'
  return [warn('data-folder', text, remedy)]
}

function freeBytesAt(path: string): number {
  const { bavail, bsize } = statfsSync(nearestExisting(path))
  return bavail * bsize
}

/**
 * What this machine knows about nodes that cannot report for themselves. Each node's folder may be
 * on a disk of its own.
 */
export function machineFaults(folder: DataFolder, sample?: ClusterSample): Finding[] {
  const here = existsSync(folder.nodesFolder) ? readdirSync(folder.nodesFolder) : []
  const silent = sample?.nodes.flatMap(({ id, status, fault }) => (status || fault ? [] : id))
  const nodes = here.filter(id => silent?.includes(id) ?? true)
  const faults = nodes.flatMap(id => {
    const lacksDescriptors = logTail(id, folder).at(-1)?.startsWith('error NO_DESCRIPTORS')
    const fault = diskFaultAt(folder.nodeFolder(id)) ?? (lacksDescriptors && 'DescriptorsExhausted')
    return fault ? { id, controlAddress: '', status: undefined, error: undefined, fault } : []
  })
  return [...healthOf({ atMs: 0, nodes: faults, table: undefined }, machineChecks).findings]
}
