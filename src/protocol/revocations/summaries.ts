/*
 * Summaries bound the revocation log without refusing a revocation.
 *
 * A user can block and unblock somebody, or sign in and out, all day. A replay needs only the net
 * effect of that, so beyond some number of records per name and kind, records are merged:
 * - The changes of one permission become one record, from its highest level to its latest.
 * - Secrets, invitations and sign-ins are new each time, so there is no permission to merge by.
 *   Their revocations become one *wildcard* record, which revokes all of the name's secrets of that
 *   sort that a restore would bring back.
 * - A block that was lifted again leaves no record, because a user can block any number of uids.
 *
 * Invariant: replaying a summary never leaves more access than replaying its records, except that a
 * cut-off cannot bring back a block whose record was dropped. It may leave less, but only for the
 * name that had so many changes.
 *
 * Routers call these functions while they apply an entry, so a change needs a feature level.
 */

import { type AccessChange, type RevocationRecord, revoked } from './revocations.ts'

/** The number of changes per name and kind that a router logs one by one in `exactWindowMs`. */
export const exactChangesMax = 100
export const exactWindowMs = 24 * 3_600_000

/** The subject of a wildcard record begins with this. */
const wildcard = '*'

export const isWildcard = ({ kind, subject }: AccessChange): boolean =>
  ['credential', 'invitation', 'signOut'].includes(kind) && subject.startsWith(wildcard)

/**
 * Returns the record that stands for a change in a summary: the change itself, or a wildcard.
 * Returns undefined for a grant that a wildcard would hide.
 */
export function generalized(record: RevocationRecord): RevocationRecord | undefined {
  const { kind, name, place, createdAtMs, atMs, sequence, branch, merged, isDeclined } = record
  const common = { name, atMs, sequence, branch, merged, isDeclined, ...revoked }
  if (kind === 'signIn' || kind === 'signOut' || kind === 'renewal') {
    return { ...common, kind: 'signOut', subject: wildcard }
  }
  if (kind !== 'credential' && kind !== 'invitation') return record
  if (record.to >= record.from) return undefined
  if (place === undefined) return { ...common, kind, subject: wildcard, createdAtMs }
  const subject = `${wildcard} ${place.collection} ${place.path}`
  return { ...common, kind, subject, place: { ...place, key: '' } }
}

/** Merges two records of one permission, in either order. */
export function merge(a: RevocationRecord, b: RevocationRecord): RevocationRecord {
  const revocations = [a, b].flatMap(
    ({ merged, from, to, atMs }) => merged ?? (to < from ? { firstAtMs: atMs, lowest: to } : [])
  )
  const merged =
    revocations.length === 0
      ? undefined
      : {
          firstAtMs: Math.min(...revocations.map(({ firstAtMs }) => firstAtMs)),
          lowest: Math.min(...revocations.map(({ lowest }) => lowest))
        }
  return { ...(a.sequence > b.sequence ? a : b), from: Math.max(a.from, b.from), merged }
}

/** Whether a summary need not be stored. */
export const isDispensable = ({ kind, to }: AccessChange): boolean => kind === 'block' && to > 0

/**
 * Returns a record as it was at a cut-off. If the cut-off falls within a summary, the level at that
 * time is unknown, so this assumes the lowest.
 */
export function asOf(record: RevocationRecord, untilMs = Infinity): RevocationRecord {
  const { merged, atMs } = record
  if (merged === undefined || atMs <= untilMs || merged.firstAtMs > untilMs) return record
  return { ...record, atMs: untilMs, to: merged.lowest }
}
