/// <reference lib="esnext.disposable" preserve="true" />
import type { RingsetError } from '@ringset/base'

/** A room message, including the user's own messages. */
export interface RoomMessage {
  readonly room: string
  /** Increases with each message in the room, possibly with gaps. */
  readonly id: number
  /** The sender's uid. */
  readonly from: string
  /** The body type. It is `other` for types that this SDK version does not know. */
  readonly type: 'text' | 'bytes' | 'url' | 'other'
  readonly body: Uint8Array
  /** The body, decoded as UTF-8. */
  readonly text: string
  /** Time at which the cluster accepted the message; ms since 1970. */
  readonly atMs: number
}

/** The state of a room for this client. It is immutable: each change creates a new one. */
export interface RoomSnapshot {
  /**
   * `joining`: the client is not in the room, and tries to join it, even after an interruption.
   * `left`: before `join`, after `leave`, and after a final error such as ROOM_BANNED.
   */
  readonly state: 'left' | 'joining' | 'joined'
  /** Why the client is not in the room, unless it left voluntarily. */
  readonly error: RingsetError | undefined
  /** Approximate number of connections in the room; 0 unless the state is `joined`. */
  readonly listeners: number
  /** Whether only back ends may send to the room. */
  readonly readOnly: boolean
  /** The newest 200 received messages, oldest first. `leave` empties the list. */
  readonly messages: readonly RoomMessage[]
}

/** The events of a room, and the value that a listener receives. */
export interface RoomEvents {
  /** Emitted at most once per message, in room order. Retained messages come first. */
  message: RoomMessage
  /** Emitted once per batch of messages, and once for every other change. */
  change: RoomSnapshot
}

/** Options of a room's calls. */
export interface RoomCallOptions {
  /** Aborting this signal rejects the call with CANCELLED. */
  readonly signal?: AbortSignal | undefined
  /** The call rejects with TIMEOUT after this long. Default: 10 s. */
  readonly timeoutMs?: number | undefined
}

export interface RoomSendOptions extends RoomCallOptions {
  /** Default: `text` for a string, `bytes` for a Uint8Array. */
  readonly type?: 'text' | 'bytes' | 'url' | undefined
}

/** The position of an accepted message, as in `RoomMessage`. */
export interface RoomSent {
  readonly id: number
  readonly atMs: number
}

/**
 * A room: a name under which any signed-in user can listen and send. A listener can miss messages,
 * for example while it reconnects. See docs/build/features.md.
 */
export interface Room extends Disposable {
  readonly name: string
  readonly snapshot: RoomSnapshot

  /** Adds a listener and returns a function that removes it. */
  on<E extends keyof RoomEvents>(event: E, listener: (value: RoomEvents[E]) => unknown): () => void

  /**
   * Joins the room, and resolves once the room's retained messages have arrived. Until `leave` the
   * client rejoins after each interruption, even if this call rejects with TIMEOUT or CANCELLED.
   * Rejects with ROOM_BANNED or TOO_MANY_ROOMS.
   */
  join(options?: RoomCallOptions): Promise<void>

  /**
   * Leaves the room. Does nothing if the client is not in it. A `using` declaration calls this at
   * the end of its block.
   */
  leave(): void

  /**
   * Sends a message, and resolves when the cluster has accepted it. The body can be at most 4,096
   * bytes. Messages are sent one at a time, in call order, even without `join`. Rejects with
   * ROOM_BUSY, ROOM_READ_ONLY, ROOM_BANNED, BODY_TOO_LARGE, RATE_LIMITED …
   */
  send(body: string | Uint8Array, options?: RoomSendOptions): Promise<RoomSent>
}
