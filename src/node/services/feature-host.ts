import type { Forwarder } from '@ringset/services/foundation'
import type { LocalRouter, NodeContext } from '#host/node-context.ts'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'
import type { NodeRoles } from '../roles.ts'

const ignore = (): void => {}

/** Gives features their access to this node. */
export function openNodeContext(
  parts: NodeParts,
  routes: RouteHandler,
  forwarder: Forwarder
): NodeContext {
  const { bootId, clock, config, keeper, log, metrics, network, node, runner } = parts
  return {
    nodeId: node.id,
    bootId,
    config,
    clock,
    log,
    metrics,
    forwarder,
    background: runner.budget,
    records: routes.records,
    budgets: routes.budgets,
    table: () => keeper.view(),
    call: (name, kind, payload) => routes.call(name, kind, payload),
    callSet: routes.callSet,
    serve(endpoint, onPacket) {
      network.addLocal(endpoint)
      runner.add(endpoint, {
        start: ignore,
        tick: ignore,
        onPeer: ignore,
        onTable: ignore,
        flush: ignore,
        stopping: () => true,
        onPacket(from, packet) {
          const answer = onPacket(from, packet)
          if (answer !== undefined) network.send(endpoint, from, answer)
        }
      })
    }
  }
}

/** Returns the functions that the node must call every second. */
export async function observeRouters(
  { features }: NodeParts,
  { routers }: NodeRoles,
  node: NodeContext
): Promise<(() => void)[]> {
  if (routers.length === 0) return []
  const views = routers.map(
    ({ setId, role, replica, store }): LocalRouter => ({
      setId,
      figures: role.figures(),
      ledTerm: () => (replica.leading() ? replica.term() : 0),
      estimateBytes: (firstKey, lastKey) => store.estimateBytes(firstKey, lastKey)
    })
  )
  return await Promise.all(features.flatMap(feature => feature.observeRouters?.(views, node) ?? []))
}
