import type { Clock, Random, RingsetError } from '@ringset/base'
import type { DeviceClass } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'

/**
 * `waiting` means waiting for the next attempt. `kicked`, `failed` and `closed` are final. `failed`
 * means that another attempt with the same options cannot succeed.
 */
export type ClientState = 'connecting' | 'connected' | 'waiting' | 'kicked' | 'failed' | 'closed'

/** The address of a gateway, or that of a relay with the gateways that it may select from. */
export type Route = string | { readonly relay: string; readonly gateways: readonly string[] }

export interface ClientLink {
  /** The actual address, if it differs from the dialed one. */
  readonly address?: string
  /** Address of the relay, if the connection uses one. */
  readonly relay?: string
  /** Whether the connection uses HTTP long polling. */
  readonly isPolling?: boolean
  /** Returns false if the packet was dropped. */
  send(packet: Packet): boolean
  close(): void
}

export interface DialEvents {
  /** Aborts the attempt, if it has not opened a connection yet. No events follow then. */
  readonly signal?: AbortSignal | undefined
  onOpen(link: ClientLink): void
  onPacket(packet: Packet): void
  /** Called when the attempt fails or the connection closes. No further events follow. */
  onClose(error: RingsetError | undefined): void
}

/**
 * The environment of a client core: real sockets and timers in `MessengerClient`, fakes in tests.
 */
export interface CoreEnv extends Clock {
  readonly random: Random
  dial(address: string, events: DialEvents): void
  /**
   * Fetches a connect token. May call `done` synchronously.
   * @param newer true if the last token was refused or expires soon.
   */
  token(done: (token: string | RingsetError) => void, newer: boolean): void
  onState(state: ClientState, error: RingsetError | undefined): void
  /** Called for a packet that is not part of connecting, sending or receiving messages. */
  onNotice?(packet: Packet): void
  /**
   * Asks for one `tick` after this long, while ticks are rare. Browsers do not delay a timer that
   * was set while handling a received message.
   */
  tickIn?(delayMs: number): void
  /**
   * Called when read states may have changed without a notice, and must be reread: at the first
   * connection, and when the set does not know the changes since the device's position.
   */
  onChangesUnknown?(): void
  readonly onStarted?: Start['onStarted']
  /** Defined if the device is passive. Returns the groups whose messages it needs. */
  readonly shown?: (() => string[]) | undefined
  /** Called for each connection. Returns a value if the device must start anew in this cluster. */
  onCluster?(cluster: ConnectedCluster): Start | undefined
}

/** The fields of CONNECTED that identify a cluster and its history. */
export interface ConnectedCluster {
  readonly clusterId: number
  readonly restoredEra: number
  readonly restoredToMs?: number | undefined
  readonly serverTimeMs: number
  readonly isRolledBack?: boolean | undefined
}

/** The starting point for a device that has no stored positions. */
export interface Start {
  /**
   * If defined, the device starts at the newest messages. Called when all sessions have a cursor.
   */
  readonly onStarted?: (() => void) | undefined
}

export interface CoreOptions {
  readonly deviceId: string
  readonly class: DeviceClass
  /** The sequence number of the previous run's last connection, or 0. */
  readonly connSeq: number
  /** Whether a new token may be fetched after a token is rejected. */
  readonly freshTokens: boolean
  /**
   * Whether the client can wait in the sign-in queue. It is false if the owner gives up after a few
   * seconds, however long the queue is. Default: true.
   */
  readonly canWait?: boolean
}
