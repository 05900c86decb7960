import type { RingsetError } from '@ringset/core/base/errors.ts'
import type { Packet } from '@ringset/core/protocol/packets/packet.ts'
import type { Packet as MqttPacket } from 'mqtt-packet'

/** The connection interface used by a session's components. */
export interface ClientWire {
  /** Whether the client speaks MQTT 5. */
  readonly hasReasons: boolean
  /** Bytes that the client has not read yet. */
  readonly backlogBytes: number
  /** False if the packet is larger than the client accepts. */
  send(packet: MqttPacket): boolean
  /** Sends an acknowledgement, with an explanation of the error if the client accepts it. */
  answer(packet: MqttPacket, error: RingsetError | undefined): void
  /** False when the packet was dropped. */
  toGateway(packet: Packet): boolean
  /** Charges the conversion of a message for the client to the `delivery` limit. */
  debit(workBytes: number): void
  /** Whether that limit allows the next message. Otherwise the connection is flushed later. */
  mayWork(): boolean
  /** Closes the connection. */
  fail(error: RingsetError): void
}
