import type { ClientScheme, ErrorCode } from '@ringset/base'
import type { Packet } from './packets/packet.ts'
import type { Role } from './role.ts'

/**
 * The client connections of a gateway, as the driver provides them. Only the driver limits their
 * number.
 */
export interface ClientLinks {
  /**
   * Returns false if the packet was dropped: the connection is closed or its queue is over the soft
   * limit. Over the hard limit the driver closes the connection.
   */
  send(connId: number, packet: Packet): boolean
  /**
   * Marks a connection as authenticated. Until then, the driver accepts only small frames and few
   * bytes. Each call charges one CONNECT to `caller`, who also pays for the connection's later
   * traffic.
   */
  authenticated(connId: number, caller: string): void
  /** Charges the caller for the work a message caused in the sets. The driver may throttle it. */
  charge(caller: string, workBytes: number): void
  /**
   * Sends ERROR if a code is given, flushes the queue within a timeout, and closes the connection.
   * The driver then calls `onClientClosed`.
   */
  close(connId: number, code?: ErrorCode, text?: string, retryAfterMs?: number): void
}

/**
 * Client connection events from the driver. connIds increase and are never re-used within a
 * process.
 */
export interface ClientEvents {
  onClientOpen(connId: number, scheme: ClientScheme): void
  onClientPacket(connId: number, packet: Packet): void
  onClientClosed(connId: number): void
}

export type TransferRole = Role & ClientEvents
