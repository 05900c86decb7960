import type { Instruments } from '@ringset/base/ports.ts'
import { Prng } from '@ringset/base/prng.ts'
import type { Translate } from '@ringset/net/clients/client-listener.ts'
import { FailureLog } from '@ringset/net/failure-log.ts'
import type { Translator } from '@ringset/node/host/node-feature.ts'
import type { Budgets } from '@ringset/services/foundation/budgets/budgets.ts'
import type { Forwarder } from '@ringset/services/foundation/devices/forwarder.ts'
import { SessionStore } from '@ringset/services/foundation/devices/stored-session.ts'
import type { Records } from '@ringset/services/foundation/records/records.ts'
import { MqttTransport } from './mqtt-transport.ts'

export interface MqttOptions extends Instruments {
  readonly bootId: number
  readonly records: Records
  readonly budgets: Budgets
  readonly forwarder: Forwarder | undefined
}

/** MQTT for the gateways of one node: see docs/build/mqtt.md. */
export function createMqttService(options: MqttOptions): Translator {
  const { bootId, records, budgets, clock, log, metrics } = options
  const store = new SessionStore(records, clock.wallMs)
  const refusals = new FailureLog(log, 'mqtt_refused')
  const env = { clock, log, refusals, metrics, store, budgets, random: new Prng(bootId, 'mqtt') }
  const translator = (forwarder: Forwarder | undefined): Translate => {
    const shared = { ...env, forwarder }
    return (stream, charge) => new MqttTransport(stream, charge, shared)
  }
  return { translate: translator(options.forwarder), translateForwarded: translator(undefined) }
}
