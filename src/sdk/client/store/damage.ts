/*
 * Recovery from a damaged store. The server has the messages and the list, so those are dropped.
 * Only the device has its sign-in and its outbox, so those are kept where they are readable.
 */
import { parseJson } from '@ringset/base/input'
import type { StoreDamage } from '../api.ts'
import { signInKey } from '../connection/sign-in.ts'
import { isReadableUnsent, unsentIdOf } from '../sending/unsent.ts'
import { isDamagedCount, positionKey, serverKey } from './device-state.ts'
import { keptPrefix } from './saved-state.ts'
import type { StoredValues } from './store.ts'

/** Marks the result of `salvage`: any value may be missing. */
const salvagedKey = 'salvaged'
const unsentCountKey = 'unsentCount'

const isUnsent = (key: string): boolean => unsentIdOf(key) !== undefined

/**
 * The entries for a store that writes all values as one JSON text. The owner, the sign-in and the
 * size of the outbox are written at both ends of the text, so that they survive damage to either
 * end.
 */
export function redundantEntries(values: StoredValues): (readonly [string, string])[] {
  if (!values.has(serverKey)) return [...values]
  const vital = new Map([...values].filter(([key]) => ['uid', serverKey, signInKey].includes(key)))
  vital.set(unsentCountKey, `${[...values.keys()].filter(isUnsent).length}`)
  return [...vital, ...[...values].filter(([key]) => !vital.has(key)), ...vital]
}

/** The rest of a JSON string after its opening quote. */
const stringRest = String.raw`[^"\\\0-\x1f]*(?:\\.[^"\\\0-\x1f]*)*"`
/** `"key":"value"` in an object, or `["key","value"]` in a list. */
const pairPattern = String.raw`[{,]("\w${stringRest}):("${stringRest})(?=[,}])|\[("\w${stringRest}),("${stringRest})\]`

/** Recovers the intact entries from JSON text that cannot be parsed as a whole. */
export function salvage(json: string): Map<string, string> {
  const values = new Map([[salvagedKey, '']])
  for (const match of json.matchAll(new RegExp(pairPattern, 'g'))) {
    const pair = parseJson<[string, string]>(`[${match[1] ?? match[3]},${match[2] ?? match[4]}]`)
    if (pair) values.set(...pair)
  }
  return values
}

function isDamaged(key: string, value: unknown): boolean {
  if (typeof value !== 'string' || key === salvagedKey) return true
  if (key === signInKey || key === serverKey) {
    return !Array.isArray(parseJson<{ gateways?: unknown }>(value)?.gateways)
  }
  return isUnsent(key) ? !isReadableUnsent(value) : isDamagedCount(key, value)
}

/** Returns the usable values, and a description of anything that was lost. */
export function repair(found: StoredValues): { values: Map<string, string>; damage?: StoreDamage } {
  const values = new Map([...found].filter(([key, value]) => !isDamaged(key, value)))
  if (values.size === found.size) return { values }
  const isSalvaged = found.has(salvagedKey)
  // If the owner is unknown, the secret and the outbox could leak to another server or user.
  const isOwnerLost = ['uid', serverKey].some(
    key => !values.has(key) && (isSalvaged || found.has(key))
  )
  for (const key of values.keys()) {
    // Drop the position too, because it would imply that the cursors are complete.
    if (isOwnerLost || key.startsWith(keptPrefix) || key === positionKey) values.delete(key)
  }
  const countIn = (some: StoredValues): number => [...some.keys()].filter(isUnsent).length
  const lost = (isSalvaged ? Number(found.get(unsentCountKey)) : countIn(found)) - countIn(values)
  const lostSignIn = !values.has(signInKey) && (isOwnerLost || found.has(signInKey))
  return { values, damage: { lostSignIn, lostUnsent: lost >= 0 ? lost : undefined } }
}
