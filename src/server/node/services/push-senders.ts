import { type EndpointId, isFrom, pushEndpoint } from '@ringset/core/protocol/endpoint.ts'
import { answer, type Packet } from '@ringset/core/protocol/packets/packet.ts'
import { isProduction } from '@ringset/core/protocol/table/lineage.ts'
import { PushService } from '#services/features/push/push.ts'
import type { EntryService } from '#services/foundation/routes/service.ts'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'

/** Push notifications. The entry points of a node share one sender, to which the leaders send. */
export function pushService(
  parts: NodeParts,
  routes: RouteHandler,
  nameOf: (uid: string) => Promise<string>
): EntryService {
  let service: PushService | undefined
  const { config, clock, log, metrics } = parts
  return context => {
    service ??= listen(
      parts,
      new PushService(
        {
          config,
          clock,
          log,
          metrics,
          nameOf,
          isProduction: () => isProduction(parts.keeper.view().table),
          reread: async ref => (await routes.call(ref.uid, 'NOTIFICATION_READ', ref)).notification
        },
        context
      )
    )
    service.serve(context)
  }
}

function listen({ node, network, runner }: NodeParts, service: PushService): PushService {
  const self = pushEndpoint(node.id)
  const onPacket = (from: EndpointId, received: Packet): void => {
    if (received.kind !== 'WEB_PUSH' || !isFrom(from, 'router')) return
    const backlog = service.notify(received.payload.items)
    network.send(self, from, answer(received, 'WEB_PUSH_OK', { backlog }))
  }
  const ignore = (): void => {}
  network.addLocal(self)
  runner.add(self, {
    start: ignore,
    tick: ignore,
    onPeer: ignore,
    onTable: ignore,
    flush: ignore,
    onPacket,
    stopping: () => true
  })
  return service
}
