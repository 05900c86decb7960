import {
  bool,
  list,
  optional,
  struct,
  text,
  uint,
  type ValueOf,
  variant
} from '@ringset/base/encoding'
import {
  type Cutoff,
  findTenant,
  modeOf,
  ownersOf,
  type RoutingTable
} from '@ringset/routing-table'
import { hasSlot, isClosed, slotSetOf, suspendedTenant } from '@ringset/routing-table/access'

/** An operator command that closes or reopens slots, or adds a sign-out cutoff. */
export const accessCommand = variant({
  /** Closes the slots that these sets currently own, or the whole cluster if `sets` is empty. */
  close: struct({ sets: list(text(64)), sinceMs: optional(uint()) }),
  /** Lifts the closure with this epoch, which is the one the operator reviewed. */
  open: struct({ epoch: uint(), voidsSignIns: bool() }),
  /** Signs out all users of a tenant, or of the whole cluster if no tenant is specified. */
  signOut: struct({ tenant: optional(text(64)) })
})
export type AccessCommand = ValueOf<typeof accessCommand>

/** Suspends or resumes a tenant by its prefix, because a restored table may lack the tenant. */
export const suspension = struct({ tenant: suspendedTenant, isSuspended: bool() })
export type Suspension = ValueOf<typeof suspension>

/** Maximum number of recovery cutoffs in the table. Beyond it, the two oldest are merged. */
const recoveryCutoffsMax = 4

/**
 * Applies an access command to the table. Returns the same object if nothing changes.
 * @param atMs the leader's wall-clock time.
 * @param epoch the epoch of the new table.
 */
export function withAccessCommand(
  table: RoutingTable,
  { request, atMs }: { readonly request: AccessCommand; readonly atMs: number },
  epoch: number
): RoutingTable | 'unknownTenant' {
  if (request.type === 'close') return withClosure(table, request.sets, request.sinceMs, epoch)
  if (request.type === 'open') {
    if (table.closure?.epoch !== request.epoch) return table
    const { closure, ...open } = table
    if (!request.voidsSignIns) return open
    return withCutoff(open, { prefix: '', slots: closure.slots, beforeMs: atMs, isVoid: true })
  }
  const tenant = findTenant(table, request.tenant ?? '')
  if (request.tenant !== undefined && tenant === undefined) return 'unknownTenant'
  return withCutoff(table, { prefix: tenant?.prefix ?? '', beforeMs: atMs, isVoid: false })
}

/** Suspends or resumes a tenant. Returns the same table object if nothing changes. */
export function withSuspension(
  table: RoutingTable,
  { tenant, isSuspended }: Suspension
): RoutingTable {
  const { suspended: before = [], ...rest } = table
  const others = before.filter(({ prefix }) => prefix !== tenant.prefix)
  const suspended = isSuspended ? [...others, tenant] : others
  if (suspended.length === before.length) return table
  return suspended.length === 0 ? rest : { ...rest, suspended }
}

/**
 * Closes a cluster that is about to take over. Even if it was opened as a trial, it is missing the
 * revocations that the production cluster has made since.
 */
export function closedForTakeover(table: RoutingTable, epoch: number): RoutingTable {
  const mode = modeOf(table)
  if (mode === 'production') return table
  return withClosure(table, [], mode === 'trial' ? table.origin?.backupAtMs : undefined, epoch)
}

/**
 * Closes the slots of these sets, or the whole cluster, and merges that with an earlier closure.
 */
function withClosure(
  table: RoutingTable,
  sets: readonly string[],
  newSinceMs: number | undefined,
  epoch: number
): RoutingTable {
  const { closure: earlier } = table
  const owners = ownersOf(table.runs)
  if (sets.length > 0 && !owners.some(owner => sets.includes(owner))) return table
  const isAffected = (slot: number): boolean =>
    sets.includes(owners[slot]!) || (earlier !== undefined && hasSlot(table, earlier.slots, slot))
  const slots = sets.length === 0 || isClosed(table) ? undefined : slotSetOf(table, isAffected)
  const times = earlier === undefined ? [newSinceMs] : [newSinceMs, earlier.sinceMs]
  const sinceMs = times.every(time => time !== undefined) ? Math.min(...times) : undefined
  return { ...table, closure: { slots, sinceMs, epoch } }
}

/** Adds a cutoff, and drops the cutoffs that it supersedes. Revoked credentials stay revoked. */
function withCutoff(table: RoutingTable, added: Cutoff): RoutingTable {
  const { cutoffs: before = [] } = table
  const isCovered = ({ prefix, isVoid }: Cutoff): boolean =>
    added.slots === undefined && isVoid === added.isVoid && prefix.startsWith(added.prefix)
  const beforeMs = latestOf([added, ...before.filter(isCovered)])
  const cutoffs = [...before.filter(cutoff => !isCovered(cutoff)), { ...added, beforeMs }]
  const ofRecoveries = cutoffs.filter(({ slots }) => slots !== undefined)
  if (ofRecoveries.length <= recoveryCutoffsMax) return { ...table, cutoffs }
  const oldest = ofRecoveries.slice(0, 2)
  const slots = slotSetOf(table, slot => oldest.some(cutoff => hasSlot(table, cutoff.slots, slot)))
  const merged = { ...added, slots, beforeMs: latestOf(oldest) }
  return { ...table, cutoffs: [merged, ...cutoffs.filter(cutoff => !oldest.includes(cutoff))] }
}

const latestOf = (cutoffs: readonly Cutoff[]): number =>
  Math.max(...cutoffs.map(({ beforeMs }) => beforeMs))
