import {
  conversationErrors,
  type ErrorCode,
  errorCodes,
  groupErrors,
  RingsetError
} from '@ringset/base'

/**
 * Every code that a gateway sends to clients. docs/reference/protocol.md describes how clients
 * handle each.
 */
export const clientErrorCodes: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'INTERNAL',
  'TIMEOUT',
  'UNREACHABLE',
  'CANCELLED',
  'OVERLOADED',
  'UNSUPPORTED',
  'FEATURE_DISABLED',
  'FRAME_TOO_LARGE',
  'BAD_FRAME',
  'BAD_PACKET',
  'UNKNOWN_KIND',
  'UNEXPECTED_PACKET',
  'HANDSHAKE_TIMEOUT',
  'SLOW_CONSUMER',
  'IDLE_TIMEOUT',
  'TOO_MANY_CONNECTIONS',
  'BAD_TOKEN',
  'TOKEN_EXPIRED',
  'TOKEN_REVOKED',
  'SIGNED_OUT',
  'BANNED',
  'FORBIDDEN',
  'ORIGIN_REFUSED',
  'WRONG_CLUSTER',
  'SET_UNAVAILABLE',
  'TENANT_SUSPENDED',
  'SET_OVERLOADED',
  'NO_TABLE',
  'DISK_NEARLY_FULL',
  'DATA_DAMAGED',
  'BODY_TOO_LARGE',
  'UNSUPPORTED_MESSAGE',
  'BAD_UID',
  'BAD_SESSION',
  'DUPLICATE_EXPIRED',
  'MESSAGE_ID_REUSED',
  'TOO_MANY_KEYS',
  'OUT_OF_ORDER',
  'RATE_LIMITED',
  'MESSAGE_REFUSED',
  'HOOK_FAILED',
  'FILE_NOT_ATTACHABLE',
  'BAD_ROOM',
  'ROOM_BUSY',
  'ROOM_READ_ONLY',
  'ROOM_BANNED',
  'TOO_MANY_ROOMS',
  ...(Object.keys(groupErrors) as ErrorCode[]),
  'OUTSIDE_TENANT',
  'USER_UNKNOWN',
  'USER_DEACTIVATED',
  'KICKED',
  'DEVICE_REPLACED',
  'NO_HANDLER',
  'HANDLER_FAILED',
  'HANDLER_LOST',
  'HANDLER_CRASHED',
  'REQUEST_TOO_LARGE',
  'IDEMPOTENCY_KEY_REUSED',
  ...(Object.keys(conversationErrors) as ErrorCode[])
])

/**
 * Sanitizes an error for a client. Routing and replication codes map to a client code with the same
 * outcome. The text is kept only where it explains a client mistake, because other texts may reveal
 * the cluster's processes and addresses.
 */
export function clientError(error: RingsetError): RingsetError {
  const { code, facts } = error
  if (!clientErrorCodes.has(code)) {
    return new RingsetError(
      error.outcome === 'unknown' ? 'TIMEOUT' : 'SET_UNAVAILABLE',
      undefined,
      facts
    )
  }
  const keepsText = !errorCodes[code].retry && code !== 'INTERNAL' && error.message !== ''
  return keepsText ? error : new RingsetError(code, undefined, facts)
}
