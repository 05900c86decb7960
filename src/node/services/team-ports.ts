import { backendOf } from '../../services/api/method.ts'
import type { TeamPorts } from '../../services/features/team/team-ports.ts'
import { Accounts } from '../../services/foundation/accounts/accounts.ts'
import type { Directory } from '../../services/foundation/directory/directory.ts'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'

export function teamPorts(
  { config, clock, keeper }: NodeParts,
  routes: RouteHandler,
  directory: Directory
): TeamPorts {
  return {
    config,
    directory,
    records: routes.records,
    backend: backendOf(routes.link),
    accounts: new Accounts(routes.records, clock.wallMs),
    table: () => keeper.view(),
    request: (name, kind, payload) => routes.call(name, kind, payload)
  }
}
