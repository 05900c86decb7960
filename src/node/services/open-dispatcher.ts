import { Dispatcher } from '../../services/api/dispatcher.ts'
import type { ApiPorts } from '../../services/api/method.ts'
import type { AuditLog } from '../../services/audit/audit-log.ts'
import type { Directory } from '../../services/directory/directory.ts'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'
import { teamPorts } from './team-ports.ts'

export function openDispatcher(
  parts: NodeParts,
  routes: RouteHandler,
  directory: Directory,
  audit: AuditLog
): Dispatcher {
  const { clock, log, metrics, node, secrets } = parts
  let addressOf: ApiPorts['fileAddress'] | undefined
  const ports: ApiPorts = {
    ...teamPorts(parts, routes, directory),
    clock,
    tokenKeys: secrets.tokenKeys,
    fileAddress: async (session, id) => {
      const { backendAddresses } = await import('./open-files.ts')
      addressOf ??= backendAddresses(parts, routes)
      return await addressOf(session, id)
    }
  }
  const confirmKeys = () => routes.confirmTable()
  return new Dispatcher(ports, { nodeId: node.id, audit, log, metrics, confirmKeys })
}
