import type { RingsetError } from '@ringset/core/base/errors.ts'

/** Handles the events of a transport. Fault injection inserts itself between the two. */
export interface TransportOwner {
  transport: Transport
  /** An empty chunk is a control frame of the transport. */
  received(chunk: Buffer): void
  /** Like `received`, for the start of a buffer that is overwritten after the call. */
  receivedLent?(buffer: Buffer, sizeBytes: number): void
  /** The transport accepts data again after it was `full`. */
  drained(): void
  /** The peer violates the protocol of the transport. The owner must close. */
  failed(error: RingsetError): void
  /** The connection is closed. Called once. */
  closed(): void
}

/**
 * An ordered, two-way byte stream with backpressure. It hides from `PacketStream` whether a
 * connection uses TCP, TLS, WebSocket or long polling. A received chunk may end within a frame.
 */
export interface Transport {
  owner: TransportOwner
  /** False stops reading: backpressure to the peer. */
  reading: boolean
  /** False when the connection is closed or closing. */
  readonly writable: boolean
  /** Written bytes that the operating system has not accepted yet. */
  readonly pendingBytes: number
  /** Whether the owner must wait for `drained` before the next `write`. */
  readonly full: boolean
  /** Bytes received from the peer. */
  readonly bytesRead: number
  /** The error that closed the connection, if any. */
  readonly error: Error | null
  /**
   * The owner is ready for events. Client transports can receive data along with the handshake,
   * before they have an owner. They hold all events until this call.
   */
  start?(): void
  /**
   * The peer may send large amounts of data from now on. For transports that collect data before
   * they deliver it.
   */
  authenticated?(): void
  /** `bytes` must not change before `pendingBytes` is 0. */
  write(bytes: Buffer): void
  /**
   * Closes after all written bytes. The owner destroys the transport if the peer does not close.
   */
  end(): void
  /** Closes immediately. */
  destroy(): void
  /** Like `destroy`, but the peer also loses the data that it has not read yet. */
  reset(): void
}
