import { counted, timeUnits } from '@ringset/base'
import { modeTexts } from '@ringset/routing-table'
import { abandonedCopies } from '../interface/abandoned-histories.ts'
import { openUpgrade } from '../interface/cluster-status.ts'
import type { ReplicaStatus } from '../interface/control-source.ts'
import { awaitsHealing, emptyText, fenceText } from '../interface/histories.ts'
import type { ClusterStatus, RaftGroupView } from '../interface/views/cluster-views.ts'
import { type Check, ofCluster, perNode, topic } from './check.ts'

/** Counters of invariant violations, which must stay at zero. */
const mustBeZero = ['table_conflicts_total', 'router_misrouted_total']
const rerun = 'rerun the interrupted `ringset recover` or `ringset restore`'
const rowsGuide = 'docs/operate/troubleshooting.md#a-row-is-damaged'
const heldBack =
  'it does not call sinks or push services, and does not modify the archive or a shared file store'

/** Whether the arbiters' log is behind the nodes' routing table, and that is their only fault. */
function hasLostState({ stopped, replicas }: RaftGroupView): boolean {
  return stopped ? stopped.cause === 'outdated' : replicas.some(({ stateLost }) => stateLost)
}

/** Checks that the stored data, the routing table and the settings are intact and current. */
export const dataChecks: Check[] = [
  topic('lost-sets', {
    SetLost: {
      severity: 'critical',
      impact: 'outage',
      alertMinutes: 1,
      remedy: 'to continue the recovery, run: ringset recover',
      find: ({ status }) =>
        status.sets.flatMap(({ id, state, slots, router }) => {
          if (state !== 'lost') return []
          const silent = router.replicas.find(({ role }) => role === 'unreachable' && slots > 0)
          const text = `set ${id} is lost and still owns ${slots} slots`
          const remedy = silent && `start ${silent.node}, then run: ringset recover`
          return { subject: id, text, remedy, sets: [id] }
        })
    }
  }),
  topic('fenced', {
    SetFenced: {
      severity: 'critical',
      impact: 'outage',
      alertMinutes: 0,
      remedy: 'restore its latest data directories, or run `ringset recover`',
      find: ({ status }) =>
        fencedRaftGroups(status).flatMap(({ id, text, remedy }) => {
          if (id === '' && hasLostState(status.arbiter)) return []
          return { subject: id || 'arbiters', text, remedy, sets: id ? [id] : [] }
        })
    }
  }),
  topic('histories', {
    HistoryAbandoned: {
      severity: 'critical',
      alertMinutes: 0,
      remedy: "keep the node's data, and export the messages: ringset recover",
      find: ({ reports, table }) =>
        abandonedCopies(reports, table).map(({ set, node, messages }) => {
          const what = messages
            ? `has at least ${counted(messages, 'acknowledged message')}`
            : 'may have messages'
          const text = `node ${node} ${what} of set ${set} from a history that a recovery has abandoned`
          return { subject: `${set} on ${node}`, text }
        })
    }
  }),
  topic('access', {
    AccessClosed: {
      severity: 'critical',
      impact: 'outage',
      alertMinutes: 0,
      remedy: rerun,
      find: ({ status: { closed } }) =>
        ofCluster(closed === 'cluster' && 'the cluster is closed to users after a restore')
    },
    SlotsClosed: {
      severity: 'critical',
      impact: 'refusals',
      alertMinutes: 0,
      remedy: rerun,
      find: ({ status: { closed } }) =>
        ofCluster(closed === 'slots' && 'recovered slots are closed to their users')
    }
  }),
  topic('mode', {
    TrialCluster: {
      severity: 'warning',
      remedy: 'for production, run `ringset restore` without --trial',
      // A production restore has this mode too, while it is still closed.
      find: ({ status: { mode, closed } }) =>
        ofCluster(mode === 'trial' && closed !== 'cluster' && `${modeTexts[mode]}: ${heldBack}`)
    },
    ClusterReplaced: {
      severity: 'critical',
      alertMinutes: 5,
      remedy:
        "send this cluster's users to the other cluster and stop this one, or run `ringset restore --stores-only` here",
      find: ({ status: { mode } }) =>
        ofCluster(mode !== 'trial' && mode !== 'production' && `${modeTexts[mode]}: ${heldBack}`)
    }
  }),
  topic('invariants', {
    InvariantViolated: {
      severity: 'critical',
      alertMinutes: 0,
      remedy: 'keep the data and the logs, and see docs/operate/troubleshooting.md',
      ...perNode(({ metrics }) => {
        const name = mustBeZero.find(name => metrics[name])
        return name && `has seen inconsistent routing: ${name} is ${metrics[name]}`
      })
    },
    ArbiterStateLost: {
      severity: 'critical',
      alertMinutes: 0,
      remedy: "restore the arbiters' latest data directories, or run `ringset recover`",
      find: ({ status }) => {
        if (!hasLostState(status.arbiter)) return []
        const { text = 'the arbiters: nodes have a newer routing table than their log', remedy } =
          fencedRaftGroups(status).find(({ id }) => id === '') ?? {}
        return [{ subject: 'cluster', text, remedy }]
      }
    }
  }),
  topic('tables', {
    SeveralClusters: {
      severity: 'critical',
      alertMinutes: 1,
      remedy:
        'use separate folders, ports and secrets for each cluster; if a node has the `table.bin` of another cluster, stop it, delete the file and start it',
      find: ({ reports }) => {
        const ids = [...new Set(reports.flatMap(({ clusterId }) => clusterId || []))]
        return ofCluster(ids.length > 1 && `nodes belong to several clusters: ${ids.join(', ')}`)
      }
    },
    ArbiterMoved: {
      severity: 'degraded',
      alertMinutes: 5,
      remedy: 'check that its node can reach the arbiter leader',
      find: ({ reports, table }) =>
        (table?.arbiters ?? []).flatMap(({ replicaId, nodeId, address }) => {
          const actual = reports.find(report => report.nodeId === nodeId)?.peerAddress || address
          const text = `arbiter ${replicaId} is at ${actual}, but the routing table has ${address}`
          return actual === address ? [] : { topic: 'addresses', subject: nodeId, text }
        })
    }
  }),
  topic('damage', {
    DataGone: {
      severity: 'critical',
      impact: 'outage',
      alertMinutes: 0,
      unready: 'node',
      remedy:
        'do not stop the node: its open files are the only copy. Free up space in its data directory so that it can save them; `storage_rescue_failed` in its log gives the reason',
      ...perNode(({ nodeId: subject, metrics, routers }) => {
        const text = `the database of node ${subject} was deleted and has not been rescued yet`
        return (
          metrics.storage_rescue_pending && [{ subject, text, sets: routers.map(it => it.set) }]
        )
      })
    },
    DataDamaged: {
      severity: 'critical',
      alertMinutes: 0,
      remedy:
        'check the disk. The repair starts half a minute after all other replicas of its groups are healthy; a group of one or two replicas first needs an additional replica (docs/operate/troubleshooting.md)',
      ...perNode(({ metrics }) => metrics.storage_repair_pending && 'has a damaged database file')
    },
    ReplicaStalled: {
      severity: 'critical',
      alertMinutes: 0,
      remedy: `from cluster version 6.0 on, it is rebuilt as soon as a majority has applied that entry, so start any replica that is down (${rowsGuide})`,
      ...perReplicaReport(
        ({ stalledAt }) => stalledAt && `cannot apply entry ${stalledAt}, because a row is damaged`
      )
    },
    RowsDamaged: {
      severity: 'critical',
      alertMinutes: 0,
      remedy: `\`row_damaged\` in its log gives the keys. The other replicas repair the rows if they have them; otherwise only a backup does (${rowsGuide})`,
      ...perReplicaReport(
        ({ stalledAt, damagedRows: count }) =>
          !stalledAt && count && `has met ${counted(count, 'damaged row')} in the last day`
      )
    },
    DataRepaired: {
      severity: 'notice',
      remedy: 'check for a failing disk: smartctl, kernel log',
      ...perNode(({ metrics, routers, arbiters }) => {
        const { storage_repair_pending: pending, storage_damaged_files: count } = metrics
        const isWaiting = [...routers, ...arbiters].some(({ raft }) => awaitsHealing(raft))
        const state = isWaiting ? 'and has not got their data back yet' : 'all repaired'
        return !pending && count && `had ${count} damaged files, ${state}`
      })
    }
  }),
  topic('settings', {
    SettingsRefused: {
      severity: 'warning',
      alertMinutes: 5,
      remedy:
        '`settings_refused` in its log gives the reason; correct its configuration file or the ' +
        'settings',
      ...perNode(
        ({ metrics: { settings_refused_version: version } }) =>
          version && `rejected version ${version} of the settings`
      )
    }
  }),
  topic('copies', {
    NodeCloned: {
      severity: 'notice',
      remedy:
        'a data directory was copied and started: `duplicate_node` in the log gives its address',
      find: ({ reports }) => {
        const refusing = reports.filter(({ metrics }) => metrics.link_duplicate_nodes_total)
        const ids = refusing.map(({ nodeId }) => nodeId).join(', ')
        return ofCluster(ids && `${ids} refused a second process with the id of a running node`)
      }
    }
  }),
  topic('versions', {
    UpgradeInProgress: {
      severity: 'notice',
      remedy: 'complete the upgrade, or roll it back',
      find: ({ status }) => {
        const upgrade = openUpgrade(status)
        return upgrade ? [{ subject: 'cluster', ...upgrade }] : []
      }
    },
    UpgradeNotFinalized: {
      severity: 'warning',
      alertMinutes: 0,
      remedy: 'run `ringset upgrade --finalize`, or roll the upgrade back',
      find: ({ reports }) =>
        ofCluster(
          reports.some(({ metrics }) => (metrics.upgrade_unfinalized_ms ?? 0) > 14 * timeUnits.d) &&
            'an upgrade has not been finalized for two weeks'
        )
    }
  })
].flat()

