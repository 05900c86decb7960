import type { ErrorCode } from '../../../base/error-codes/error-codes.ts'
import type { PayloadOf } from '../../../protocol/packets/kinds.ts'
import type { Route } from '../../../protocol/packets/layouts.ts'
import type { Packet } from '../../../protocol/packets/packet.ts'
import type { TokenClaim, VerifyToken } from '../transfer-options.ts'

// biome-ignore lint/suspicious/noControlCharactersInRegex: refusing control characters is meant.
const badDeviceId = /^$|[\u0000-\u001f\u007f-\u009f]/

export type Admission = TokenClaim & PayloadOf<'CONNECT'>

/** The user and device of a connection, from its first packet; or why it is refused. */
export function admitted(received: Packet, verifyToken: VerifyToken): Admission | ErrorCode {
  if (received.kind !== 'CONNECT') return 'UNEXPECTED_PACKET'
  const connect = received.payload
  const claim = verifyToken(connect.token)
  if (typeof claim === 'string') return claim
  if (badDeviceId.test(connect.deviceId)) return 'BAD_PACKET'
  return { ...connect, ...claim }
}

/** The route of a new connection. `place` identifies the connection at its gateway. */
export function routeOf(
  { deviceId, class: deviceClass, connSeq }: Admission,
  place: Pick<Route, 'transferId' | 'transferBootId' | 'connId' | 'sinceMs'>
): Route {
  return { ...place, deviceId, class: deviceClass, connSeq }
}
