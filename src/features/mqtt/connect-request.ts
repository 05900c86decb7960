import { createHash, randomBytes } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { claimedUid, isUid } from '@ringset/protocol'
import { sessionSecondsMax } from '@ringset/services/foundation'
import type { IConnectPacket } from 'mqtt-packet'
import { violation } from './reasons.ts'

const tokenBytesMax = 1_024

/** A validated MQTT 3.1.1 or 5 CONNECT packet. The gateway has yet to verify its token. */
export interface ConnectRequest {
  readonly uid: string
  readonly token: string
  readonly deviceId: string
  /** The client id that the server assigned, if the client did not supply one. */
  readonly assignedClientId: string | undefined
  readonly cleanStart: boolean
  /** How long the session lives after a disconnect. */
  readonly sessionSeconds: number
  /** The keep-alive interval, or 0 if keep-alive is disabled. */
  readonly keepAliveMs: number
  readonly receiveMaximum: number
}

/** Throws BAD_TOKEN, BAD_PACKET and UNSUPPORTED. */
export function connectRequestOf(packet: IConnectPacket): ConnectRequest {
  const { protocolVersion, clientId, clean = true, username, password, properties = {} } = packet
  if (packet.protocolId !== 'MQTT' || protocolVersion === 3) {
    throw violation('unsupportedVersion', 'use MQTT 3.1.1 or 5')
  }
  if (properties.authenticationMethod !== undefined) {
    throw violation('badAuthenticationMethod', 'only password authentication is supported')
  }
  if (packet.will !== undefined)
    throw violation('implementationSpecific', 'wills are not supported')
  if (clientId === '' && !clean && protocolVersion === 4) {
    throw violation('badClientId', 'a persistent session needs a client identifier')
  }
  const token = password?.toString() ?? ''
  const uid = Buffer.byteLength(token) <= tokenBytesMax ? claimedUid(token) : undefined
  if (uid === undefined || uid !== username) {
    throw new RingsetError(
      'BAD_TOKEN',
      "the user name must be a uid, and the password must be that user's connect token"
    )
  }
  const assignedClientId = clientId === '' ? randomBytes(11).toString('hex') : undefined
  const seconds = protocolVersion === 5 || clean ? 0 : sessionSecondsMax
  return {
    uid,
    token,
    deviceId: deviceIdOf(assignedClientId ?? clientId),
    assignedClientId,
    cleanStart: clean,
    sessionSeconds: sessionSecondsOf(properties.sessionExpiryInterval, seconds),
    keepAliveMs: packet.keepalive! * 1_000,
    receiveMaximum: numberOf(properties.receiveMaximum, 1, Number.POSITIVE_INFINITY)
  }
}

/** Throws BAD_PACKET. */
export function sessionSecondsOf(property: unknown, fallback: number): number {
  return Math.min(numberOf(property, 0, fallback), sessionSecondsMax)
}

/** A numeric property. The parser turns a repeated property into a list. Throws BAD_PACKET. */
export function numberOf<T>(property: unknown, min: number, fallback: T): number | T {
  if (property === undefined) return fallback
  if (typeof property === 'number' && property >= min) return property
  throw violation('protocolError', 'a property is repeated or has an invalid value')
}

/** The device id for an MQTT client. Its prefix distinguishes it from the user's other devices. */
function deviceIdOf(clientId: string): string {
  const plain = `mqtt:${clientId}`
  return isUid(plain) ? plain : `mqtt#${createHash('sha256').update(clientId).digest('base64url')}`
}
