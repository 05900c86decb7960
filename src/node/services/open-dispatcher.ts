import { shareDescriptors } from '@ringset/control/machine'
import {
  type ApiFiles,
  type ApiPorts,
  Dispatcher,
  type MethodTable,
  SyncDevices
} from '@ringset/services/api'
import type { Forwarder, ServiceContext } from '@ringset/services/foundation'
import type { AuditLog } from '@ringset/services/records'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'

/** A `Sync` device takes up to two descriptors. A third is left for other clients. */
const descriptorsPerDevice = 3

export function openDispatcher(
  parts: NodeParts,
  routes: RouteHandler,
  context: ServiceContext,
  { audit, forwarder, methods }: { audit: AuditLog; forwarder: Forwarder; methods: MethodTable }
): Dispatcher {
  const { node, secrets, config, bootId } = parts
  const descriptors = shareDescriptors(config.nodes.length).clients
  const devicesMax = () =>
    Math.min(config.limits.connectionsPerTransfer, descriptors / descriptorsPerDevice)
  let files: Promise<ApiFiles> | undefined
  const ports: ApiPorts = {
    ...context,
    devices: new SyncDevices(context, { forwarder, bootId, devicesMax }),
    askGateway: (...request) => routes.gateways.ask(...request),
    tokenKeys: secrets.tokenKeys,
    files: () => {
      files ??= import('./open-files.ts').then(({ apiFiles }) => apiFiles(parts, routes, context))
      return files
    }
  }
  const confirmKeys = () => routes.confirmTable()
  const recordRequest = parts.requestLog.record
  return new Dispatcher(ports, {
    nodeId: node.id,
    methods,
    audit,
    confirmKeys,
    recordRequest,
    refuseIfIsolated: parts.isolation.refuse
  })
}
