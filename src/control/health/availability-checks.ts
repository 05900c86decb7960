import { drainSubject, isDrained, nodeOfZone } from '@ringset/routing-table'
import { leftBehind } from '../interface/abandoned-histories.ts'
import type { ClusterSample, NodeSample } from '../interface/cluster-control.ts'
import type { RaftGroupView, ReplicaView } from '../interface/views/cluster-views.ts'
import { type Case, type Check, type Facts, ofCluster, perNode, topic } from './check.ts'
import { adviceFor } from './guarantee-checks.ts'
import type { Remedy } from './remedy.ts'
import { hostsOf } from './role-needs.ts'
import { groupsOf, livingSets, undrainCommand, workIn } from './zone-work.ts'

/** A set is impaired once its recent unserved requests reach both this count and this fraction. */
const unservedMin = { count: 5, share: 0.05 } as const
/** The threshold for elections within five minutes. A rolling restart causes fewer. */
const electionsMin = 10
const deliveryLateMs = 30_000
const checkResources = 'check CPU, disk and network usage on its nodes with `ringset node top`'

export const nodeChecks = topic('nodes', {
  NodeDown: {
    severity: 'degraded',
    alertMinutes: 1,
    scope: 'observer',
    remedy: 'read its log, and start it; if its machine is lost, replace it',
    find: facts =>
      facts.nodes
        .filter(({ status }) => status?.state !== 'running')
        .map(node => ({ subject: node.id, ...absenceOf(node, facts) }))
  },
  NodeIsolated: {
    severity: 'degraded',
    alertMinutes: 0.5,
    unready: 'gateways',
    remedy:
      "start the other machines; if they are running, check this machine's network and firewall",
    ...perNode(
      ({ metrics }) => metrics.node_isolated && 'is isolated: it cannot reach any other machine'
    )
  }
})

function absenceOf({ id, controlAddress, status, error, fault }: NodeSample, facts: Facts) {
  if (fault) return { text: `node ${id} cannot start`, remedy: 'it starts when its disk is usable' }
  if (status) return { text: `node ${id} is ${status.state}`, remedy: 'wait and rerun the check' }
  if (error === 'UNAUTHENTICATED') {
    const remedy =
      'compare the CA and the expiry date with `ringset deploy pki show` on both machines, and check that no other cluster uses the port'
    return { text: `node ${id} at ${controlAddress} does not match the credential`, remedy }
  }
  if (error === 'WRONG_NODE') {
    const text = `a process other than node ${id} uses ${controlAddress}`
    return { text, remedy: `find it with \`ss -ltnp\`, stop it, and start node ${id}` }
  }
  if (error === 'NODE_UNKNOWN') {
    const text = `node ${id} is in the routing table, but no reachable node is in contact with it`
    return { text, remedy: 'start it, or remove its replicas' }
  }
  const log = error === 'TIMEOUT' ? 'its log for `shortage_began`, its CPU quota' : 'its log'
  const start: Remedy[number] = facts.reports.some(({ supervised }) => supervised)
    ? `${adviceFor(facts).startNode}; if its machine is lost, replace it (docs/operate/machines.md)`
    : {
        words: `if it is not running: ringset node start ${id}; if it is paused: ringset node resume ${id}`,
        label: `Restore ${id}`,
        action: { do: 'restore', node: id }
      }
  const remedy = [`check ${log} and the network path to ${controlAddress}; `, start]
  return { text: `node ${id} is unreachable`, remedy }
}

/** Returns all groups except those that are lost or fenced, which have their own checks. */
export const activeRaftGroups = ({ status }: Facts) =>
  groupsOf(status).filter(({ view }) => view.stopped === undefined)

const reportOf = ({ reports }: Facts, id: string | null) => reports.find(it => it.nodeId === id)

/** The Raft states that a node reports for a set, or for the arbiters. */
function raftOf(facts: Facts, node: string | null, set: string | undefined) {
  const { arbiters = [], routers = [] } = reportOf(facts, node) ?? {}
  return (set ? routers.filter(one => one.set === set) : arbiters).flatMap(({ raft }) => raft ?? [])
}

