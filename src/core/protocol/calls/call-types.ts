/* What entry points and clients exchange about calls: see docs/reference/rules.md. */

export const callLimits = {
  /** A call that is not answered ends after this time. */
  ringMs: 45_000,
  /** A device that makes no request for this long is considered to have left. */
  silenceMs: 45_000,
  /** Maximum conference size without and with a media server. */
  directMembers: 4,
  members: 16,
  /** Maximum concurrent calls per user. Encoders in `calls.streamers` are exempt. */
  perUser: 4,
  /** Maximum phone numbers per dial-out, and dial-outs per user in 24 hours. */
  telephones: 8,
  dialOutsPerDay: 1_000,
  /** The cluster hangs up a dial-out this long before its limit. */
  hangUpMs: 7_000,
  /** Maximum characters per signalling chunk, and chunks queued from one device to another. */
  pieceLength: 3_000,
  waitingChunks: 16
} as const

/** `pair`: two users. `conference`: in a group. `stream`: in a room. `phone`: to telephones. */
export const callKinds = ['pair', 'conference', 'stream', 'phone'] as const
export type CallKind = (typeof callKinds)[number]

/**
 * `lost`: a device has stopped responding. `failed`: no media connection. `stopped`: by the
 * cluster.
 */
export const endReasons = [
  'completed',
  'missed',
  'declined',
  'busy',
  'lost',
  'failed',
  'stopped'
] as const
export type EndReason = (typeof endReasons)[number]

/** The media that a device is sending. */
export interface MediaState {
  readonly isMuted: boolean
  readonly video: 'off' | 'camera' | 'screen'
  /** With a media server: the number of the connection on which it sends; 0 while it has none. */
  readonly feed: number
}

export interface CallMember extends MediaState {
  readonly uid: string
  /** A random name that a device chooses each time it joins. */
  readonly leg: string
}

export interface CallInfo {
  readonly id: string
  /** A session, or `room/NAME`. A phone call uses the caller's self-conversation. */
  readonly place: string
  readonly kind: CallKind
  /** The user who started the call. */
  readonly from: string
  readonly hasVideo: boolean
  readonly state: 'ringing' | 'active' | 'ended'
  readonly reason?: EndReason | undefined
  readonly startedAtMs: number
  /** Time since the call was answered. */
  readonly durationMs: number
  readonly members: readonly CallMember[]
  /**
   * 0 if devices connect directly. Otherwise it increases when the call moves to another media
   * server.
   */
  readonly generation: number
}

/** A chunk of signalling data between two devices, numbered from 1. `leg` identifies the peer. */
export interface SignallingChunk {
  readonly leg: string
  readonly number: number
  readonly text: string
}

export interface IceServer {
  urls: string[]
  username: string
  credential: string
}

/** The response sent to a device in a call. */
export interface CallUpdate {
  readonly call: CallInfo
  readonly iceServers: IceServer[]
  /** Signalling chunks that this device has not acknowledged yet. */
  readonly pieces: readonly SignallingChunk[]
  /** For each chunk of the request: whether it is stored. */
  readonly stored: readonly boolean[]
}

/** The call status of a session or room, as seen by one user. */
export interface CallStatus {
  readonly call?: CallInfo | undefined
  /** Whether the cluster offers this kind of call to the user. */
  readonly isOffered: boolean
}

/** Where an encoder sends a stream: Opus with the payload type 111, and VP8 with 96. */
export interface Ingest {
  readonly host: string
  readonly audioPort: number
  readonly videoPort: number
  /** For SRTP with AES_CM_128_HMAC_SHA1_80, in Base64. */
  readonly key: string
}

export const roomPlacePrefix = 'room/'
/** A room gets this message when a stream begins. */
export const streamAnnouncement = '● Live'
