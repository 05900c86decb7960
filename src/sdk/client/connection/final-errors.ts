import { type ErrorCode, RingsetError } from '@ringset/base'
import type { PayloadOf } from '@ringset/protocol/packets'
import type { ConnectionStatus, DeviceClass } from '../api.ts'

const finalErrors = new Set<ErrorCode>([
  'FORBIDDEN',
  'BANNED',
  'SIGNED_OUT',
  'KICKED',
  'DEVICE_REPLACED',
  'SIGN_IN_REFUSED',
  'SECOND_FACTOR_REQUIRED',
  'INVALID_ARGUMENT',
  'ORIGIN_REFUSED',
  'BAD_UID',
  'BAD_REQUEST',
  'BAD_PACKET',
  'BAD_FRAME',
  'UNSUPPORTED',
  'UNEXPECTED_PACKET',
  'WRONG_CLUSTER'
])

/** Token errors. They are final unless the client can fetch another token. */
export const refusedTokens = new Set<ErrorCode>(['BAD_TOKEN', 'TOKEN_EXPIRED', 'TOKEN_REVOKED'])

const revocations = new Set<ErrorCode>(['TOKEN_REVOKED', 'BANNED', 'SIGNED_OUT'])

/** Whether this device's access has been revoked. No other error deletes stored data. */
export function isRevocation({ code }: RingsetError): boolean {
  return revocations.has(code)
}

/** Whether a retry with the same credentials would fail the same way. */
export function isFinal({ code }: RingsetError): boolean {
  return finalErrors.has(code)
}

/** Errors that indicate the wrong kind of port: a different protocol, or a node's rejection. */
const otherPortCodes = new Set<ErrorCode>(['FRAME_TOO_LARGE', 'UNEXPECTED_PACKET'])

/** The error to report when a connection attempt has failed. */
export function connectError(error: RingsetError, address: string | undefined): RingsetError {
  if (!otherPortCodes.has(error.code)) return error
  const text = `${address} is not the client port of a gateway`
  return new RingsetError('WRONG_PORT', text, { address }, error)
}

/** Converts a gateway's KICK packet to an error. */
export function kickError({ reason, by }: PayloadOf<'KICK'>): RingsetError {
  if (reason !== 'device-limit') return new RingsetError('KICKED')
  return new RingsetError('DEVICE_REPLACED', undefined, { ...by })
}

/** For DEVICE_REPLACED, returns the device that replaced this one, if the gateway named it. */
export function replacedBy(error: RingsetError | undefined): ConnectionStatus['replacedBy'] {
  if (error?.code !== 'DEVICE_REPLACED' || error.facts.deviceId === undefined) return undefined
  const { deviceId, class: deviceClass } = error.facts
  return { deviceId: `${deviceId}`, class: deviceClass as DeviceClass }
}
