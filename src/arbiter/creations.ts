import { oneOf, struct, type ValueOf } from '@ringset/base/encoding'
import type { RoutingTable } from '@ringset/routing-table'
import {
  type Creation,
  creationField,
  creationStates,
  creationsMax,
  findCreation,
  keyIdOf
} from '@ringset/routing-table/access'
import type { KeyRefusal } from './api-keys.ts'

const changes = ['assign', 'restrict', 'lift'] as const

/**
 * - `assign` stores the entry as it is.
 * - `restrict` only takes access away, and never postpones a suspension.
 * - `lift` makes it active.
 *
 * The last two have no effect once another administrator has taken the creation over.
 */
export const creationChange = struct({
  change: oneOf(changes),
  creation: creationField
})
export type CreationChange = ValueOf<typeof creationChange>

/** Checks a change that came through the control interface. */
export function isCreationChange({ change, creation }: CreationChange): boolean {
  const { kind, id, name, creator, state } = creation
  return (
    changes.includes(change) &&
    ['key', 'sink'].includes(kind) &&
    creationStates.includes(state) &&
    [id, name, creator].every(text => Buffer.byteLength(text) <= 64)
  )
}

/** Returns the same object if the change has no effect. */
export function withCreation(
  table: RoutingTable,
  command: CreationChange
): RoutingTable | KeyRefusal {
  const { creations = [] } = table
  const before = findCreation(table, command.creation.kind, command.creation.id)
  const after = before === undefined ? command.creation : merged(before, command)
  const isSame = Object.entries(after).every(
    ([field, value]) => before && Reflect.get(before, field) === value
  )
  if (isSame) return table
  if (before !== undefined)
    return { ...table, creations: creations.map(one => (one === before ? after : one)) }
  if (creations.length < creationsMax) return { ...table, creations: [...creations, after] }
  const obsolete = creations.find(one => isObsolete(table, one))
  if (obsolete === undefined) return 'tooManyKeys'
  return { ...table, creations: [...creations.filter(one => one !== obsolete), after] }
}

function merged(before: Creation, { change, creation }: CreationChange): Creation {
  if (change === 'assign') return creation
  if (before.creator !== creation.creator) return before
  if (change === 'lift') return { ...before, state: 'active', suspendsAtMs: 0 }
  const rank = Math.max(...[before, creation].map(({ state }) => creationStates.indexOf(state)))
  const suspendsAtMs = Math.min(
    before.suspendsAtMs || Number.POSITIVE_INFINITY,
    creation.suspendsAtMs
  )
  return { ...before, state: creationStates[rank]!, suspendsAtMs }
}

/** The entry of a revoked key is needed while it suspends what the key has created. */
function isObsolete(
  { apiKeys = [], settings }: RoutingTable,
  { kind, id, state }: Creation
): boolean {
  if (kind === 'sink') return !settings?.values.some(({ json }) => json.includes(id))
  return state === 'active' && !apiKeys.some(({ hash }) => keyIdOf(hash) === id)
}
