import { type ErrorCode, errorCodes, featureApiStatuses, RingsetError } from '@ringset/base'
import type { Problem } from '@ringset/net/proto/api'
import type { Plain } from '@ringset/net/rpc'

/**
 * Error codes by HTTP status. The status of any other code is derived from its entry: see
 * `statusOf`.
 */
export const statusCodes: Readonly<Record<number, readonly ErrorCode[]>> = {
  400: [
    'BAD_REQUEST',
    'INVALID_ARGUMENT',
    'BAD_UID',
    'BAD_SESSION',
    'BAD_ROOM',
    'BAD_SEARCH',
    'BAD_PROFILE',
    'BAD_PACKET'
  ],
  401: [
    'API_KEY_INVALID',
    'API_KEY_EXPIRED',
    'API_KEY_SUSPENDED',
    'BAD_TOKEN',
    'TOKEN_EXPIRED',
    'TOKEN_REVOKED',
    'SIGNED_OUT'
  ],
  403: [
    'SCOPE_MISSING',
    'OUTSIDE_TENANT',
    'TENANT_NOT_ISOLATED',
    'FORBIDDEN',
    'BANNED',
    'BANNED_BY_OPERATOR',
    'NOT_MEMBER',
    'NOT_AUTHOR'
  ],
  404: [
    'METHOD_UNKNOWN',
    'USER_UNKNOWN',
    'ACCOUNT_NOT_FOUND',
    'GROUP_NOT_FOUND',
    'MESSAGE_NOT_FOUND',
    'FILE_NOT_FOUND'
  ],
  409: [
    'IDEMPOTENCY_KEY_IN_USE',
    'CALL_INTERRUPTED',
    'SYNC_INTERRUPTED',
    'DEVICE_REPLACED',
    'HANDLER_REFUSED',
    'FEATURE_DISABLED',
    'ACCOUNT_EXISTS',
    'GROUP_EXISTS',
    'GROUP_NAME_TAKEN',
    'GROUP_DISSOLVED',
    'MESSAGE_RECALLED'
  ],
  413: ['REQUEST_TOO_LARGE', 'BODY_TOO_LARGE'],
  422: ['IDEMPOTENCY_KEY_REUSED'],
  429: ['RATE_LIMITED', 'ROOM_BUSY'],
  500: ['INTERNAL', 'DATA_DAMAGED', 'HANDLER_FAILED', 'HANDLER_CRASHED'],
  503: [
    'OVERLOADED',
    'SET_UNAVAILABLE',
    'TENANT_SUSPENDED',
    'TIMEOUT',
    'NO_HANDLER',
    'HANDLER_LOST'
  ]
}

const statuses = new Map(
  Object.entries(statusCodes).flatMap(([status, codes]) => codes.map(code => [code, +status]))
)
const defaultRetryMs = 1_000

function statusOf(code: ErrorCode): number {
  const { retry, outcome } = errorCodes[code]
  return (
    statuses.get(code) ?? featureApiStatuses[code] ?? (retry || outcome === 'unknown' ? 503 : 409)
  )
}

/** Converts any thrown value to the problem that callers see. */
export function problemOf(thrown: unknown): Plain<Problem> {
  const error = thrown instanceof RingsetError ? thrown : new RingsetError('INTERNAL')
  const code = error.code === 'MESSAGE_ID_REUSED' ? 'IDEMPOTENCY_KEY_REUSED' : error.code
  const { summary } = errorCodes[code]
  const status = statusOf(code)
  const retry = errorCodes[code].retry || status === 503
  const retryAfterMs = Math.ceil(Number(error.facts.retryAfterMs)) || defaultRetryMs
  // Use the generic summary for cluster errors, whose messages can reveal process names and
  // addresses.
  const isSpecific = status < 500 && code === error.code
  const detail = isSpecific ? error.message : summary
  const remedy = isSpecific ? error.remedy : errorCodes[code].remedy
  const text = { type: `urn:ringset:error:${code}`, title: summary, detail, remedy }
  const hasReason = code === 'HANDLER_REFUSED' || code === 'SYNC_INTERRUPTED'
  const reason = hasReason ? error.facts.reason?.toString() : undefined
  return {
    ...text,
    status,
    code,
    reason,
    outcome: error.outcome,
    retry,
    retryAfterMs: retry ? retryAfterMs : undefined
  }
}

/** Returns the value of the `Retry-After` header. */
export function retryAfterOf({ retryAfterMs }: Plain<Problem>): string | undefined {
  return retryAfterMs === undefined ? undefined : String(Math.ceil(retryAfterMs / 1_000))
}
