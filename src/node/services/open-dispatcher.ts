import { SmsGateway } from '../../services/adapters/sms/sms-gateway.ts'
import { Dispatcher } from '../../services/api/dispatcher.ts'
import type { ApiFiles, ApiPorts } from '../../services/api/method.ts'
import { CallStore } from '../../services/features/calls/call-store.ts'
import type { AuditLog } from '../../services/foundation/audit/audit-log.ts'
import type { Directory } from '../../services/foundation/directory/directory.ts'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'
import { botPorts } from './bot-ports.ts'

export function openDispatcher(
  parts: NodeParts,
  routes: RouteHandler,
  directory: Directory,
  audit: AuditLog
): Dispatcher {
  const { log, metrics, node, secrets } = parts
  let files: Promise<ApiFiles> | undefined
  const ports: ApiPorts = {
    ...botPorts(parts, routes, directory),
    calls: new CallStore({ ...botPorts(parts, routes, directory), log, metrics }),
    sms: new SmsGateway(parts.config, routes.records, parts.clock.wallMs),
    tokenKeys: secrets.tokenKeys,
    files: () => {
      files ??= import('./open-files.ts').then(({ apiFiles }) => apiFiles(parts, routes))
      return files
    }
  }
  const confirmKeys = () => routes.confirmTable()
  return new Dispatcher(ports, { nodeId: node.id, audit, log, metrics, confirmKeys })
}
