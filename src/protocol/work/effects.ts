import { type ErrorCode, errorCodes, RingsetError } from '@ringset/base'
import { effectOf, type PayloadOf, type RequestKind } from '../packets/kinds.ts'
import type { Effect, WorkMeter } from './work.ts'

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

/** Records the effect of a successful request to a set. */
export function noteEffect<K extends RequestKind>(
  meter: WorkMeter,
  kind: K,
  payload: PayloadOf<K>
): void {
  const effect = effectOf(kind, payload)
  if (effect !== 'none' && meter.effect !== 'data') meter.effect = effect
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
