import { type ClusterStatus, type GroupView, listedSets, type SetView } from './cluster-status.ts'
import { fenceText } from './histories.ts'

/** A replica that lacks more entries than this is behind. */
export const behindEntriesMax = 1_000

export const closedTexts = {
  cluster: 'the cluster is closed to users after a restore',
  slots: 'recovered slots are closed to their users'
} as const

/**
 * The reasons why a cluster is degraded, most serious first: it does not serve all users, or
 * tolerates fewer failures than it should. Planned states are no problems: learners that catch up,
 * replicas that wait to be added, drains and moves.
 */
export function problemsOf({ arbiter, sets, nodes, closed }: ClusterStatus): string[] {
  const living = listedSets({ sets }).filter(({ state }) => state !== 'lost')
  const groups = [
    { name: 'the arbiters', view: arbiter },
    ...living.map(({ id, router }) => ({ name: `set ${id}`, view: router }))
  ].filter(({ view }) => view.stopped === undefined)
  return [
    ...sets.flatMap(({ id, state }) => (state === 'lost' ? `set ${id} is lost` : [])),
    ...fencedGroups({ arbiter, sets }).map(({ text, remedy }) => `${text}; ${remedy}`),
    ...groups.flatMap(({ name, view }) => (view.leader === null ? `${name}: no leader` : [])),
    ...(nodes.every(({ epoch }) => epoch === 0) ? ['no node has a routing table yet'] : []),
    ...(closed ? [`${closedTexts[closed]}; rerun ringset restore or ringset recover`] : []),
    ...living.flatMap(missingRoles),
    ...living.flatMap(set => unusedRoles(set, nodes)),
    ...nodes.flatMap(({ id, state }) => (state === 'running' ? [] : `node ${id} is ${state}`)),
    ...nodes.flatMap(({ id, scrub }) => (scrub?.repairPending ? `node ${id} is damaged` : [])),
    ...groups.flatMap(({ name, view }) => replicaProblems(view, nodes).map(it => `${name}: ${it}`))
  ]
}

/**
 * The groups that do not serve because replicas have gone back in time, each with a description and
 * its remedy. The `id` of the arbiters is empty.
 */
export function fencedGroups({ arbiter, sets }: Pick<ClusterStatus, 'arbiter' | 'sets'>) {
  const arbiters = { id: '', state: '', router: arbiter, fence: undefined }
  return [arbiters, ...sets].flatMap(({ id, state, router, fence }) => {
    if (state === 'resuming') {
      const remedy =
        'it needs a majority of its nodes and all other sets; to wait for it, run: ringset recover'
      return { id, text: `set ${id} is resuming`, remedy }
    }
    const text = router.stopped?.text ?? (fence && state === 'fenced' && fenceText(id, fence))
    if (!text) return []
    // The nodes' table may also be from arbiters that ran on older folders for a while.
    const remedy =
      id === '' && router.stopped?.cause === 'outdated'
        ? 'if they have their newest folders, or those are lost, run: ringset recover'
        : 'put the newest folders back if nobody has worked on the older ones, or run: ringset recover'
    return { id, text, remedy }
  })
}

function missingRoles({ id, transfers, logics }: SetView): string[] {
  return Object.entries({ gateway: transfers, logic: logics }).flatMap(([role, views]) =>
    views.some(({ state }) => state !== 'unreachable') ? [] : `set ${id}: no ${role} is up`
  )
}

/** The arbiters cannot reach these processes, or another process has announced their id. */
function unusedRoles({ transfers, logics }: SetView, nodes: ClusterStatus['nodes']): string[] {
  return Object.entries({ gateway: transfers, logic: logics }).flatMap(([role, views]) =>
    views.flatMap(({ id, node, downInTable }) =>
      downInTable && nodes.some(other => other.id === node && other.state === 'running')
        ? `${role} ${id} on ${node} runs, but is down in the routing table`
        : []
    )
  )
}

function replicaProblems(
  { leader, commit, replicas }: GroupView,
  nodes: ClusterStatus['nodes']
): string[] {
  return replicas.flatMap(({ id, node, role, voter, match, isolated, stateLost }) => {
    const replica = `replica ${id} on ${node}`
    if (role === 'unreachable') {
      // A node that does not run is already a problem.
      const runs = nodes.some(other => other.id === node && other.state === 'running')
      return runs ? `${replica} is missing in the configuration of its node` : []
    }
    if (stateLost) return 'nodes have a newer routing table than their log'
    if (isolated) return `${replica} has no contact with its leader`
    if (!voter) return []
    if (role === 'quarantined') return `${replica} is in quarantine`
    const behind = leader === null ? 0 : commit - match
    return behind > behindEntriesMax ? `${replica} is ${behind} entries behind` : []
  })
}
