import type { Duplex } from 'node:stream'
import type { Instruments } from '../../../base/ports.ts'
import { Prng } from '../../../base/prng.ts'
import type { Translate } from '../../../net/clients/client-listener.ts'
import { FailureLog } from '../../../net/failure-log.ts'
import type { Records } from '../../foundation/records/records.ts'
import { Forwarder, type ForwarderOptions } from './forwarder.ts'
import { MqttTransport } from './mqtt-transport.ts'
import { SessionStore } from './stored-session.ts'

export interface MqttOptions extends Omit<ForwarderOptions, 'adopt'>, Instruments {
  readonly bootId: number
  readonly records: Records
  /** Passes a connection to a gateway of this node. False if it has no such MQTT port. */
  adopt(gatewayId: string, stream: Duplex, translate: Translate): boolean
}

export interface MqttService {
  /** For the MQTT ports of the node. */
  readonly translate: Translate
  /** Takes a connection that another node has forwarded. */
  accept(socket: Duplex): void
}

/** MQTT for the gateways of one node: see docs/build/mqtt.md. */
export function createMqttService(options: MqttOptions): MqttService {
  const { bootId, records, clock, log, metrics } = options
  const store = new SessionStore(records, clock.wallMs)
  const refusals = new FailureLog(log, 'mqtt_refused')
  const env = { clock, log, refusals, metrics, store, random: new Prng(bootId, 'mqtt') }
  const translator = (forwarder: Forwarder | undefined): Translate => {
    const shared = { ...env, forwarder }
    return (stream, charge) => new MqttTransport(stream, charge, shared)
  }
  // Gateways with different tables must not pass a connection back and forth.
  const forwarded = translator(undefined)
  const forwarder = new Forwarder({
    ...options,
    adopt: (gatewayId, stream) => options.adopt(gatewayId, stream, forwarded)
  })
  return { translate: translator(forwarder), accept: socket => forwarder.accept(socket) }
}
