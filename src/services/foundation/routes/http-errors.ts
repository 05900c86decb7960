import {
  type ErrorCode,
  errorCodes,
  featureRouteStatuses,
  isFinalRefusal,
  RingsetError
} from '@ringset/base'
import { clientErrorCodes } from '@ringset/protocol/packets'
import type { FastifyError } from 'fastify'

/** Maps error codes to HTTP statuses. */
const statuses = {
  ADDRESS_FORBIDDEN: 400,
  BAD_REQUEST: 400,
  BAD_UID: 400,
  PASSWORD_WEAK: 400,
  BAD_TOKEN: 401,
  TOKEN_EXPIRED: 401,
  TOKEN_REVOKED: 401,
  SIGN_IN_REFUSED: 401,
  CONSOLE_SECRET_WRONG: 401,
  SIGN_IN_TOO_OLD: 403,
  BANNED: 403,
  INVITATION_INVALID: 403,
  SECOND_FACTOR_REQUIRED: 403,
  SECOND_FACTOR_REFUSED: 403,
  TICKET_EXPIRED: 403,
  CODES_PAUSED: 429,
  NOT_ADMITTED: 403,
  FORBIDDEN: 403,
  ORIGIN_REFUSED: 403,
  FEATURE_DISABLED: 403,
  FILE_UPLOADS_OFF: 403,
  FILE_STORE_MISSING: 403,
  FILE_QUOTA_EXCEEDED: 403,
  FILE_NOT_FOUND: 404,
  TRANSFER_TOO_SLOW: 408,
  FILE_ALREADY_USED: 409,
  BODY_TOO_LARGE: 413,
  REQUEST_TOO_LARGE: 413,
  FILE_TOO_LARGE: 413,
  FILE_TYPE_REFUSED: 415,
  NOT_IN_PRODUCTION: 409,
  FILE_STORE_NOT_OWNED: 507,
  FILE_STORE_FAILED: 507,
  USER_BLOCKED: 403,
  NOT_MEMBER: 403,
  MEMBER_MUTED: 403,
  GROUP_MUTED: 403,
  GROUP_ARCHIVED: 409,
  SLOW_MODE: 409,
  GROUP_DISSOLVED: 409,
  GROUP_NOT_FOUND: 404,
  BAD_SESSION: 400,
  BAD_ROOM: 400,
  TOO_MANY_NEW_CONVERSATIONS: 403,
  STORAGE_QUOTA_EXCEEDED: 403,
  TOO_MANY_KEYS: 403,
  IDEMPOTENCY_KEY_IN_USE: 409,
  CALL_INTERRUPTED: 409,
  IDEMPOTENCY_KEY_REUSED: 422,
  MESSAGE_REFUSED: 403,
  HOOK_FAILED: 424,
  RATE_LIMITED: 429,
  BAD_PROFILE: 400,
  DIRECTORY_SEARCH_OFF: 403,
  USER_UNKNOWN: 404,
  ACCOUNT_NOT_FOUND: 404,
  HANDLE_TAKEN: 409,
  ACCOUNT_EXISTS: 409,
  UID_RETIRED: 409,
  USER_DEACTIVATED: 409,
  ...featureRouteStatuses,
  UNSUPPORTED: 404,
  INTERNAL: 500,
  DATA_DAMAGED: 500,
  DISK_NEARLY_FULL: 503,
  NO_TABLE: 503,
  OVERLOADED: 503,
  SET_UNAVAILABLE: 503,
  TENANT_SUSPENDED: 503,
  TIMEOUT: 503,
  UNREACHABLE: 503
} as const satisfies Partial<Record<ErrorCode, number>>

type HttpCode = keyof typeof statuses

/** The refusals that a gateway sends to users, such as NOT_AUTHOR. Their default status is 403. */
const refusals = [...clientErrorCodes].filter(code => isFinalRefusal(new RingsetError(code)))

export const httpCodes = [...new Set([...(Object.keys(statuses) as HttpCode[]), ...refusals])]

/** Converts anything thrown by a handler or Fastify to a coded error and an HTTP status. */
export function codedError(thrown: unknown): { error: RingsetError; status: number } {
  if (thrown instanceof RingsetError && thrown.code in statuses) {
    return { error: thrown, status: statuses[thrown.code as HttpCode] }
  }
  // The store rejected a value that passed the schema, such as an overlong key.
  if (thrown instanceof RingsetError && thrown.code === 'INVALID_ARGUMENT') {
    return { error: new RingsetError('BAD_REQUEST', thrown.message), status: 400 }
  }
  if (thrown instanceof RingsetError && refusals.includes(thrown.code)) {
    return { error: thrown, status: 403 }
  }
  // Internal cluster errors, such as NO_LEADER, which clients need not tell apart.
  if (thrown instanceof RingsetError && errorCodes[thrown.code].retry) {
    const code = thrown.outcome === 'unknown' ? 'TIMEOUT' : 'UNREACHABLE'
    return { error: new RingsetError(code, undefined, {}, thrown), status: 503 }
  }
  // Fastify refuses malformed requests with a status, such as 413 for a large body.
  const { statusCode = 500, message } = thrown as Partial<FastifyError>
  if (statusCode >= 400 && statusCode < 500) {
    return { error: new RingsetError('BAD_REQUEST', message), status: statusCode }
  }
  return { error: new RingsetError('INTERNAL', undefined, {}, thrown), status: 500 }
}

/** The body of an error response. */
export function failureOf({ code, message, remedy, facts }: RingsetError): object {
  const { retryAfterMs, ticket, reason } = facts
  return {
    code,
    message,
    remedy,
    ...(retryAfterMs === undefined ? {} : { retryAfterMs }),
    ...(ticket ? { ticket } : {}),
    ...(publicReasons.some(one => one === reason) ? { reason } : {})
  }
}

/** The reasons that a client can act on. Others may describe the cluster. */
export const publicReasons = ['clock', 'isolated', 'isGuest', 'guestExpired', 'notOffered'] as const
