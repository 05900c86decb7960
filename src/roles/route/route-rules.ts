import type { ErrorCode } from '../../base/error-codes/error-codes.ts'

/** Failures that a new leader resolves, so it wakes the requests that wait after them. */
export const waitsForLeader = new Set<ErrorCode>([
  'NOT_LEADER',
  'NO_LEADER',
  'PROPOSAL_DROPPED',
  'TIMEOUT',
  'UNREACHABLE'
])

/** Failures that a newer table may resolve. */
export const waitsForTable = new Set<ErrorCode>([
  'NO_TABLE',
  'SET_UNAVAILABLE',
  'UNREACHABLE',
  'STALE_SLOT',
  'MOVED'
])
