import { isFrom, pushEndpoint } from '@ringset/core/protocol/endpoint.ts'
import { answer } from '@ringset/core/protocol/packets/packet.ts'
import { isProduction } from '@ringset/core/protocol/table/lineage.ts'
import type { NodeContext } from '@ringset/server/host/node-context.ts'
import type { ServiceContext } from '@ringset/server/services/foundation/context/context.ts'
import type { EntryService } from '@ringset/server/services/foundation/routes/service.ts'
import { PushService } from './push.ts'
import { addQuietRoutes } from './quiet-hours-routes.ts'

/** Push notifications. The entry points of a node share one sender, to which the leaders send. */
export function pushService({ directory }: ServiceContext, node: NodeContext): EntryService {
  let service: PushService | undefined
  const { config, clock, log, metrics } = node
  return entry => {
    service ??= listen(
      node,
      new PushService(
        {
          config,
          clock,
          log,
          metrics,
          nameOf: uid => directory.displayName(uid),
          isProduction: () => isProduction(node.table().table),
          reread: async ref => (await node.call(ref.uid, 'NOTIFICATION_READ', ref)).notification
        },
        entry
      )
    )
    service.serve(entry)
    addQuietRoutes(entry)
  }
}

function listen(node: NodeContext, service: PushService): PushService {
  node.serve(pushEndpoint(node.nodeId), (from, received) => {
    if (received.kind !== 'WEB_PUSH' || !isFrom(from, 'router')) return undefined
    return answer(received, 'WEB_PUSH_OK', { backlog: service.notify(received.payload.items) })
  })
  return service
}
