/* What entry points and clients exchange about calls: see docs/reference/rules.md. */

export const callLimits = {
  /** A call that is not answered ends after this time. */
  ringMs: 45_000,
  /** A device that has made no request for this time has left. */
  silenceMs: 45_000,
  /** Members of a conference without a media server, and with one. */
  directMembers: 4,
  members: 16,
  /** Calls in which one user takes part at once. Encoders of `calls.streamers` do not count. */
  perUser: 4,
  /** The numbers of one dial-out, and the dial-outs of one user in 24 hours. */
  telephones: 8,
  dialOutsPerDay: 1_000,
  /** The cluster hangs up a dial-out this long before its limit. */
  hangUpMs: 7_000,
  /**
   * Characters of one chunk of signalling, and the chunks that may wait for one device from
   * another.
   */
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

/** What a device sends. */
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
  /**
   * A session, or `room/NAME`. A call to a telephone has the session of its user with that user.
   */
  readonly place: string
  readonly kind: CallKind
  /** The user who has started it. */
  readonly from: string
  readonly hasVideo: boolean
  readonly state: 'ringing' | 'active' | 'ended'
  readonly reason?: EndReason | undefined
  readonly startedAtMs: number
  /** Since the answer. */
  readonly durationMs: number
  readonly members: readonly CallMember[]
  /**
   * 0 if devices connect directly. Otherwise it rises when the call moves to another media server.
   */
  readonly generation: number
}

/** A part of the text that one device sends to another. `leg`: the other one. Numbered from 1. */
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

/** The answer to a device in a call. */
export interface CallUpdate {
  readonly call: CallInfo
  readonly iceServers: IceServer[]
  /** Those for this device that it has not acknowledged. */
  readonly pieces: readonly SignallingChunk[]
  /** For each chunk of the request: whether it is stored. */
  readonly stored: readonly boolean[]
}

/** What a user finds in a place. */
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
