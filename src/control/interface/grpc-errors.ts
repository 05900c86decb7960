import {
  logVerbosity,
  Metadata,
  type ServiceError,
  type StatusObject,
  setLogVerbosity,
  status
} from '@grpc/grpc-js'
import { type ErrorCode, errorCodes, RingsetError } from '@ringset/base'

// Silence the library's stderr logging, since it also returns all errors to the caller.
setLogVerbosity(logVerbosity.NONE)

const codeKey = 'ringset-code'
/** The metadata key for a handler's rejection code. */
const reasonKey = 'ringset-reason'

/** The metadata key for `NodeSample.fault`. */
const faultKey = 'ringset-fault'

const toStatus: Partial<Record<ErrorCode, status>> = {
  TIMEOUT: status.DEADLINE_EXCEEDED,
  CANCELLED: status.CANCELLED,
  OVERLOADED: status.RESOURCE_EXHAUSTED,
  UNSUPPORTED: status.UNIMPLEMENTED,
  UNAUTHENTICATED: status.UNAUTHENTICATED,
  FORBIDDEN: status.PERMISSION_DENIED,
  BAD_UID: status.INVALID_ARGUMENT,
  BAD_PACKET: status.INVALID_ARGUMENT,
  USAGE: status.INVALID_ARGUMENT,
  INTERNAL: status.INTERNAL
}

const fromStatus: Partial<Record<status, ErrorCode>> = {
  [status.DEADLINE_EXCEEDED]: 'TIMEOUT',
  // The connection broke after the call was sent. When no connection is made, the client itself
  // throws UNREACHABLE.
  [status.UNAVAILABLE]: 'CANCELLED',
  [status.CANCELLED]: 'CANCELLED',
  [status.RESOURCE_EXHAUSTED]: 'OVERLOADED',
  [status.UNIMPLEMENTED]: 'UNSUPPORTED',
  [status.UNAUTHENTICATED]: 'UNAUTHENTICATED'
}

/**
 * The gRPC status for an error thrown by the `ControlSource`. Messages of unexpected errors are not
 * sent.
 */
export function toGrpcError(error: unknown): StatusObject {
  const known = error instanceof RingsetError ? error : new RingsetError('INTERNAL')
  const metadata = new Metadata()
  metadata.set(codeKey, known.code)
  if (known.code === 'HANDLER_REFUSED') metadata.set(reasonKey, String(known.facts.reason))
  if (known.code === 'UNREACHABLE' && known.facts.fault)
    metadata.set(faultKey, `${known.facts.fault}`)
  return {
    code: toStatus[known.code] ?? status.FAILED_PRECONDITION,
    details: known.message.slice(0, 1000).toWellFormed(),
    metadata
  }
}

/**
 * The error that a caller receives for a failed call. @param peer the name of the peer, for the
 * error message.
 */
export function fromGrpcError(error: ServiceError, peer: string): RingsetError {
  const sent = error.metadata?.get(codeKey)[0]
  const reason = error.metadata?.get(reasonKey)[0]?.toString()
  const fault = error.metadata?.get(faultKey)[0]?.toString()
  const facts = {
    peer,
    grpcStatus: status[error.code],
    ...(reason && { reason }),
    ...(fault && { fault })
  }
  if (typeof sent === 'string' && Object.hasOwn(errorCodes, sent)) {
    return new RingsetError(sent as ErrorCode, error.details || undefined, facts, error)
  }
  const code = fromStatus[error.code] ?? 'INTERNAL'
  return new RingsetError(code, `${peer}: ${errorCodes[code].summary}`, facts, error)
}
