/*
 * Ends the access that a leaked API key has given to others.
 *
 * A key creates credentials that outlive it, so that it can be rotated without downtime: tokens,
 * bot keys, webhooks, accounts and more. Each of them carries a *key stamp*, which says which key
 * was used, and when. A credential that is created with a stamped one inherits the stamp.
 *
 * The routing table lists the leaked keys, and every use of a stamped credential checks that list.
 * So one write disables them all. It does not matter where they are stored, whether their set is
 * up, or whether a call of the intruder is still creating one.
 */

import { list, optional, struct, text, uint } from '@ringset/base/encoding'

/** A key id, a hyphen, and the wall-clock time in ms at which the key was used. */
export type KeyStamp = string

export interface LeakedKey {
  /** See `keyIdOf`. */
  readonly id: string
  /** What the key created before this wall-clock time stays valid. */
  readonly sinceMs: number
}

/** Entries never expire, because a bot key does not either. */
export const leakedKeysMax = 4_096

export const leakedKeyField = struct({ id: text(12), sinceMs: uint() })
export const leakedKeysField = optional(list(leakedKeyField, leakedKeysMax))

/** Identifies a key for ever, unlike its name. */
export const keyIdOf = (hash: string): string => hash.slice(0, 12)

export const isKeyId = (text: string): boolean => /^[0-9a-f]{12}$/.test(text)

/** In place of a key id: any key may have been used, before cluster version 4.1. */
export const anyKey = 'any'

/** In place of a key id: an operator has used the server API without a key. */
export const noKey = 'none'

export const keyStampOf = (id: string, atMs: number): KeyStamp => `${id}-${Math.floor(atMs)}`

/** Whether the key that a stamp names had leaked when it was used. */
export function isLeaked(
  table: { readonly leakedKeys?: readonly LeakedKey[] | undefined } | undefined,
  stamp: KeyStamp | undefined
): boolean {
  if (table?.leakedKeys === undefined || stamp === undefined) return false
  const [used, atMs] = stamp.split('-')
  return table.leakedKeys.some(
    ({ id, sinceMs }) => (used === id || used === anyKey) && Number(atMs) >= sinceMs
  )
}
