import type { RoutingTable } from '@ringset/routing-table'
import { creationOfStamp, isLeaked, type KeyStamp } from '@ringset/routing-table/access'
import type { StoredBot } from './records.ts'

type Stored = Pick<StoredBot, 'takenOver'>

/** The entry of the API key that has created a secret, unless the secret was taken over. */
export function sourceOf(table: RoutingTable | undefined, stored: Stored, stamp?: KeyStamp) {
  return stamp && !stored.takenOver?.stamps.includes(stamp)
    ? creationOfStamp(table, stamp)
    : undefined
}

/** Whether the API key that has created a secret has leaked, or is suspended. */
export function isDisabled(
  table: RoutingTable | undefined,
  stored: Stored,
  stamp?: KeyStamp
): boolean {
  return isLeaked(table, stamp) || sourceOf(table, stored, stamp)?.state === 'suspended'
}
