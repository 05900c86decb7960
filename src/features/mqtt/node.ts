import type { NodeFeature } from '@ringset/node/host'
import { errors } from './errors.ts'
import { settings } from './settings.ts'

/** MQTT 3.1.1 and 5 at the gateways. */
export const mqtt: NodeFeature = {
  name: 'mqtt',
  settings,
  errors,
  protocol: {
    schemes: ['mqtt', 'mqtts'],
    start: async node => (await import('./mqtt.ts')).createMqttService(node)
  }
}
