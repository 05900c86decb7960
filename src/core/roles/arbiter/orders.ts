import {
  bool,
  type Field,
  hundredths,
  list,
  oneOf,
  struct,
  text,
  uint,
  variant
} from '#base/fields.ts'
import type { GreyRule, Placement, RoutingTable } from '#protocol/table/table.ts'
import { tableLimits } from '#protocol/table/table-rules.ts'
import { type RuleRefusal, withoutRules, withRule } from './grey.ts'
import { type Pinned, type PinRefusal, withoutPin, withPin } from './pins.ts'
import {
  type TenantRefusal,
  withoutTenant,
  withPlacement,
  withSettledSplit,
  withTenant
} from './tenants/tenants.ts'

/**
 * Operator commands that affect user routing: which tenants exist, which sets serve a user or a
 * tenant, and which users are routed to a canary version.
 */
export type Order =
  | ({ readonly type: 'pin'; readonly setId: string } & Pinned)
  | ({ readonly type: 'unpin' } & Pinned)
  | { readonly type: 'grey'; readonly rule: GreyRule }
  /** An empty `version` matches all rules. */
  | { readonly type: 'ungrey'; readonly version: string }
  | TenantOrder

export type TenantOrder =
  | { readonly type: 'addTenant'; readonly id: string; readonly prefix: string }
  | { readonly type: 'removeTenant'; readonly id: string }
  | { readonly type: 'settleSplit'; readonly prefix: string; readonly changedEpoch: number }
  | ({ readonly type: 'placeTenant' } & Placement)

export type OrderRefusal = PinRefusal | RuleRefusal | TenantRefusal

const { idBytes, pinBytes, versionBytes, greyNames } = tableLimits
const pinned = { match: oneOf(['uid', 'tenant']), value: text(pinBytes) }
const names = list(text(pinBytes), greyNames)
const version = text(versionBytes)
const rule = struct({ version, percent: hundredths(), uids: names, prefixes: names })
const id = text(idBytes)
const prefix = text(tableLimits.tenantPrefixBytes)
export const orderField = variant(
  {
    pin: struct({ ...pinned, setId: id }),
    unpin: struct(pinned),
    grey: struct({ rule }),
    ungrey: struct({ version }),
    addTenant: struct({ id, prefix }),
    removeTenant: struct({ id }),
    settleSplit: struct({ prefix, changedEpoch: uint() }),
    placeTenant: struct({ tenant: id, sets: list(id, tableLimits.sets), isExclusive: bool() })
  },
  { addTenant: 12, removeTenant: 13, settleSplit: 14, placeTenant: 15 }
) as Field<Order>

/**
 * Applies an operator command to the table. Returns the same object if nothing changes.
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
    case 'addTenant':
      return withTenant(table, order, epoch)
    case 'removeTenant':
      return withoutTenant(table, order.id, epoch)
    case 'settleSplit':
      return withSettledSplit(table, order)
    case 'placeTenant':
      return withPlacement(table, order)
  }
}

/** The key under which a command is queued. It replaces a queued command with the same key. */
export function subjectOf(order: Order): string {
  switch (order.type) {
    case 'pin':
    case 'unpin':
      return `${order.match}/${order.value}`
    case 'grey':
      return `grey/${order.rule.version}`
    case 'ungrey':
      return `grey/${order.version}`
    case 'addTenant':
    case 'removeTenant':
      return `existence/${order.id}`
    case 'settleSplit':
      return `split/${order.prefix}`
    case 'placeTenant':
      return `placement/${order.tenant}`
  }
}
