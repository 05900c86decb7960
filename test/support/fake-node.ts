import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { silentLog } from '@ringset/base'
import {
  type ClusterConfig,
  dataFolder,
  loadConfig,
  type RoleConfigOf
} from '@ringset/control/config'
import { forEachCall, type NodeStatus, startControlServer } from '@ringset/control/interface'
import { loadCredential } from '@ringset/control/pki'
import { constant } from '@ringset/net'
import { observationWith, statusWith } from './control-messages.ts'

/**
 * A process that behaves like a node towards the commands that start and watch it. Replica 1 of
 * each group leads, and the table lists the started nodes. The prefix of a node id selects a
 * behaviour: `crash` exits immediately, `stubborn` ignores SIGTERM, `lonely` never sees a leader,
 * and `foreign` has a table that its arbiter did not issue, and no leader of a set. A set with the
 * prefix `unlisted` is not in the table and has no leader.
 */

const [, id = '', , configPath = '', , dataDirectory = ''] = process.argv.slice(3)
const config = loadConfig(configPath)
const node = config.nodes.find(entry => entry.id === id)!
const hasForeignTable = id.startsWith('foreign')
const folder = dataFolder(dataDirectory)

if (id.startsWith('crash')) {
  console.error('the disk is on fire')
  process.exit(3)
}
const bootFile = (nodeId: string) => join(folder.nodeFolder(nodeId), 'boot')
mkdirSync(dirname(bootFile(id)), { recursive: true })
writeFileSync(bootFile(id), String(process.pid))

const server = await startControlServer({
  host: node.host,
  port: node.controlPort,
  credential: constant(loadCredential(folder.issuedFile('node', id))),
  log: silentLog,
  source: {
    ...forEachCall(() => unsupported),
    confirmLease: unsupported,
    status: async () => status(),
    sight: () => observationWith({ pid: process.pid, epoch: epoch() }),
    table: async () => ({ epoch: epoch(), json: JSON.stringify(table(config)) })
  }
})
process.on('SIGTERM', () => {
  if (!id.startsWith('stubborn')) void server.close().then(() => process.exit(0))
})

async function unsupported(): Promise<never> {
  throw new Error('a fake node has nothing to offer here')
}

function isListed(set: string): boolean {
  return !set.startsWith('unlisted')
}

/** Increases with every call, so that an old table is always replaced. */
function epoch(): number {
  return Math.floor(performance.timeOrigin + performance.now())
}

function status(): NodeStatus {
  const rolesOf = <K extends 'router' | 'arbiter'>(kind: K) =>
    node.roles.filter((role): role is RoleConfigOf<K> => role.role === kind)
  const raft = (replica: number, set = '') => {
    const fails = id.startsWith('lonely') || (hasForeignTable && set !== '')
    const leads = replica === 1 && !fails && isListed(set)
    return { replica, role: leads ? 'leader' : 'follower', term: 1, leader: 1 }
  }
  return statusWith({
    nodeId: id,
    metrics: { arbiter_state_lost: hasForeignTable ? 1 : 0 },
    pid: process.pid,
    bootId: process.pid,
    state: 'running',
    epoch: epoch(),
    cluster: config.cluster.name,
    routers: rolesOf('router').map(({ set, replica }) => ({ set, raft: raft(replica, set) })),
    arbiters: rolesOf('arbiter').map(({ replica }) => ({ raft: raft(replica) }))
  })
}

function bootIdOf(nodeId: string): number {
  try {
    return Number(readFileSync(bootFile(nodeId), 'utf8'))
  } catch {
    return 0
  }
}

function table({ sets, nodes }: ClusterConfig) {
  const entries = nodes.flatMap(({ id: nodeId, roles }) =>
    roles.map(role => ({ role, nodeId, bootId: bootIdOf(nodeId), state: 'up' }))
  )
  const pick = (kind: string, set: string) =>
    entries
      .filter(({ role }) => role.role === kind && 'set' in role && role.set === set)
      .map(({ role, ...entry }) => ({
        ...entry,
        id: 'id' in role ? role.id : '',
        replicaId: 'replica' in role ? role.replica : 0,
        clientAddresses: []
      }))
  return {
    clusterId: '00000000000a',
    epoch: epoch(),
    runs: [],
    moves: [],
    grey: [],
    tenants: [],
    level: 1,
    arbiters: [],
    sets: sets
      .filter(({ id: set }) => isListed(set))
      .map(({ id: set }) => ({
        id: set,
        state: 'active',
        transfers: pick('transfer', set),
        logics: pick('logic', set),
        routers: pick('router', set)
      }))
  }
}
