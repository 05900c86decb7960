import type { ClusterConfig } from '@ringset/control/config'
import type { RoutingTable } from '@ringset/routing-table'
import { findCreation } from '@ringset/routing-table/access'

/** Whether an operator has paused a sink, or it is suspended because its creator has left. */
export function isSinkPaused(
  { events }: ClusterConfig,
  table: RoutingTable | undefined,
  id: string
): boolean {
  const record = events.webhooks.find(webhook => webhook.id === id)?.record
  const isSuspended = record && findCreation(table, 'sink', record)?.state === 'suspended'
  return isSuspended || events.paused.includes(id)
}
