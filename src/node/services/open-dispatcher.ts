import { SmsGateway } from '../../services/adapters/sms/sms-gateway.ts'
import { Dispatcher } from '../../services/api/dispatcher.ts'
import type { ApiFiles, ApiPorts } from '../../services/api/method.ts'
import { CallStore } from '../../services/features/calls/call-store.ts'
import type { AuditLog } from '../../services/foundation/audit/audit-log.ts'
import type { ServiceContext } from '../../services/foundation/context/context.ts'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'

export function openDispatcher(
  parts: NodeParts,
  routes: RouteHandler,
  context: ServiceContext,
  audit: AuditLog
): Dispatcher {
  const { node, secrets } = parts
  let files: Promise<ApiFiles> | undefined
  const ports: ApiPorts = {
    ...context,
    calls: new CallStore(context),
    sms: new SmsGateway(parts.config, routes.records, parts.clock.wallMs),
    tokenKeys: secrets.tokenKeys,
    files: () => {
      files ??= import('./open-files.ts').then(({ apiFiles }) => apiFiles(parts, routes, context))
      return files
    }
  }
  const confirmKeys = () => routes.confirmTable()
  return new Dispatcher(ports, { nodeId: node.id, audit, confirmKeys })
}
