import { postSignal } from '../../roles/route/post-once.ts'
import type { BotPorts } from '../../services/features/bots/bots.ts'
import type { Directory } from '../../services/foundation/directory/directory.ts'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'
import { teamPorts } from './team-ports.ts'

export function botPorts(parts: NodeParts, routes: RouteHandler, directory: Directory): BotPorts {
  return {
    ...teamPorts(parts, routes, directory),
    clock: parts.clock,
    signal: payload => postSignal(routes.link.env, routes.link.route, payload)
  }
}
