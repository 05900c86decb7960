import type { EndReason, Ingest } from '@ringset/protocol/features'

/** One connection between a device and a media server. All names are chosen by the caller. */
export interface MediaLink {
  /** The link's name, which is unique in the cluster. Reopening a link replaces it. */
  readonly name: string
  /** The room name, which all of a call's links share. */
  readonly room: string
}

/** Pass `handle` to later calls for this link. It gives no access to other links. */
export interface OpenLink {
  readonly handle: number
  readonly sdp?: string | undefined
}

export interface Trunk {
  readonly host: string
  readonly user: string
  readonly password: string | undefined
}

/** The two handles of a phone in a conference: one for its SIP call and one for the mixer. */
export interface PhoneHandles {
  readonly phone: number
  readonly mixer: number
}

/** The progress of a phone call since the last request. */
export interface PhoneProgress {
  sdp?: string | undefined
  isPickedUp?: boolean
  end?: EndReason
  /** The final SIP status if the call was refused. Set only together with `end`. */
  sipStatus?: number
}

/** The SIP INVITE options for a phone in a conference. */
export interface DialOptions {
  readonly codec: 'pcma' | 'pcmu'
  /** The interval of the session timer (RFC 4028); undefined for none. */
  readonly sessionSeconds: number | undefined
}

/**
 * The media server interface. An implementation keeps no state, because any entry point may make
 * the next call. It checks no permissions. All methods reject with MEDIA_FAILED.
 */
export interface MediaServer {
  /** Resolves if the server is healthy and refuses callers without its secret. */
  check(): Promise<void>
  /** Receives a feed from a device. Returns the SDP answer. */
  publish(link: MediaLink, feed: string, offer: string): Promise<OpenLink>
  /** Receives the only feed of a room from an encoder. */
  ingest(link: MediaLink): Promise<Omit<Ingest, 'host'>>
  /** Sends a feed to a device; by default the encoder's feed. Returns the SDP offer. */
  subscribe(link: MediaLink, feed: string | undefined): Promise<OpenLink>
  /** Completes `subscribe`. */
  accept(link: MediaLink, handle: number, answer: string): Promise<void>
  dial(link: MediaLink, trunk: Trunk, number: string, offer: string): Promise<OpenLink>
  /**
   * Returns a phone call's progress. For a link that no longer exists, the end reason is `lost`.
   */
  progress(link: MediaLink, handle: number): Promise<PhoneProgress>
  /** Restarts ICE for a call to a phone. `progress` returns the SDP answer. */
  redirect(link: MediaLink, handle: number, offer: string): Promise<void>
  /**
   * Resolves if the server can mix audio, and expires a link within a minute after its last use.
   */
  checkMixer(): Promise<{ linkTimeoutMs: number }>
  /** Dials a phone into the room's mixer. `progress` returns the SDP answer to pass to `mix`. */
  dialIntoMixer(
    link: MediaLink,
    trunk: Trunk,
    number: string,
    options: DialOptions
  ): Promise<PhoneHandles>
  /** Completes `dialIntoMixer`. */
  mix(link: MediaLink, handle: number, answer: string): Promise<void>
  /**
   * Whether the mixer is connected to each phone, for links of one room. Undefined if the mixer
   * does not exist. This does not count as using the links, so it does not delay their expiry.
   */
  areMixed(links: readonly MediaLink[]): Promise<boolean[] | undefined>
  /** Keeps a link alive. It expires a minute after its last use. */
  keep(link: MediaLink): Promise<void>
  /** `close`, `closeRoom` and `closeMixer` do nothing if their target does not exist. */
  close(link: MediaLink): Promise<void>
  closeRoom(room: string): Promise<void>
  closeMixer(room: string): Promise<void>
}
