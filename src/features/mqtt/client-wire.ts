import type { RingsetError } from '@ringset/base'
import type { Packet } from '@ringset/protocol/packets'
import type { Packet as MqttPacket } from 'mqtt-packet'

/** The connection interface used by a session's components. */
export interface ClientWire {
  /** Whether the client speaks MQTT 5. */
  readonly hasReasons: boolean
  /** Bytes that the client has not read yet. */
  readonly backlogBytes: number
  /** Returns false if the packet is larger than the client accepts. */
  send(packet: MqttPacket): boolean
  /** Sends an acknowledgement, with an explanation of the error if the client accepts it. */
  answer(packet: MqttPacket, error: RingsetError | undefined): void
  /** Returns false if the packet was dropped. */
  toGateway(packet: Packet): boolean
  /** Charges the work of converting a message against the `delivery` limit. */
  debit(workBytes: number): void
  /**
   * Whether the `delivery` limit allows another message. If not, the connection is flushed later.
   */
  mayWork(): boolean
  /** Closes the connection. */
  fail(error: RingsetError): void
}
