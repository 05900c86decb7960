import { timeUnits } from '@ringset/base'
import { ageMaxMs } from '#config/guarantees/backups.ts'
import { evaluateGuarantees, guaranteeNames, weakenings } from '#config/guarantees/guarantees.ts'
import { groupName, startOrReplace } from '#config/guarantees/losses.ts'
import { advice, ownSupervisor } from '#config/guarantees/supervisors.ts'
import { expiryFileName, leftoverWarningMs } from '#config/leftovers.ts'
import { isReplaced } from '../interface/abandoned-histories.ts'
import { backupFactsOf } from '../interface/backup-facts.ts'
import type { ClusterControl, ClusterSample } from '../interface/cluster-control.ts'
import { clusterStatus } from '../interface/cluster-status.ts'
import type { NodeStatus } from '../interface/control-source.ts'
import { leftoversOf } from '../interface/leftover-views.ts'
import type { ReplicaView } from '../interface/views/cluster-views.ts'
import { type Facts, ofCluster, topic } from './check.ts'
import type { Finding, Level } from './finding.ts'

/** A finding lists at most this many nodes, and gives a count of the rest. */
const namedMax = 4

const casesAt = (wanted: Level) => (facts: Facts) =>
  guaranteeFindings(facts)
    .filter(({ level }) => level === wanted)
    .map(({ check, text, remedy }) => ({ topic: check, subject: check, text, remedy }))

const askDoctor = 'run `ringset doctor` to see how to restore this guarantee'

/** Checks that a deployment meets its guarantees. */
export const guaranteeChecks = topic('backups', {
  PromiseBroken: {
    severity: 'critical',
    alertMinutes: 15,
    remedy: askDoctor,
    find: casesAt('fail')
  },
  PromiseNotMade: { severity: 'warning', remedy: askDoctor, find: casesAt('warn') },
  // Unlike the guarantee, this check also applies to a cluster without scheduled backups.
  BackupTooOld: {
    severity: 'notice',
    alertMinutes: 0,
    remedy: [
      { words: 'create a backup', label: 'Create a backup', action: { do: 'backup' } },
      ', and check the scheduled backup job'
    ],
    find: ({ reports }) => {
      const seconds = reports.map(it => it.metrics.backup_last_success_timestamp_seconds ?? 0)
      const isDue = reports.some(({ uptimeMs }) => uptimeMs > timeUnits.h)
      const isOld = Date.now() - 1_000 * Math.max(...seconds) >= ageMaxMs
      return ofCluster(isDue && isOld && 'no backup has completed in the last 26 hours')
    }
  },
  LeftoverExpires: {
    severity: 'warning',
    alertMinutes: 0,
    remedy: `delete the folder now, or keep it by deleting its \`${expiryFileName}\``,
    find: ({ reports }) =>
      leftoversOf(reports).flatMap(({ host, path, expiresAtMs }) => {
        if (expiresAtMs === 0 || expiresAtMs - Date.now() > leftoverWarningMs) return []
        const day = new Date(expiresAtMs).toISOString().slice(0, 10)
        return { subject: host, text: `${path} on ${host} will be deleted on ${day}` }
      })
  }
})

/** The commands for these nodes' supervisor, falling back to this process's supervisor. */
export function adviceFor({ nodes }: Pick<ClusterSample, 'nodes'>) {
  return advice(nodes.find(({ status }) => status)?.status?.supervisor ?? ownSupervisor())
}

/** Makes the nodes rerun their periodic checks, so that the next sample shows the current state. */
export async function refreshGuarantees(control: ClusterControl, { nodes }: ClusterSample) {
  const answering = nodes.filter(({ status }) => status?.promises.length)
  await Promise.allSettled(answering.map(({ id }) => control.node(id).calls.checkPromises({})))
}

