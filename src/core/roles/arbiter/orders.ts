import { type Field, hundredths, list, oneOf, struct, text, variant } from '#base/fields.ts'
import type { GreyRule, RoutingTable } from '#protocol/table/table.ts'
import { tableLimits } from '#protocol/table/table-rules.ts'
import { type RuleRefusal, withoutRules, withRule } from './grey.ts'
import { type Pinned, type PinRefusal, withoutPin, withPin } from './pins.ts'

/**
 * Orders of operators about users: which set serves a user or a tenant, and which users get logics
 * of a version.
 */
export type Order =
  | ({ readonly type: 'pin'; readonly setId: string } & Pinned)
  | ({ readonly type: 'unpin' } & Pinned)
  | { readonly type: 'grey'; readonly rule: GreyRule }
  /** With an empty `version`: all rules. */
  | { readonly type: 'ungrey'; readonly version: string }

export type OrderRefusal = PinRefusal | RuleRefusal

const { idBytes, pinBytes, versionBytes, greyNames } = tableLimits
const pinned = { match: oneOf(['uid', 'tenant']), value: text(pinBytes) }
const names = list(text(pinBytes), greyNames)
const version = text(versionBytes)
const rule = struct({ version, percent: hundredths(), uids: names, prefixes: names })
export const orderField = variant({
  pin: struct({ ...pinned, setId: text(idBytes) }),
  unpin: struct(pinned),
  grey: struct({ rule }),
  ungrey: struct({ version })
}) as Field<Order>

/**
 * The table after an order. Returns the same object when there is no change.
 * @param epoch of the new table.
 */
export function withOrder(
  table: RoutingTable,
  order: Order,
  epoch: number
): RoutingTable | OrderRefusal {
  switch (order.type) {
    case 'pin':
      return withPin(table, order, order.setId, epoch)
    case 'unpin':
      return withoutPin(table, order)
    case 'grey':
      return withRule(table, order.rule)
    case 'ungrey':
      return withoutRules(table, order.version)
  }
}

/** The subject of an order: of two orders in one entry, the later one counts. */
export function subjectOf(order: Order): string {
  if (order.type === 'grey') return `grey/${order.rule.version}`
  return order.type === 'ungrey' ? `grey/${order.version}` : `${order.match}/${order.value}`
}