/**
 * The groups that do not serve because replicas have or may have rolled back, each with a
 * description and its remedy. The `id` of the arbiters is empty.
 */
export function fencedRaftGroups({ arbiter, sets }: Pick<ClusterStatus, 'arbiter' | 'sets'>) {
  const arbiters = { id: '', state: '', router: arbiter, fence: undefined }
  return [arbiters, ...sets].flatMap(({ id, state, router, fence }) => {
    if (state === 'resuming') {
      const remedy =
        "resuming requires a majority of the set's nodes and all other sets; to wait until it " +
        'finishes, run: ringset recover'
      return { id, text: `set ${id} is resuming`, remedy }
    }
    if (state === 'waiting') {
      const text = `set ${id} has started, and waits for the arbiters or another set to confirm that its data is the latest`
      const remedy = `start one of them; if you are sure of its data directories, run: ringset set serve ${id}`
      return { id, text, remedy }
    }
    const text = router.stopped?.text ?? (fence && state === 'fenced' && fenceText(id, fence))
    if (!text) return []
    if (router.stopped?.isDamaged) {
      const remedy =
        'too many replicas have damaged files to repair each other; run: ringset recover'
      return { id, text, remedy }
    }
    if (text.endsWith(emptyText)) {
      const remedy =
        'stop its nodes, and mount or put back their data directories; if those are lost, run `ringset restore latest`, or give it the folder of a backup'
      return { id, text, remedy }
    }
    // The nodes' table may also be from arbiters that ran on stale data directories for a while.
    const remedy =
      id === '' && router.stopped?.cause === 'outdated'
        ? 'if the arbiters already have their latest data directories, or those are lost, run: ' +
          'ringset recover'
        : 'restore the latest data directories if the stale ones have not accepted writes, or run: ringset recover'
    return { id, text, remedy }
  })
}

/** Builds a condition from what each replica of a node reports about itself. */
function perReplicaReport(describe: (raft: ReplicaStatus) => string | false | 0 | undefined) {
  return perNode(({ nodeId: subject, routers, arbiters }) =>
    [
      ...routers.map(({ set, raft }) => ({ name: `set ${set}`, raft })),
      ...arbiters.map(({ raft }) => ({ name: 'the arbiters', raft }))
    ].flatMap(({ name, raft }) => {
      const text = raft && describe(raft)
      return text ? [{ subject, text: `the replica of ${name} on node ${subject} ${text}` }] : []
    })
  )
}