/** The verdicts of all nodes. A guarantee holds if no node finds it broken. */
export function guaranteeFindings(sample: ClusterSample): Finding[] {
  const all = sample.nodes.flatMap(({ status }) => status ?? [])
  const isHalted = all.some(({ arbiters }) =>
    arbiters.some(({ raft }) => raft?.lineage?.rivals.length)
  )
  return guaranteeNames.flatMap(name => {
    // The nodes read from the routing table which machines are down. Halted arbiters do not update
    // it, and another check reports them.
    if (name === 'message-copies' && isHalted) return []
    if (name === 'backups') {
      // The repositories of all machines are evaluated together.
      const backups = backupFactsOf(all, sample.table, Date.now())
      return evaluateGuarantees({ backups }).map(({ level, text, remedy }) => ({
        check: name,
        level,
        text,
        remedy
      }))
    }
    const reported = reportedFindings(all, name)
    const findings = name === 'configuration' ? [...differentFiles(sample), ...reported] : reported
    const faults = findings.filter(({ level }) => level !== 'ok')
    // Ask the sample, because the table does not show that machines are down while its arbiter is
    // alone, and a recovery has removed their replicas.
    const silent = name === 'message-copies' ? silentHosts(sample) : []
    if (faults.length === 0) return findings.slice(0, 1)
    return silent.length > 0
      ? faults.map(one => ({ ...one, remedy: startOrReplace(silent) }))
      : faults
  })
}

/** The machines on which no node responds. */
function silentHosts({ nodes }: ClusterSample): string[] {
  const hostsOf = (some: typeof nodes) =>
    new Set(some.map(({ controlAddress }) => controlAddress.replaceAll(/^\[|\]?:\d+$/g, '')))
  const answering = hostsOf(nodes.filter(({ status }) => status))
  return [...hostsOf(nodes)].filter(host => host !== '' && !answering.has(host)).sort()
}

/**
 * The guarantee that removing a replica would weaken. A replica that is down protects nothing, so
 * its removal never weakens a guarantee.
 * @param set the set id, or an empty string for the arbiter group.
 */
export function weakenedByRemoval(sample: ClusterSample, set: string, replica: number): string[] {
  if (sample.nodes.every(({ status }) => !status?.configurationId)) return []
  const { nodes, sets, arbiter } = clusterStatus(sample)
  const hasSites = sets.some(({ home }) => home)
  const places = new Map(
    nodes.map(({ id, controlAddress, zone }) => [
      id,
      { host: controlAddress.replace(/:\d+$/, ''), site: hasSites ? zone : undefined }
    ])
  )
  const machines = [...new Map([...places.values()].map(one => [one.host, one])).values()]
  const { replicas = [] } = set === '' ? arbiter : (sets.find(({ id }) => id === set)?.router ?? {})
  const verdictsOf = (members: readonly ReplicaView[]) => {
    const voters = members.flatMap(({ voter, node, role }) =>
      voter ? { host: places.get(node)?.host ?? node, isDown: role === 'unreachable' } : []
    )
    const groups = [{ name: groupName(set || undefined), voters }]
    return evaluateGuarantees({ 'message-copies': { machines, groups } })
  }
  return weakenings(verdictsOf(replicas), verdictsOf(replicas.filter(({ id }) => id !== replica)))
}

/**
 * The findings that the nodes report for a check, deduplicated. A problem names the nodes that
 * report it, unless all agree.
 */
function reportedFindings(all: readonly NodeStatus[], check: string): Finding[] {
  const verdicts = all.flatMap(({ nodeId, promises: guarantees }) =>
    guarantees.filter(({ promise }) => promise === check).map(verdict => ({ nodeId, ...verdict }))
  )
  const reporters = new Set(verdicts.map(({ nodeId }) => nodeId)).size
  const distinct = new Map(verdicts.map(verdict => [verdict.text, verdict]))
  return [...distinct.values()].map(({ level, text, remedy }) => {
    const ids = verdicts.flatMap(other => (other.text === text ? other.nodeId : []))
    const source =
      level === 'ok' || ids.length === reporters ? '' : ` (reported by ${shortList(ids)})`
    return { check, level: level as Level, text: text + source, remedy }
  })
}

/** Omits replaced nodes, whose files no installation will update. */
export function withoutReplaced(sample: ClusterSample): ClusterSample {
  return { ...sample, nodes: sample.nodes.filter(({ status }) => !status || !isReplaced(status)) }
}

function differentFiles(sample: ClusterSample): Finding[] {
  const known = withoutReplaced(sample).nodes.filter(({ status }) => status?.configurationId)
  const others = known.filter(
    ({ status }) => status!.configurationId !== known[0]!.status!.configurationId
  )
  if (others.length === 0) return []
  const text = `the configuration file of ${shortList(others.map(({ id }) => id))} differs from that of ${known[0]!.id}`
  return [{ check: 'configuration', level: 'fail', text, remedy: adviceFor(sample).install }]
}

export function shortList(ids: readonly string[]): string {
  const more = ids.length > namedMax ? ` and ${ids.length - namedMax} more` : ''
  return ids.slice(0, namedMax).join(', ') + more
}
