import { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { readCredential } from '@ringset/control/config'
import {
  ClusterControl,
  type ControlSource,
  changeOf,
  memberChanges
} from '@ringset/control/interface'
import { checkUid } from '@ringset/protocol'
import type { Database } from '@ringset/raft/storage'
import { explainRoute, featureLevels, hasLevel } from '@ringset/routing-table'
import type { ServiceContext } from '@ringset/services/foundation'
import type { AuditLog } from '@ringset/services/records'
import { archiveCalls } from '../backup/archive-calls.ts'
import type { BackupHandler } from '../backup/backup-handler.ts'
import { fileCalls } from '../backup/file-calls.ts'
import { revocationCalls } from '../backup/revocation-calls.ts'
import { drillCalls } from '../faults/drill-calls.ts'
import type { History } from '../monitor/history.ts'
import type { NodeParts } from '../node-parts.ts'
import type { NodeRoles } from '../roles.ts'
import type { EventExports } from '../services/event-exports.ts'
import { measureSettings } from './deleting-settings.ts'
import { DrainHandler } from './drain-handler.ts'
import { eraseReplica } from './erase-replica.ts'
import { eventCalls } from './event-calls.ts'
import { explainGateways } from './explain-gateways.ts'
import { KeptTables } from './kept-tables.ts'
import { MaintenanceGuard } from './maintenance-guard.ts'
import type { NodeReport, Steering } from './node-report.ts'
import { RaftGroupOperator } from './raft-group-operator.ts'
import type { RouteHandler } from './route-handler.ts'
import { measureSlots } from './slot-sizes.ts'
import { TableHandler } from './table-handler.ts'
import { hopTraces, traceCalls } from './trace-calls.ts'

/** Poll interval of operations in progress. */
const pauseMs = 2
const auditPageEntries = 200
/** A node that takes longer to respond counts as unavailable when another node wants to stop. */
const peerTimeoutMs = 2_000

interface NodeServices {
  readonly routes: RouteHandler
  readonly backups: BackupHandler
  readonly exports: EventExports
  readonly history: History
  readonly database: Database
  readonly audit: AuditLog
  context(): Promise<ServiceContext>
}

/** The implementation of this node's control interface. */
export function nodeControlSource(
  parts: NodeParts,
  roles: NodeRoles,
  { routes, backups, exports, history, database, audit, context }: NodeServices,
  report: NodeReport,
  steering: Steering
): ControlSource {
  const tables = new KeptTables(parts.keeper)
  parts.network.onTable = arrival => tables.arrived(arrival)
  const drains = new DrainHandler(parts, roles.transfers)
  const changes = new TableHandler(parts, roles.arbiters[0]?.role)
  const guard = guardOf(parts, report, changes, steering)
  return {
    ...backups.calls,
    ...fileCalls(parts, routes),
    status: async ({ isBrief }) => guard.reported(report.status(isBrief)),
    checkPromises: () => parts.promises.checkNow().then(() => ({})),
    eraseReplica: ({ set }) => eraseReplica(parts, database, set).then(() => ({})),
    sight: () => report.sight(),
    readHistory: async ({ afterMs }) => ({
      points: history.after(afterMs),
      slotShares: history.slotShares()
    }),
    ...traceCalls(roles),
    traceHops: hopTraces(parts.network),
    listTables: request => tables.list(request),
    table: request => tables.read(request),
    route: ({ uid }) => routeOf(parts, routes, uid),
    explainGateways: question => explainGateways(parts, roles.loads, question),
    ...archiveCalls(parts, routes),
    ...eventCalls(parts, routes, exports),
    ...stopCalls(guard, steering),
    ...groupCalls(parts, roles),
    drainTransfer: async command => ({ changed: drains.drain(command) }),
    undrainTransfer: async command => drains.undrain(command),
    drainZone: async ({ zone, nodes }) => ({
      epoch: await changes.changeZone('drain', zone, nodes)
    }),
    undrainZone: async ({ zone }) => ({ epoch: await changes.changeZone('undrain', zone, []) }),
    permitLevel: async ({ level }) => {
      changes.permitLevel(level)
      return {}
    },
    placeReplica: async place => {
      await changes.place(place)
      return {}
    },
    recoverArbiters: async command => ({ epoch: await changes.recover(command) }),
    resumeSets: async command => ({ epoch: await changes.resumeSets(command) }),
    serveUnchecked: async ({ set }) => {
      const router = roles.routers.find(({ setId }) => setId === set)
      if (router === undefined) throw noReplica(set)
      router.role.serveUnchecked()
      parts.runner.wake(router.role)
      return {}
    },
    moveSlots: async command => ({ epoch: await changes.move(command) }),
    abortMoves: async ({ slots }) => ({ epoch: await changes.abort(slots) }),
    changeSet: async command => ({ epoch: await changes.changeSet(command) }),
    addPin: command => changes.pins.pin(command),
    removePin: command => changes.pins.unpin(command),
    changeTenant: command => changes.pins.changeTenant(command),
    visitTenant: async request => {
      const { visitTenant } = await import('@ringset/services/team')
      return await visitTenant(await context(), request)
    },
    setGrey: command => changes.pins.setGrey(command),
    setStableVersions: request => changes.setStableVersions(request),
    undoGrey: request => changes.undoGrey(request),
    changeMaintenanceLease: request => changes.changeLease(request),
    renewMaintenanceLease: request => guard.renewLease(request),
    confirmLease: id => guard.confirmLease(id),
    getSettings: async () => changes.settings.get(),
    getSettingsHistory: async () => changes.settings.history(),
    changeSettings: request => changes.settings.change(request),
    measureSlots: request => measureSlots(parts, roles, request),
    measureDeletion: request => measureSettings(parts, roles, request),
    setApiKeyScopes: async key => ({ epoch: await changes.setKeyScopes(key) }),
    addApiKey: async key => ({ epoch: await changes.addKey(key) }),
    revokeApiKey: async ({ hash }) => ({ epoch: await changes.revokeKey(hash) }),
    changeCreation: async request => ({ epoch: await changes.changeCreation(request) }),
    revokeLeakedKey: async leak => ({ epoch: await changes.revokeLeakedKey(leak) }),
    listAuditLog: ({ after }) => audit.list(auditPageEntries, after || undefined),
    takeOver: async () => ({ epoch: await changes.takeOver() }),
    changeAccess: async request => ({ epoch: await changes.changeAccess(request) }),
    ...revocationCalls(parts, roles, { database, table: changes, context }),
    ...drillCalls(parts, steering)
  }
}

function guardOf(
  { keeper, secrets }: NodeParts,
  report: NodeReport,
  changes: TableHandler,
  steering: Steering
): MaintenanceGuard {
  return new MaintenanceGuard({
    status: () => report.status(true),
    table: () => keeper.view().table,
    connect: () =>
      new ClusterControl({
        nodes: report.status(true).nodes,
        credential: readCredential(secrets.credentialFile),
        timeoutMs: peerTimeoutMs,
        follow: true
      }),
    renewHere: id => changes.renewLease(id),
    stop: (graceful, restart) => steering.stop(graceful, restart)
  })
}

function stopCalls(
  guard: MaintenanceGuard,
  steering: Steering
): Pick<ControlSource, 'stop' | 'stopIfSafe' | 'checkStop'> {
  return {
    stop: async ({ graceful, restart }) => {
      if (restart && !steering.supervised) throw new RingsetError('NOT_SUPERVISED')
      steering.stop(graceful, restart)
      return {}
    },
    stopIfSafe: request => guard.stopIfSafe(request).then(() => ({})),
    checkStop: request => guard.checkStop(request).then(() => ({}))
  }
}

/** The calls to the leader of one Raft group. */
function groupCalls(
  parts: NodeParts,
  roles: NodeRoles
): Pick<ControlSource, 'transferLeadership' | 'compareReplicas' | 'changeReplica'> {
  return {
    transferLeadership: async ({ set, to }) => operatorOf(parts, roles, set).handOver(to),
    compareReplicas: async ({ set, pass, chosen }) => {
      if (chosen !== undefined && !hasLevel(parts.keeper.view().table, featureLevels.disputes)) {
        throw new RingsetError('FEATURE_DISABLED', 'choosing a replica needs cluster version 6.0')
      }
      return operatorOf(parts, roles, set).compare(pass, chosen)
    },
    changeReplica: async ({ set, replica, change }) =>
      operatorOf(parts, roles, set).change(changeOf(memberChanges, change), replica)
  }
}

function noReplica(set: string): RingsetError {
  return new RingsetError('UNSUPPORTED', 'this node has no replica of that group', { set })
}

/** @param set the set id, or an empty string for the arbiter group. */
function operatorOf(
  { clock, runner }: NodeParts,
  roles: NodeRoles,
  set: string
): RaftGroupOperator {
  const group = set === '' ? roles.arbiters[0] : roles.routers.find(({ setId }) => setId === set)
  if (group === undefined) throw noReplica(set)
  return new RaftGroupOperator(group.replica, {
    nowMs: clock.nowMs,
    pause: () => pause(pauseMs),
    wake: () => runner.wake(group.role)
  })
}

async function routeOf(parts: NodeParts, handler: RouteHandler, uid: string) {
  checkUid(uid)
  const view = parts.keeper.view()
  const route = explainRoute(view, uid)
  const { setId } = route
  const user = await handler.lookup(uid).catch(error => {
    if (error.code !== 'SET_UNAVAILABLE') throw error
  })
  const { routes = [], bannedSinceMs = 0, notBeforeMs = 0 } = user || {}
  const leader = view
    .set(setId)
    ?.routers.find(({ replicaId }) => replicaId === handler.leaderOf(setId))
  return {
    uid,
    ...(!user && { unavailable: true }),
    slot: route.slot,
    slotCount: route.slotCount,
    slotEpoch: route.slotEpoch,
    set: setId,
    why: route.why,
    pinnedTo: route.pinnedTo ?? '',
    pinnedBy: [...route.pinnedBy],
    movingTo: route.movingTo ?? '',
    tenant: route.tenant?.id ?? '',
    tenantPinned: route.tenantPinned,
    version: route.grey?.version ?? '',
    rule: route.grey?.by ?? '',
    logics: route.logics.map(({ id, nodeId, version }) => ({ id, node: nodeId, version })),
    asRuled: route.asRuled,
    leader: leader?.nodeId ?? '',
    epoch: view.epoch,
    bannedSinceMs,
    notBeforeMs,
    online: routes.map(({ deviceId, class: deviceClass, transferId, connId, sinceMs }) => ({
      deviceId,
      class: deviceClass,
      transfer: transferId,
      connId,
      sinceMs
    }))
  }
}
