import { Accounts } from '../../services/accounts/accounts.ts'
import { Dispatcher } from '../../services/api/dispatcher.ts'
import { type ApiPorts, backendOf } from '../../services/api/method.ts'
import type { AuditLog } from '../../services/audit/audit-log.ts'
import type { Directory } from '../../services/directory/directory.ts'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'

export function openDispatcher(
  parts: NodeParts,
  routes: RouteHandler,
  directory: Directory,
  audit: AuditLog
): Dispatcher {
  const { config, clock, keeper, log, metrics, node, secrets } = parts
  let addressOf: ApiPorts['fileAddress'] | undefined
  const ports: ApiPorts = {
    config,
    clock,
    directory,
    tokenKeys: secrets.tokenKeys,
    backend: backendOf(routes.link),
    accounts: new Accounts(routes.records, clock.wallMs),
    table: () => keeper.view(),
    request: (name, kind, payload) => routes.call(name, kind, payload),
    fileAddress: async (session, id) => {
      const { backendAddresses } = await import('./open-files.ts')
      addressOf ??= backendAddresses(parts, routes)
      return await addressOf(session, id)
    }
  }
  const confirmKeys = () => routes.confirmTable()
  return new Dispatcher(ports, { nodeId: node.id, audit, log, metrics, confirmKeys })
}
