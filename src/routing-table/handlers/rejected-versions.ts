import type { RejectedVersion, RoutingTable, StableVersion } from '../table.ts'
import { tableLimits, validRejectedVersion } from '../table-rules.ts'

type HandlerVersion = Pick<StableVersion, 'name' | 'version'>

/** A canary rollback. An empty name in `services` stands for all services. */
export interface Rejection {
  readonly version: string
  readonly services: readonly string[]
}

/** The service of a handler, which is the first word of its name: `orders` for `orders.cancel`. */
export const serviceOfHandler = (name: string): string => name.split('.', 1)[0]!

/** The wildcard service name, for a rejection that applies to all services. */
const allServices = ''

const covers = ({ service, version }: RejectedVersion, handler: HandlerVersion): boolean =>
  version === handler.version &&
  (service === allServices || service === serviceOfHandler(handler.name))

/** Whether an operator has rejected this version, and has not started another canary with it. */
export function isRejected(table: RoutingTable | undefined, handler: HandlerVersion): boolean {
  if (!table?.rejectedVersions?.some(entry => covers(entry, handler))) return false
  return !table.grey.some(rule => rule.version === handler.version)
}

/**
 * Removes the rule of a version and stores its rejection in one step, so that no gateway can
 * promote it in between. At the limit, the oldest rejections are dropped. Returns the same object
 * if nothing changes.
 */
export function withRejection(
  table: RoutingTable,
  { version, services }: Rejection
): RoutingTable | 'malformed' {
  const { rejectedVersions: known = [] } = table
  const added = [...new Set(services)]
    .filter(service => !known.some(entry => entry.service === service && entry.version === version))
    .map(service => ({ service, version }))
  const isBounded = services.length > 0 && services.length <= tableLimits.rejectedVersions
  if (!isBounded || !added.every(validRejectedVersion)) return 'malformed'
  const grey = table.grey.filter(rule => rule.version !== version)
  if (added.length === 0 && grey.length === table.grey.length) return table
  const rejectedVersions = [...known, ...added].slice(-tableLimits.rejectedVersions)
  return { ...table, grey, rejectedVersions }
}

/** Returns the table with the rejections removed for versions that have just become stable. */
export function withoutRejections(
  table: RoutingTable,
  promoted: readonly HandlerVersion[]
): RoutingTable {
  const kept = table.rejectedVersions?.filter(entry => !promoted.some(one => covers(entry, one)))
  return kept ? { ...table, rejectedVersions: kept.length > 0 ? kept : undefined } : table
}