const leaders = topic('leaders', {
  NoLeader: {
    severity: 'critical',
    impact: 'outage',
    alertMinutes: 0.5,
    scope: 'observer',
    remedy: 'start a majority of its replicas, or repair the network between them',
    find: facts =>
      activeRaftGroups(facts).flatMap(({ name, set, view }) => {
        if (view.leader !== null) return []
        const down = view.replicas.flatMap(({ role, node }) => (role === 'unreachable' ? node : []))
        const remedy =
          down.length > 0
            ? `start or resume ${down.join(', ')}; if their data is lost: ringset recover`
            : 'if this persists, check the network between its nodes; if their data is lost: ringset recover'
        return { subject: name, text: `${name}: no leader`, remedy, sets: set ? [set] : [] }
      })
  },
  RepeatedElections: {
    severity: 'warning',
    alertMinutes: 0,
    remedy: checkResources,
    find: facts =>
      activeRaftGroups(facts).flatMap(({ name, set, view }) => {
        const rafts = view.replicas.flatMap(({ node }) => raftOf(facts, node, set))
        const count = Math.max(...rafts.map(({ recentElections = 0 }) => recentElections))
        const text = `${name}: ${count} elections in five minutes`
        return count >= electionsMin ? { subject: name, text } : []
      })
  }
})

/**
 * @param describe returns the text to show after the replica's name, optionally with a remedy, or a
 * falsy value if all is well.
 */
const perReplica =
  (
    describe: (
      replica: ReplicaView,
      group: { set?: string; view: RaftGroupView },
      facts: Facts
    ) => string | [string, string] | false | undefined
  ) =>
  (facts: Facts): Case[] =>
    activeRaftGroups(facts).flatMap(group =>
      group.view.replicas.flatMap(replica => {
        const subject = `${group.name}: replica ${replica.id} on ${replica.node}`
        const [words, remedy] = [describe(replica, group, facts) || []].flat(2)
        return words ? { subject, text: `${subject} ${words}`, remedy } : []
      })
    )

const replicas = topic('replicas', {
  ReplicaUnreachable: {
    severity: 'degraded',
    alertMinutes: 5,
    scope: 'node',
    remedy: 'check its node and the network to its leader, and search their logs for `link_failed`',
    find: perReplica(({ id, node, role }, { set, view }, facts) => {
      // Skip this replica, because NodeDown or ReplicaNotConfigured already reports the cause.
      if (role === 'unreachable' && facts.nodes.some(other => other.id === node)) return false
      const peers = raftOf(facts, view.leader, set).flatMap(({ peers }) => peers)
      if (!peers.some(({ replica, active }) => replica === id && !active)) return false
      const report = reportOf(facts, node)
      const cause = report?.metrics.node_isolated ? { text: 'is isolated' } : report?.shortages[0]
      return `has no contact with its leader${cause ? `, probably because it ${cause.text}` : ''}`
    })
  },
  ReplicaNotConfigured: {
    severity: 'degraded',
    alertMinutes: 5,
    remedy: 'add the role to the configuration and restart the node, or remove the replica',
    find: perReplica(
      ({ role, node }, _, facts) =>
        role === 'unreachable' &&
        reportOf(facts, node)?.state === 'running' &&
        "is missing from its node's configuration"
    )
  },
  ReplicaNotAdded: {
    severity: 'notice',
    remedy: 'add it to its group with `ringset set replica add` or `ringset node arbiter add`',
    find: perReplica(({ role, node }, { set }) => {
      const remedy = set
        ? `run ringset set replica add ${set} --node ${node}, or ringset set add for a new set`
        : `run ringset node arbiter add --node ${node}`
      return role === 'waiting' && ['is waiting to be added', remedy]
    })
  },
  ReplicaRemoved: {
    severity: 'notice',
    remedy: 'remove its role from the configuration',
    find: perReplica(({ role, node }, { set = '' }, { reports, table }) => {
      if (role !== 'removed') return false
      const isLeftBehind = leftBehind(reports, table).some(
        one => one.set === set && one.copy.node.nodeId === node
      )
      const retire = `if ${node} was replaced, switch it off; otherwise remove the role from the configuration`
      return isLeftBehind
        ? [
            'was removed by a recovery',
            `run \`ringset recover\` to replay its revocations. Then, ${retire}`
          ]
        : ['was removed', retire]
    })
  },
  ReplicaInQuarantine: {
    severity: 'degraded',
    alertMinutes: 5,
    remedy: 'the leader will repair it; until then do not stop other replicas, and check its disk',
    find: perReplica(({ role, voter }) => voter && role === 'quarantined' && 'is in quarantine')
  },
  ReplicaBehind: {
    severity: 'degraded',
    alertMinutes: 5,
    remedy: 'if it does not catch up, check its disk and its network',
    find: perReplica(
      ({ voter, isBehind, isolated, match }, { view }) =>
        voter && isBehind && !isolated && `is ${view.commit - match} entries behind`
    )
  }
})

