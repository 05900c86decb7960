/* The data that entry points and clients exchange about calls: see docs/reference/rules.md. */

export const callLimits = {
  /**
   * A call that is not answered ends after this time.
   * @limit Calls: ring timeout (ms) → the call is missed
   */
  ringMs: 45_000,
  /** A device that makes no request for this long is considered to have left. */
  silenceMs: 45_000,
  /**
   * Maximum conference size without and with a media server.
   * @limit Calls: members per conference without a media server → the call is refused
   */
  directMembers: 4,
  /** @limit Calls: members per conference → the call is refused */
  members: 16,
  /**
   * Maximum concurrent calls per user. Encoders in `calls.streamers` are exempt.
   * @limit Calls: calls per user at once → the call is refused
   */
  perUser: 4,
  /**
   * Maximum phone numbers per dial-out, and dial-outs per user in 24 hours.
   * @limit Calls: numbers per phone conference → `BAD_REQUEST`
   */
  telephones: 8,
  /** @limit Calls: phone conferences per user in 24 hours → the call is refused */
  dialOutsPerDay: 1_000,
  /** The cluster hangs up a dial-out this long before its maximum duration. */
  hangUpMs: 7_000,
  /** Maximum characters per signalling chunk, and chunks queued from one device to another. */
  pieceLength: 3_000,
  /** Chunks waiting for a device. At the limit: the sender retries them. */
  waitingChunks: 16
} as const

/**
 * The call kinds: between two users (`pair`), in a group (`conference`), in a room (`stream`), or
 * to telephones (`phone`).
 */
export const callKinds = ['pair', 'conference', 'stream', 'phone'] as const
export type CallKind = (typeof callKinds)[number]

/**
 * Why a call ended. `lost` means that a device stopped responding, `failed` that there was no media
 * connection, and `stopped` that the cluster ended the call.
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
  /** Identifies the media server connection on which the device sends, or 0 if it has none. */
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
  /** Whether each chunk in the request was stored. */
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
  /** The Base64-encoded SRTP key, for AES_CM_128_HMAC_SHA1_80. */
  readonly key: string
}

export const roomPlacePrefix = 'room/'
/** The message that is published to a room when a live stream begins. */
export const streamAnnouncement = '● Live'
