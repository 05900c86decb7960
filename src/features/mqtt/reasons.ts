import { type ErrorCode, errorCodes, RingsetError } from '@ringset/base'

/** MQTT 5 reason codes (section 2.4). */
export const reasons = {
  success: 0,
  noSubscription: 0x11,
  unspecified: 0x80,
  malformedPacket: 0x81,
  protocolError: 0x82,
  implementationSpecific: 0x83,
  unsupportedVersion: 0x84,
  badClientId: 0x85,
  badCredentials: 0x86,
  notAuthorized: 0x87,
  serverUnavailable: 0x88,
  serverBusy: 0x89,
  banned: 0x8a,
  badAuthenticationMethod: 0x8c,
  keepAliveTimeout: 0x8d,
  sessionTakenOver: 0x8e,
  badTopicFilter: 0x8f,
  badTopicName: 0x90,
  badTopicAlias: 0x94,
  packetTooLarge: 0x95,
  quotaExceeded: 0x97,
  administrativeAction: 0x98,
  badPayload: 0x99,
  retainUnsupported: 0x9a,
  qosUnsupported: 0x9b,
  useAnotherServer: 0x9c,
  sharedUnsupported: 0x9e,
  maximumConnectTime: 0xa0
} as const

export type Reason = keyof typeof reasons
type ReasonTable = Partial<Record<ErrorCode, Reason>>

/** An MQTT-specific error. It is answered with this reason code. */
export function violation(reason: Reason, text: string): RingsetError {
  const isBroken = reason === 'malformedPacket' || reason === 'protocolError'
  return new RingsetError(isBroken ? 'BAD_PACKET' : 'UNSUPPORTED', text, { mqttReason: reason })
}

function all(reason: Reason, ...codes: ErrorCode[]): ReasonTable {
  return Object.fromEntries(codes.map(code => [code, reason]))
}

const ofRequests: ReasonTable = {
  ...all('notAuthorized', 'FORBIDDEN', 'BANNED', 'NOT_MEMBER', 'MEMBER_MUTED', 'GROUP_MUTED'),
  ...all('notAuthorized', 'GROUP_ARCHIVED', 'SLOW_MODE', 'USER_DEACTIVATED'),
  ...all('notAuthorized', 'USER_BLOCKED', 'NOT_AUTHOR', 'MESSAGE_REFUSED'),
  ...all('notAuthorized', 'ROOM_BANNED', 'ROOM_READ_ONLY', 'OUTSIDE_TENANT'),
  ...all(
    'quotaExceeded',
    'BODY_TOO_LARGE',
    'STORAGE_QUOTA_EXCEEDED',
    'TOO_MANY_KEYS',
    'TOO_MANY_NEW_CONVERSATIONS'
  ),
  ...all('quotaExceeded', 'RATE_LIMITED', 'ROOM_BUSY', 'TOO_MANY_ROOMS', 'TOO_MANY_SUBSCRIPTIONS')
}

/** Each packet type permits different reason codes. */
const byPacket = {
  connack: {
    ...all('badCredentials', 'BAD_TOKEN', 'TOKEN_EXPIRED', 'TOKEN_REVOKED'),
    ...all('notAuthorized', 'FORBIDDEN', 'SIGNED_OUT'),
    ...all('serverBusy', 'TOO_MANY_CONNECTIONS', 'OVERLOADED', 'RATE_LIMITED'),
    BANNED: 'banned',
    TOO_MANY_MQTT_SESSIONS: 'quotaExceeded',
    FRAME_TOO_LARGE: 'packetTooLarge',
    MOVED: 'useAnotherServer'
  },
  puback: {
    ...ofRequests,
    ...all('badTopicName', 'BAD_TOPIC', 'GROUP_NOT_FOUND', 'GROUP_DISSOLVED', 'USER_UNKNOWN'),
    ...all('badPayload', 'BAD_PACKET', 'INVALID_ARGUMENT', 'REQUEST_TOO_LARGE')
  },
  suback: { ...ofRequests, BAD_TOPIC: 'badTopicFilter' },
  disconnect: {
    ...ofRequests,
    ...all('notAuthorized', 'SIGNED_OUT', 'TOKEN_REVOKED'),
    ...all('quotaExceeded', 'SLOW_CONSUMER'),
    ...all('badTopicName', 'BAD_TOPIC', 'GROUP_NOT_FOUND', 'GROUP_DISSOLVED', 'USER_UNKNOWN'),
    KICKED: 'administrativeAction',
    DEVICE_REPLACED: 'sessionTakenOver',
    TOKEN_EXPIRED: 'maximumConnectTime',
    IDLE_TIMEOUT: 'keepAliveTimeout',
    FRAME_TOO_LARGE: 'packetTooLarge',
    MOVED: 'useAnotherServer'
  }
} as const satisfies Record<string, ReasonTable>

const ofTemporary = {
  connack: 'serverUnavailable',
  puback: 'unspecified',
  suback: 'unspecified',
  disconnect: 'serverBusy'
} as const

/** The reason with which a packet reports an error. */
export function reasonOf({ code, facts }: RingsetError, packet: keyof typeof byPacket): Reason {
  const table: ReasonTable = byPacket[packet]
  const known = (facts.mqttReason as Reason | undefined) ?? table[code]
  return known ?? (errorCodes[code].retry ? ofTemporary[packet] : 'implementationSpecific')
}

const returnCodes: Partial<Record<Reason, number>> = {
  unsupportedVersion: 1,
  badClientId: 2,
  serverUnavailable: 3,
  serverBusy: 3,
  useAnotherServer: 3,
  badCredentials: 4
}
const notAuthorized = 5

/** The MQTT 3.1.1 CONNACK return code (section 3.2.2.3). */
export function returnCodeOf(reason: Reason): number {
  return returnCodes[reason] ?? notAuthorized
}

/** The properties that explain an error, whose text may come from a hook. */
export function problemOf({ code, message }: RingsetError) {
  const text = message.slice(0, 200).toWellFormed()
  const reasonString = text.replace(/[\p{Cc}\p{Noncharacter_Code_Point}]/gu, ' ')
  return { reasonString, userProperties: { code } }
}
