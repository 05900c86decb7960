import type { Pinned, RoutingCommand } from '@ringset/arbiter'
import { type ErrorCode, RingsetError } from '@ringset/base'
import type { RequestOf, ResponseOf } from '@ringset/control/interface'
import { checkUid } from '@ringset/protocol'
import {
  type CanaryRule,
  pinNames,
  pinnedSlots,
  placementAgainst,
  placementText,
  type RoutingTable,
  slotsOfPin,
  type TableView,
  tableLimits,
  tenantNamed,
  tenantRules,
  tenantUnknown,
  validCanaryRule,
  validId,
  validPrefix
} from '@ringset/routing-table'

/** Executes a command. If it is refused, throws an error with the text from `textOf`, if any. */
type Carry = (
  command: RoutingCommand,
  textOf: (refusal: ErrorCode) => string | undefined
) => Promise<void>

/** Executes an operator's changes to pins, tenants and canary releases at this node's arbiter. */
export class PinHandler {
  readonly #view: () => TableView
  readonly #carry: Carry

  constructor(view: () => TableView, carry: Carry) {
    this.#view = view
    this.#carry = carry
  }

  async pin(request: RequestOf<'addPin'>): Promise<ResponseOf<'addPin'>> {
    const pinned = pinnedOf(request)
    const command: RoutingCommand = { type: 'pin', ...pinned, setId: request.set }
    return this.#change(command, table => !hasPin(table, pinned))
  }

  async unpin(request: RequestOf<'removePin'>): Promise<ResponseOf<'addPin'>> {
    const pinned = pinnedOf(request)
    return this.#change({ type: 'unpin', ...pinned }, table => {
      if (pinned.match === 'tenant') tenantNamed(table, pinned.value)
      return hasPin(table, pinned)
    })
  }

  async changeTenant(request: RequestOf<'changeTenant'>): Promise<ResponseOf<'changeTenant'>> {
    const { epoch } = await this.#change(tenantCommandOf(request), () => true)
    return { epoch }
  }

  async setGrey({
    version,
    hundredths,
    uids,
    prefixes
  }: RequestOf<'setGrey'>): Promise<ResponseOf<'addPin'>> {
    for (const uid of uids) checkUid(uid)
    const sorted = (names: readonly string[]) => [...new Set(names)].sort()
    const rule: CanaryRule = {
      version,
      percent: hundredths / 100,
      uids: sorted(uids),
      prefixes: sorted(prefixes)
    }
    if (!validCanaryRule(rule)) throw new RingsetError('USAGE', ruleText)
    return this.#change({ type: 'setCanary', rule }, ({ grey }) => {
      const known = grey.find(rule => rule.version === version)
      return JSON.stringify(inOrder(known)) !== JSON.stringify(inOrder(rule))
    })
  }

  /** @param version the version whose rule to remove, or an empty string to remove all rules. */
  async undoGrey(version: string): Promise<ResponseOf<'addPin'>> {
    return this.#change({ type: 'removeCanary', version }, ({ grey }) =>
      grey.some(rule => version === '' || rule.version === version)
    )
  }

  /** @param changes returns whether the command would change the given table. */
  async #change(
    command: RoutingCommand,
    changes: (table: RoutingTable) => boolean
  ): Promise<ResponseOf<'addPin'>> {
    const { table } = this.#view()
    if (table === undefined) throw new RingsetError('NO_TABLE')
    const changed = changes(table)
    await this.#carry(command, refusal =>
      commandRefusalText(refusal, command, this.#view().table ?? table)
    )
    return { epoch: this.#view().epoch, changed }
  }
}

const { versionBytes, canaryNames, canaryRules } = tableLimits
const ruleText = `a rule must have a version of at most ${versionBytes} bytes, 0 to 100 percent, and at most ${canaryNames} users and prefixes`

/** Describes a slot's pin for an error message. */
export function pinnedText(table: RoutingTable, slot: number, setId: string): string {
  const placement = placementAgainst(table, slot, setId)
  if (placement) return `slot ${slot} cannot be in ${setId}: ${placementText(placement)}`
  return `slot ${slot} is pinned to set ${pinnedSlots(table).get(slot)} by ${pinNames(table, slot)}`
}

function commandRefusalText(
  refusal: ErrorCode,
  command: RoutingCommand,
  table: RoutingTable
): string | undefined {
  if (command.type === 'setCanary' && refusal === 'OVERLOADED') {
    return `there are already ${canaryRules} rules`
  }
  if (command.type !== 'pin') return undefined
  const { setId } = command
  const slots = slotsOfPin(table, command)
  if (refusal === 'TENANT_UNKNOWN') return tenantUnknown(table, command.value).message
  if (refusal === 'SLOT_PINNED') {
    const pinned = pinnedSlots(table)
    const held = slots.find(
      slot => (pinned.get(slot) ?? setId) !== setId || placementAgainst(table, slot, setId)
    )
    return held === undefined ? undefined : pinnedText(table, held, setId)
  }
  if (refusal === 'SLOT_MOVING') {
    const away = table.moves.find(({ slot, to }) => slots.includes(slot) && to !== setId)
    return away && `slot ${away.slot} is moving to another set`
  }
  if (refusal === 'SET_UNKNOWN') {
    const known = table.sets.map(({ id }) => id).join(', ')
    return `there is no set ${setId}; the sets are ${known}`
  }
  return undefined
}

function tenantCommandOf(request: RequestOf<'changeTenant'>): RoutingCommand {
  const { change, tenant, prefix, sets, isExclusive, changedEpoch } = request
  if (change === 'separate' && validPrefix(prefix))
    return { type: 'separateTenants', separator: prefix }
  // Validate the prefix here, because an oversized string could not be written to the log.
  const hasPrefix = validPrefix(prefix) || change === 'place' || change === 'remove'
  if (![tenant, ...sets].every(validId) || sets.length > tableLimits.sets || !hasPrefix) {
    throw new RingsetError('USAGE', tenantRules)
  }
  if (change === 'add') return { type: 'addTenant', id: tenant, prefix }
  if (change === 'place') return { type: 'placeTenant', tenant, sets, isExclusive }
  if (change === 'remove') return { type: 'removeTenant', id: tenant }
  if (change === 'settle') return { type: 'settleSplit', prefix, changedEpoch }
  throw new RingsetError('USAGE', 'the change must be add, place, remove, settle or separate')
}

function pinnedOf({ uid, tenant }: RequestOf<'removePin'>): Pinned {
  if (tenant === '') {
    checkUid(uid)
    return { match: 'uid', value: uid }
  }
  if (uid !== '') throw new RingsetError('USAGE', 'a pin applies to a user or a tenant, not both')
  return { match: 'tenant', value: tenant }
}

function hasPin({ pins }: RoutingTable, { match, value }: Pinned): boolean {
  return pins.some(pin => pin.match === match && pin.value === value)
}

function inOrder(rule: CanaryRule | undefined): unknown {
  return rule && [rule.version, rule.percent, rule.uids, rule.prefixes]
}