const withoutRole = (role: 'transfers' | 'logics', name: string) => (facts: Facts) =>
  livingSets(facts.status)
    .filter(set => set[role].every(view => view.state === 'unreachable' || 'isCutOff' in view))
    .map(({ id }) => ({ subject: id, text: `set ${id}: no ${name} is up`, sets: [id] }))

const withoutServer = (role: 'entry' | 'api', name: string) => (facts: Facts) => {
  const hosts = hostsOf(facts, role)
  const isDown = hosts.length > 0 && hosts.every(id => !reportOf(facts, id))
  return ofCluster(isDown && `no ${name} is up`)
}

/** A gateway that has turned away all its clients still retries requests of its own. */
const servingGateways = ({ reports }: Facts) =>
  reports
    .flatMap(({ transfers }) => transfers)
    .filter(({ isCutOff, connections }) => !isCutOff || connections > 0)

function impairedSets(facts: Facts): Case[] {
  return facts.status.sets.flatMap(({ id }) => {
    const gateways = servingGateways(facts).filter(({ set }) => set === id)
    const all = gateways.reduce((sum, { recentRequests = 0 }) => sum + recentRequests, 0)
    const unserved = gateways.reduce((sum, { recentUnserved = 0 }) => sum + recentUnserved, 0)
    const text = `set ${id}: ${unserved} of ${all} requests in the last 15 s failed or took over 2 s`
    const isImpaired = unserved >= Math.max(unservedMin.count, all * unservedMin.share)
    return isImpaired ? { subject: id, text, sets: [id] } : []
  })
}

/** Gateways whose requests to another set fail, although neither set has a finding of its own. */
function stalledPaths(facts: Facts, impaired: readonly Case[]): Case[] {
  const works = (id: string): boolean =>
    activeRaftGroups(facts).some(({ set, view }) => set === id && view.leader !== null) &&
    !impaired.some(({ subject }) => subject === id)
  return servingGateways(facts).flatMap(({ id, set, stalledSets }) =>
    (works(set) ? stalledSets.filter(works) : []).map(other => ({
      subject: `${id} to ${other}`,
      text: `gateway ${id} of set ${set}: all requests to set ${other} have failed for over 10 s`,
      remedy: `check the network between the nodes of sets ${set} and ${other}`,
      sets: [set]
    }))
  )
}

const service = topic('service', {
  NoRoutingTable: {
    severity: 'critical',
    impact: 'outage',
    alertMinutes: 5,
    remedy: 'start a majority of the arbiters',
    find: ({ table }) => ofCluster(table === undefined && 'no node has a routing table yet')
  },
  NoGateway: {
    severity: 'critical',
    impact: 'outage',
    alertMinutes: 1,
    scope: 'observer',
    remedy: 'start a node with a gateway for this set, or repair its network',
    find: withoutRole('transfers', 'gateway')
  },
  NoLogic: {
    severity: 'critical',
    impact: 'outage',
    alertMinutes: 1,
    remedy: 'start a node with a logic service for this set',
    find: withoutRole('logics', 'logic')
  },
  NoEntryPoint: {
    severity: 'critical',
    impact: 'refusals',
    alertMinutes: 1,
    remedy: 'start a node with the role `entry`; until then, users cannot sign in or renew tokens',
    find: withoutServer('entry', 'entry point')
  },
  NoApiServer: {
    severity: 'critical',
    impact: 'refusals',
    alertMinutes: 1,
    remedy: 'start a node with the role `api`; until then, HTTP and gRPC clients cannot connect',
    find: withoutServer('api', 'API server')
  },
  UsersNotServed: {
    severity: 'critical',
    impact: 'delays',
    alertMinutes: 1,
    remedy: checkResources,
    find: facts => {
      const impaired = impairedSets(facts)
      return [...impaired, ...stalledPaths(facts, impaired)]
    }
  },
  DeliveryDelayed: {
    severity: 'critical',
    impact: 'delays',
    alertMinutes: 1,
    remedy: 'check the receiving set, and the network between the two leaders',
    ...perNode(({ routers }) =>
      routers.flatMap(({ set, channels }) =>
        channels.flatMap(({ targetSet, ageMs }) => {
          const subject = `${set} to ${targetSet}`
          const text = `messages from set ${subject} have been queued for over 30 s`
          return ageMs > deliveryLateMs ? { subject, text, sets: [targetSet] } : []
        })
      )
    )
  }
})

