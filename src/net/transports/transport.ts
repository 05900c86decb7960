import type { RingsetError } from '@ringset/base'

/**
 * Handles the events of a transport. Fault injection inserts itself between a transport and its
 * owner.
 */
export interface TransportOwner {
  transport: Transport
  /** Called with incoming data. An empty chunk stands for a transport control frame. */
  received(chunk: Buffer): void
  /** Like `received`, for the first `sizeBytes` of a buffer that is reused after the call. */
  receivedLent?(buffer: Buffer, sizeBytes: number): void
  /** Called when a `full` transport accepts data again. */
  drained(): void
  /** Called when the peer violates the transport protocol. The owner must close the transport. */
  failed(error: RingsetError): void
  /** Called once, when the connection has closed. */
  closed(): void
}

/**
 * An ordered, two-way byte stream with backpressure. It hides from `PacketStream` whether a
 * connection uses TCP, TLS, WebSocket or long polling. A received chunk may end within a frame.
 */
export interface Transport {
  owner: TransportOwner
  /** Set to false to pause reading, which applies backpressure to the peer. */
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
   * Signals that the owner is ready for events. Client transports can receive data along with the
   * handshake, before they have an owner. They hold all events until this call.
   */
  start?(): void
  /**
   * Allows the peer to send large amounts of data from now on. Only transports that buffer data
   * before delivering it need this.
   */
  authenticated?(): void
  /** Writes data. The caller must not modify `bytes` until `pendingBytes` is 0. */
  write(bytes: Buffer): void
  /**
   * Closes once all written bytes are sent. The owner destroys the transport if the peer does not
   * close.
   */
  end(): void
  /** Closes immediately. */
  destroy(): void
  /** Like `destroy`, but the peer also loses the data that it has not read yet. */
  reset(): void
}
