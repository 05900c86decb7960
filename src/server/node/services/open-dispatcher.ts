import { shareDescriptors } from '#config/descriptors.ts'
import { SmsGateway } from '#services/adapters/sms/sms-gateway.ts'
import { Dispatcher } from '#services/api/dispatcher.ts'
import type { ApiFiles, ApiPorts } from '#services/api/method.ts'
import { SyncDevices } from '#services/api/sync/sync.ts'
import { CallStore } from '#services/features/calls/call-store.ts'
import { DialOuts } from '#services/features/calls/dial-outs.ts'
import type { AuditLog } from '#services/foundation/audit/audit-log.ts'
import type { ServiceContext } from '#services/foundation/context/context.ts'
import type { Forwarder } from '#services/foundation/devices/forwarder.ts'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'

/** A device of `Sync` takes up to two descriptors. The third one remains for other clients. */
const descriptorsPerDevice = 3

export function openDispatcher(
  parts: NodeParts,
  routes: RouteHandler,
  context: ServiceContext,
  audit: AuditLog,
  forwarder: Forwarder
): Dispatcher {
  const { node, secrets, config, bootId } = parts
  const descriptors = shareDescriptors(config.nodes.length).clients
  const devicesMax = () =>
    Math.min(config.limits.connectionsPerTransfer, descriptors / descriptorsPerDevice)
  let files: Promise<ApiFiles> | undefined
  const calls = new CallStore(context)
  const ports: ApiPorts = {
    ...context,
    calls,
    dialOuts: new DialOuts(context, calls),
    sms: new SmsGateway(parts.config, routes.records, parts.clock.wallMs),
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
  return new Dispatcher(ports, { nodeId: node.id, audit, confirmKeys, recordRequest })
}
