import { type ErrorCode, errorCodes } from '@ringset/base/error-codes/error-codes.ts'
import { RingsetError } from '@ringset/base/errors.ts'
import type { KindName, PayloadOf } from '../packets/kinds.ts'
import type { Effect, WorkMeter } from './work.ts'

/** The read requests that a leader serves. PRIVACY and RETENTION can also carry a change. */
export const readKinds = [
  'LOOKUP',
  'LATEST',
  'HISTORY_READ',
  'SYNC',
  'CONVERSATIONS',
  'CONTACTS',
  'ONLINE',
  'PRIVACY',
  'PINS',
  'REACTIONS',
  'THREAD',
  'THREADS',
  'MENTIONS',
  'MAY_ADD',
  'RETENTION',
  'STORAGE',
  'APPEND_CHECK',
  'EXTENT',
  'GROUP_INFO',
  'GROUP_MEMBERS',
  'GROUP_READERS',
  'GUEST_SCOPE',
  'SEARCH',
  'SEARCH_OPEN',
  'USER_DATA',
  'NAMES',
  'RECORDS_FIND',
  'RECORDS_READ'
] as const

/**
 * The requests that count as having no effect. SEQUENCE and QUOTA are included because they only
 * prepare a message, and a retry of that message uses their result.
 */
const withoutEffect = new Set<KindName>([
  ...readKinds,
  'READ_BY',
  'ROOM_CHECK',
  'ROOM_READ',
  'USER_ROOMS',
  'RECORDS_SCAN',
  'EVENTS_READ',
  'SEQUENCE',
  'QUOTA'
])

/** The error codes that only mean that the cluster was temporarily unable to serve a step. */
const unserved = new Set<ErrorCode>([
  'RATE_LIMITED',
  'OVERLOADED',
  'SET_OVERLOADED',
  'SET_UNAVAILABLE',
  'UNREACHABLE',
  'NO_LEADER',
  'NO_TABLE',
  'DISK_NEARLY_FULL'
])

/** Records the effect of a successful request to a set. Unlisted kinds count as changes. */
export function noteEffect(meter: WorkMeter, kind: KindName, payload: unknown): void {
  if (kind === 'RECORDS_WRITE') meter.effect ??= 'records'
  else if (!withoutEffect.has(kind) || carriesChange(kind, payload)) meter.effect = 'data'
}

function carriesChange(kind: KindName, payload: unknown): boolean {
  if (kind === 'RETENTION') return (payload as PayloadOf<'RETENTION'>).policy !== undefined
  if (kind !== 'PRIVACY') return false
  const { firstMessage, groupAdds, notify } = payload as PayloadOf<'PRIVACY'>
  return (firstMessage ?? groupAdds ?? notify) !== undefined
}

/**
 * The error that a caller gets when a step fails after earlier steps have had an effect. An error
 * with the outcome `not-done` must not be returned after such an effect (ADR 310):
 *
 * - A transient error invites a blind retry, so it becomes TIMEOUT.
 * - A permanent error keeps its code, which explains the failure, and gets the fact `hasEffect`.
 *
 * An operation that has written only records undoes them when it refuses its caller, so its own
 * refusals stay as they are.
 */
export function afterEffect(error: unknown, effect: Effect | undefined): unknown {
  if (effect === undefined || !(error instanceof RingsetError)) return error
  const { code, outcome, message, facts } = error
  if (outcome === 'unknown' || (effect === 'records' && !unserved.has(code))) return error
  return errorCodes[code].retry
    ? new RingsetError('TIMEOUT', '', { retryAfterMs: facts.retryAfterMs }, error)
    : new RingsetError(code, message, { ...facts, hasEffect: true }, error.cause)
}
