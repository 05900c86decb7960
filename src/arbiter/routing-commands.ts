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
} from '@ringset/base/encoding'
import {
  type CanaryRule,
  type Placement,
  type RoutingTable,
  tableLimits
} from '@ringset/routing-table'
import { type RuleRefusal, withoutRules, withRule } from './canary.ts'
import { type Pinned, type PinRefusal, withoutPin, withPin } from './pins.ts'
import {
  type TenantRefusal,
  withoutTenant,
  withPlacement,
  withSeparator,
  withSettledSplit,
  withTenant
} from './tenants.ts'

/**
 * Operator commands that affect user routing: which tenants exist, which sets serve a user or a
 * tenant, and which users are routed to a canary version.
 */
export type RoutingCommand =
  | ({ readonly type: 'pin'; readonly setId: string } & Pinned)
  | ({ readonly type: 'unpin' } & Pinned)
  | { readonly type: 'setCanary'; readonly rule: CanaryRule }
  /** An empty `version` matches all rules. */
  | { readonly type: 'removeCanary'; readonly version: string }
  | TenantCommand

export type TenantCommand =
  | { readonly type: 'addTenant'; readonly id: string; readonly prefix: string }
  | { readonly type: 'removeTenant'; readonly id: string }
  | { readonly type: 'settleSplit'; readonly prefix: string; readonly changedEpoch: number }
  | ({ readonly type: 'placeTenant' } & Placement)
  | { readonly type: 'separateTenants'; readonly separator: string }

export type RoutingRefusal = PinRefusal | RuleRefusal | TenantRefusal

const { idBytes, pinBytes, versionBytes, canaryNames } = tableLimits
const pinned = { match: oneOf(['uid', 'tenant']), value: text(pinBytes) }
const names = list(text(pinBytes), canaryNames)
const version = text(versionBytes)
const rule = struct({ version, percent: hundredths(), uids: names, prefixes: names })
const id = text(idBytes)
const prefix = text(tableLimits.tenantPrefixBytes)
export const routingCommandField = variant(
  {
    pin: struct({ ...pinned, setId: id }),
    unpin: struct(pinned),
    setCanary: struct({ rule }),
    removeCanary: struct({ version }),
    addTenant: struct({ id, prefix }),
    removeTenant: struct({ id }),
    settleSplit: struct({ prefix, changedEpoch: uint() }),
    placeTenant: struct({ tenant: id, sets: list(id, tableLimits.sets), isExclusive: bool() }),
    separateTenants: struct({ separator: prefix })
  },
  { addTenant: 12, removeTenant: 13, settleSplit: 14, placeTenant: 15, separateTenants: 16 }
) as Field<RoutingCommand>

/**
 * Applies an operator command to the table. Returns the same object if nothing changes.
 * @param epoch the epoch of the new table.
 */
export function withRoutingCommand(
  table: RoutingTable,
  request: RoutingCommand,
  epoch: number
): RoutingTable | RoutingRefusal {
  switch (request.type) {
    case 'pin':
      return withPin(table, request, request.setId, epoch)
    case 'unpin':
      return withoutPin(table, request)
    case 'setCanary':
      return withRule(table, request.rule)
    case 'removeCanary':
      return withoutRules(table, request.version)
    case 'addTenant':
      return withTenant(table, request, epoch)
    case 'removeTenant':
      return withoutTenant(table, request.id, epoch)
    case 'settleSplit':
      return withSettledSplit(table, request)
    case 'placeTenant':
      return withPlacement(table, request)
    case 'separateTenants':
      return withSeparator(table, request.separator)
  }
}

/**
 * The key under which a command is queued. A new command replaces a queued command with the same
 * key.
 */
export function subjectOf(request: RoutingCommand): string {
  switch (request.type) {
    case 'pin':
    case 'unpin':
      return `${request.match}/${request.value}`
    case 'setCanary':
      return `grey/${request.rule.version}`
    case 'removeCanary':
      return `grey/${request.version}`
    case 'addTenant':
    case 'removeTenant':
      return `existence/${request.id}`
    case 'settleSplit':
      return `split/${request.prefix}`
    case 'placeTenant':
      return `placement/${request.tenant}`
    case 'separateTenants':
      return 'separator'
  }
}
