/*
 * The API keys and sinks that administrators have created in the console.
 *
 * Their creator has seen their secrets, so they are suspended when that person leaves. The routing
 * table says which are, because every port can check it without a request. One entry also covers
 * what a key has created in turn, which carries its stamp (leaked-keys.ts). So the entry of a key
 * outlives the key.
 */

import { bool, list, oneOf, optional, struct, text, uint } from '@ringset/base/encoding'
import type { KeyStamp } from './leaked-keys.ts'

/**
 * From the most to the least permissive.
 * - `ending`: it works until `suspendsAtMs`, and raises an alert.
 * - `restricted`: a key and its tokens are refused, while its bots and webhooks are `ending`.
 */
export const creationStates = ['active', 'ending', 'restricted', 'suspended'] as const

export interface Creation {
  readonly kind: 'key' | 'sink'
  /** The `keyIdOf` a key, or the `record` of a sink. */
  readonly id: string
  readonly name: string
  /** The administrator who created it or took it over. Empty if an operator took it over. */
  readonly creator: string
  /** Whether `entry.administrators` named the creator at that time. */
  readonly wasListed: boolean
  readonly state: (typeof creationStates)[number]
  /** When it becomes, or became, `suspended`; 0 while it is `active`. */
  readonly suspendsAtMs: number
}

/**
 * @limit Server API: keys and sinks whose creator is recorded, with revoked keys →
 * `TOO_MANY_API_KEYS`
 */
export const creationsMax = 1_024

export const creationField = struct({
  kind: oneOf(['key', 'sink']),
  id: text(64),
  name: text(64),
  creator: text(64),
  wasListed: bool(),
  state: oneOf(creationStates),
  suspendsAtMs: uint()
})
export const creationsField = optional(list(creationField, creationsMax))

type Table = { readonly creations?: readonly Creation[] | undefined } | undefined

export function findCreation(table: Table, kind: Creation['kind'], id: string) {
  return table?.creations?.find(one => one.id === id && one.kind === kind)
}

/** The entry of the key that a stamp names. */
export function creationOfStamp(table: Table, stamp: KeyStamp | undefined): Creation | undefined {
  return stamp === undefined ? undefined : findCreation(table, 'key', stamp.split('-')[0]!)
}

/** Whether a key, and the tokens that it has issued, are refused. */
export const isKeyStopped = (creation: Creation | undefined): boolean =>
  creation?.state === 'restricted' || creation?.state === 'suspended'