const processes = topic('processes', {
  RoleDownInTable: {
    severity: 'degraded',
    alertMinutes: 5,
    remedy:
      'check the network between the node and the arbiters. If its log shows announcer.refused with code 71, another process has used the same id: stop that process, and restart this node',
    find: facts =>
      livingSets(facts.status)
        .flatMap(({ transfers, logics }) => Object.entries({ gateway: transfers, logic: logics }))
        .flatMap(([role, views]) =>
          views.flatMap(({ id, node, downInTable }) => {
            const text = `${role} ${id} on ${node} is running, but is marked down in the routing table`
            const isRunning = reportOf(facts, node)?.state === 'running'
            return downInTable && isRunning ? { subject: id, text } : []
          })
        )
  }
})

/** Describes the drains of either single nodes or zones. */
function drainsOf(facts: ClusterSample, kind: 'node' | 'zone') {
  return (facts.table?.drainedZones ?? []).flatMap(({ zone, nodes }) => {
    const nodeId = nodeOfZone(zone)
    if ((nodeId === undefined) !== (kind === 'zone')) return []
    const left = workIn(facts, nodes).join('; ')
    const text = `${drainSubject(zone)} is drained${left && `, but ${left}`}`
    const remedy = `when it is repaired: ${undrainCommand(zone)}`
    return { topic: 'zones', subject: nodeId ?? zone, text, remedy }
  })
}

const undrain = (id: string): Remedy => [
  'if no operator or drill is working on it: ',
  {
    words: `ringset node gateway undrain ${id}`,
    label: `Stop draining ${id}`,
    action: { do: 'undrain', gateway: id }
  }
]

const gateways = topic('gateways', {
  ZoneDrained: {
    severity: 'warning',
    remedy: 'when it is repaired: ringset node zone undrain ZONE',
    find: facts => drainsOf(facts, 'zone')
  },
  NodeDrained: {
    severity: 'warning',
    remedy: 'when it is repaired: ringset node undrain ID',
    find: facts => drainsOf(facts, 'node')
  },
  GatewayCutOff: {
    severity: 'warning',
    alertMinutes: 2,
    remedy: 'check the network between its node and the other nodes of its set',
    ...perNode(({ transfers }) =>
      transfers.flatMap(({ id, set, isCutOff }) =>
        isCutOff ? { subject: id, text: `gateway ${id} cannot reach set ${set}` } : []
      )
    )
  },
  GatewayDraining: {
    severity: 'warning',
    remedy: undrain('ID'),
    find: ({ status, table }) =>
      livingSets(status)
        .flatMap(({ transfers }) => transfers)
        .filter(
          ({ state, node, isCutOff }) =>
            state === 'draining' && !isCutOff && !isDrained(table, node)
        )
        .map(({ id }) => ({
          subject: id,
          text: `gateway ${id} is draining and accepts no clients`,
          remedy: undrain(id)
        }))
  }
})

const relays = topic('relays', {
  // Only a warning, because the relay's clients can connect directly.
  RelayUnlinked: {
    severity: 'warning',
    alertMinutes: 5,
    remedy:
      'check that it is running, and that it can reach the `relayPort` of each gateway; `relay_link_failed` in its log gives the reason',
    find: ({ status: { relays = [] } }) =>
      relays.flatMap(({ id, linked, unlinked }) => {
        const which = linked.length === 0 ? 'any gateway' : unlinked.join(', ')
        return which ? { subject: id, text: `relay ${id} has no link to ${which}` } : []
      })
  }
})

/** Checks that nodes, Raft groups and gateways are working. */
export const availabilityChecks: Check[] = [
  leaders,
  service,
  nodeChecks,
  replicas,
  processes,
  gateways,
  relays
].flat()
