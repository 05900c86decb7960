import type { Random, RingsetError } from '@ringset/base'
import type { ClientTransports } from '@ringset/net/portable'

/** A new device of a benchmark's user. It starts at the newest messages. */
export interface PopulationClient {
  start(): void
  /** Returns whether the client is still busy. */
  tick(): boolean
  /**
   * @param id identifies the message on arrival; 0 if nobody waits for it.
   * @param deadlineAtMs the deadline, on the `performance.now` clock.
   * @param onDone receives a `RingsetError` if the message failed.
   */
  send(session: string, id: number, deadlineAtMs: number, onDone: (result: unknown) => void): void
  /** Drops the connection abruptly, like a network failure. The client then reconnects. */
  interrupt(): void
  close(): void
}

export type CreateClient = (host: ClientHost, uid: string) => PopulationClient

/** State and callbacks shared by a benchmark's clients. */
export interface ClientHost {
  readonly transports: ClientTransports
  readonly addresses: readonly string[]
  readonly random: Random
  token(uid: string): string
  /** Called when a message from another user arrives. */
  onMessage(id: number): void
  /** Called when a client has compared its cursors with its set and has all messages. */
  onCaughtUp(client: PopulationClient): void
  /**
   * Called when a client needs frequent ticks. Ticking every client would dominate the generator's
   * work.
   */
  onBusy(client: PopulationClient): void
  /** Called when a connection closes. */
  onDisconnected(client: PopulationClient): void
  /** Called when a client fails permanently and will not reconnect. */
  onFailed(error: RingsetError): void
}
