/*
 * The rules of the routing table that apply to many users at once.
 *
 * A user's own bans and sign-outs are rows in the user's set. Writing a row for each user of a
 * tenant would be slow, and rows are rolled back with their set. So the table holds what every port
 * can check without a request: the closure, which admits nobody, the cutoffs, which revoke all
 * sign-ins before a time, and the suspended tenants. `credentialRefusal` applies them.
 */

import { getOrInsert } from '@ringset/base/collections'
import { bool, list, optional, struct, text, uint } from '@ringset/base/encoding'
import { type SlotSpace, slotOfKey, slotTotal } from '../slot-of.ts'
import type { Closure, Cutoff, RoutingTable, SlotSet } from '../table.ts'

/** The part of a routing table that these rules need. */
export interface AccessRules
  extends SlotSpace,
    Pick<RoutingTable, 'suspended' | 'leakedKeys' | 'creations'> {
  /** Missing while all users are admitted. */
  readonly closure?: Closure | undefined
  /** The cutoffs in creation order. Absent if there are none. */
  readonly cutoffs?: readonly Cutoff[] | undefined
}

const slots = optional(struct({ total: uint(), bits: text(2 ** 14) }))
export const closureField = optional(struct({ slots, sinceMs: optional(uint()), epoch: uint() }))
export const cutoffsField = optional(
  list(struct({ prefix: text(64), slots, beforeMs: uint(), isVoid: bool() }))
)
export const suspendedTenant = struct({ id: text(64), prefix: text(64) })
export const suspendedField = optional(list(suspendedTenant))

/** Builds a bitmap of the slots for which `includes` returns true. */
export function slotSetOf(space: SlotSpace, includes: (slot: number) => boolean): SlotSet {
  const total = slotTotal(space)
  const digits = new Array<number>(Math.ceil(total / 4)).fill(0)
  for (let slot = 0; slot < total; slot++) {
    if (includes(slot)) digits[slot >> 2]! |= 1 << (slot & 3)
  }
  return { total, bits: digits.map(digit => digit.toString(16)).join('') }
}

/**
 * Whether a bitmap includes a slot; undefined stands for all slots. A slot created by a later split
 * is included if its users may have come from an included slot.
 */
export function hasSlot(space: SlotSpace, set: SlotSet | undefined, slot: number): boolean {
  if (set === undefined) return true
  const isSet = (one: number) => ((Number.parseInt(set.bits[one >> 2]!, 16) >> (one & 3)) & 1) === 1
  if (slot < set.total) return isSet(slot)
  for (let earlier = slot % space.slotCount; earlier < set.total; earlier += space.slotCount) {
    if (isSet(earlier)) return true
  }
  return false
}

/** Whether the slot of a user, a group or another owner of data is closed. */
export function isClosedTo(rules: AccessRules | undefined, name: string): boolean {
  return rules?.closure !== undefined && hasSlot(rules, rules.closure.slots, slotOfKey(name, rules))
}

/** Whether the whole cluster is closed, so that only the operator's certificate is admitted. */
export function isClosed(rules: Pick<AccessRules, 'closure'> | undefined): boolean {
  return rules?.closure !== undefined && rules.closure.slots === undefined
}

/** The suspended prefixes and their lengths, so that a check does not visit each of them. */
const suspendedPrefixes = new WeakMap<object, { prefixes: Set<string>; lengths: number[] }>()

/** Whether a uid, a group or a prefix belongs to a suspended tenant. */
export function isSuspended(rules: AccessRules | undefined, name: string): boolean {
  if (rules?.suspended === undefined) return false
  const { prefixes, lengths } = getOrInsert(suspendedPrefixes, rules.suspended, () => {
    const prefixes = new Set(rules.suspended!.map(({ prefix }) => prefix))
    return { prefixes, lengths: [...new Set([...prefixes].map(prefix => prefix.length))] }
  })
  return lengths.some(length => prefixes.has(name.slice(0, length)))
}

/** The cutoffs that revoke a credential issued to this user at this time. */
export function cutoffsOf(
  rules: AccessRules | undefined,
  uid: string,
  issuedAtMs: number
): Cutoff[] {
  if (rules?.cutoffs === undefined) return []
  return rules.cutoffs.filter(
    ({ prefix, slots, beforeMs }) =>
      issuedAtMs < beforeMs &&
      uid.startsWith(prefix) &&
      hasSlot(rules, slots, slotOfKey(uid, rules))
  )
}
