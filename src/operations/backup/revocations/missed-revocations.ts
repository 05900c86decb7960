/*
 * Selects the revocations that a recovery replays. It compares only the ids of records, and never
 * two states. A record is replayed if
 * - the chosen history lacks it. A replay copies all records, so a second run finds none;
 * - it is not after the operator's cut-off, and no earlier recovery has declined it;
 * - no history that contains it has reversed it before the cut-off.
 *
 * After a break-in, the cut-off does not apply to revoked credentials. The operator revokes them in
 * response to the intruder, and so always after the cut-off.
 */

import { getOrInsert } from '@ringset/base/collections'
import {
  asOf,
  permissionOf,
  type RevocationKind,
  type RevocationRecord,
  recordIdOf,
  revocationKinds
} from '@ringset/protocol/records'

type Log = readonly RevocationRecord[]

export interface Selection {
  /**
   * A wall-clock time. Older records are ignored, because the chosen history may already have
   * deleted its records from that period.
   */
  readonly sinceMs: number
  /**
   * The wall-clock cut-off time. It overrides the choices of earlier recoveries found in the
   * sources.
   */
  readonly untilMs?: number | undefined
  readonly isBreakIn?: boolean | undefined
}

export interface MissedRevocations {
  /** The revocations to replay, in order, one per permission. `to` is the resulting level. */
  readonly due: Log
  /** The revocations after the cut-off, and those that an earlier recovery has declined. */
  readonly declined: Log
  /** All records that the chosen history lacks, in the form in which it should store them. */
  readonly copies: Log
}

const deletionKinds: readonly RevocationKind[] = [
  'recall',
  'edit',
  'dissolution',
  'groupDeletion',
  'tenantErasure',
  'erasure'
]

/** Whether a replay deletes data, and so needs separate confirmation. */
export const isDeletion = ({ kind }: { kind: RevocationKind }): boolean =>
  deletionKinds.includes(kind)

/** The kinds that revoke a secret, as opposed to the permissions of a user. */
const credentialKinds: readonly RevocationKind[] = [
  'apiKey',
  'keyScope',
  'leakedKey',
  'cutoff',
  'invitation',
  'credential',
  'linkUses',
  'renewal',
  'signIn',
  'signOut'
]

const isRevocation = ({ from, to }: RevocationRecord): boolean => to < from

export function missedRevocations(
  chosen: readonly Log[],
  given: readonly Log[],
  { sinceMs, untilMs, isBreakIn }: Selection
): MissedRevocations {
  const isFinal = (record: RevocationRecord): boolean =>
    record.kind === 'leakedKey' ||
    (isBreakIn === true && isRevocation(record) && credentialKinds.includes(record.kind))
  const sources = given.map(log => log.map(one => (isFinal(one) ? one : asOf(one, untilMs))))
  const own = new Map(chosen.flat().map(record => [recordIdOf(record), record]))
  const decided = [...own.values(), ...(untilMs === undefined ? sources.flat() : [])]
  const declinedIds = new Set(decided.filter(record => record.isDeclined).map(recordIdOf))
  const counts = (record: RevocationRecord): boolean =>
    isFinal(record) ||
    (record.atMs <= (untilMs ?? Infinity) && !declinedIds.has(recordIdOf(record)))
  const lacking = new Map<string, RevocationRecord>()
  for (const record of sources.flat()) {
    const id = recordIdOf(record)
    if (own.has(id) || record.atMs < sinceMs) continue
    lacking.set(id, { ...record, isDeclined: counts(record) ? undefined : true })
  }
  const regained = regainedLevels(sources.map(log => log.filter(counts)))
  const due = new Map<string, RevocationRecord>()
  for (const [id, record] of lacking) {
    const to = regained.get(id) ?? record.from
    if (to >= record.from) continue
    const other = due.get(permissionOf(record))
    const lowest = other !== undefined && other.to <= to ? other : { ...record, to }
    due.set(permissionOf(record), {
      ...lowest,
      from: Math.max(record.from, other?.from ?? -Infinity)
    })
  }
  const rankOf = ({ kind }: RevocationRecord): number => revocationKinds.indexOf(kind)
  const copies = [...lacking.values()].sort((a, b) => rankOf(a) - rankOf(b))
  // The replay of an erasure includes its recalls.
  const erased = new Set(copies.flatMap(({ kind, name }) => (kind === 'erasure' ? name : [])))
  const isOwnStep = ({ erasureOf = '' }: RevocationRecord): boolean => !erased.has(erasureOf)
  return {
    due: [...due.values()].filter(isOwnStep).sort((a, b) => rankOf(a) - rankOf(b)),
    declined: copies.filter(
      record => record.isDeclined && isRevocation(record) && isOwnStep(record)
    ),
    copies
  }
}

/**
 * Maps each record id to the highest level that the permission has reached since that record, in
 * any log that contains the record.
 */
function regainedLevels(logs: readonly Log[]): Map<string, number> {
  const regained = new Map<string, number>()
  for (const log of logs) {
    const highest = new Map<string, { level: number }>()
    for (const record of log.toSorted((a, b) => b.sequence - a.sequence)) {
      const later = getOrInsert(highest, permissionOf(record), () => ({ level: -Infinity }))
      const id = recordIdOf(record)
      regained.set(id, Math.max(record.to, later.level, regained.get(id) ?? -Infinity))
      // A summary may include a grant, even if its net effect is a revocation.
      if (!isRevocation(record) || record.merged) later.level = Math.max(later.level, record.to)
    }
  }
  return regained
}
