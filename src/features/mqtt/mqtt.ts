import { type Instruments, Prng } from '@ringset/base'
import { FailureLog } from '@ringset/net'
import type { Translate } from '@ringset/net/server'
import type { Translator } from '@ringset/node/host'
import { type Budgets, type Forwarder, SessionStore } from '@ringset/services/foundation'
import type { Records } from '@ringset/services/records'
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
