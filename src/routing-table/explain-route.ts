import { RingsetError } from '@ringset/base'
import { type CanaryMatch, CanaryRules } from './canary-rules.ts'
import { pinName, pinnedSlots, pinnersOf, pinsOf } from './pins.ts'
import { rangeOf, slotTotal } from './slot-of.ts'
import type { Pin, ProcessEntry, Tenant } from './table.ts'
import type { TableView } from './table-view.ts'

export interface RouteExplanation {
  readonly slot: number
  readonly slotCount: number
  /** Ownership epoch of the slot. */
  readonly slotEpoch: number
  /** The current owner of the slot. */
  readonly setId: string
  /** The set that the slot is pinned to, if any. */
  readonly pinnedTo: string | undefined
  /** The uids whose pins keep the slot in its set. */
  readonly pinnedBy: readonly string[]
  /** The tenant whose prefix matches the uid, if any. */
  readonly tenant: Tenant | undefined
  /** Whether a tenant pin keeps the slot in its set. */
  readonly tenantPinned: boolean
  /** The target of a move in progress; undefined if there is none. */
  readonly movingTo: string | undefined
  /** The matching rule of a canary release; undefined if there is none. */
  readonly grey: CanaryMatch | undefined
  /** Logic services of the set that are up and serve the uid. */
  readonly logics: readonly ProcessEntry[]
  /** False if no logic with the rule's version is up, so that other logics serve the user. */
  readonly asRuled: boolean
  /** The explanation, as one or two sentences without a full stop. */
  readonly why: string
}

/** Explains which set and logics serve a uid, and why. Throws NO_TABLE without a table. */
export function explainRoute(view: TableView, uid: string): RouteExplanation {
  const slot = view.slotOf(uid)
  const owner = view.owner(slot)
  const { table } = view
  if (table === undefined || owner === undefined) throw new RingsetError('NO_TABLE')
  const { setId, slotEpoch } = owner
  const rules = new CanaryRules(table.grey)
  const grey = rules.of(uid)
  const up = (view.set(setId)?.logics ?? []).filter(({ state }) => state === 'up')
  const fitting = up.filter(({ version }) => rules.fits(version, grey))
  const tenant = rangeOf(uid, table.tenants)
  const pins = pinsOf(table, slot)
  const route = {
    slot,
    slotCount: slotTotal(table),
    slotEpoch,
    setId,
    pinnedTo: pinnedSlots(table).get(slot),
    pinnedBy: pinnersOf(table, slot),
    tenant,
    tenantPinned: pins.some(({ match }) => match === 'tenant'),
    movingTo: view.move(slot)?.to,
    grey,
    logics: fitting.length > 0 ? fitting : up,
    asRuled: rules.none || fitting.length > 0
  }
  return { ...route, why: whyOf(route, pins) }
}

function whyOf(route: Omit<RouteExplanation, 'why'>, pins: readonly Pin[]): string {
  const { slot, slotEpoch, setId, pinnedTo, tenant, movingTo } = route
  const whose = tenant === undefined ? '' : `, 1 of ${tenant.count} of tenant ${tenant.id},`
  const parts = [`slot ${slot}${whose} belongs to set ${setId} since epoch ${slotEpoch}`]
  if (pins[0] !== undefined) {
    const others = pins.length > 1 ? ` and ${pins.length - 1} more` : ''
    parts.push(`it is pinned to set ${pinnedTo} by ${pinName(pins[0])}${others}`)
  }
  if (movingTo !== undefined) parts.push(`it is moving to set ${movingTo}`)
  return parts.join('; ')
}
