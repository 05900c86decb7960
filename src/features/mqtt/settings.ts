import { type FeatureSettings, rolesOf } from '@ringset/control/config'
export const settings: FeatureSettings = {
  gatewayPort: 'mqttPort',
  rules: {
    'mqtt-in-every-set': (config, report) => {
      const open = rolesOf(config, 'transfer').filter(({ role }) => role.mqttPort !== undefined)
      if (open.length === 0) return
      config.sets.forEach((set, i) => {
        if (open.some(({ role }) => role.set === set.id)) return
        const text = `no gateway of set ${set.id} has an \`mqttPort\`, unlike those of other sets: its users could not connect with MQTT`
        report(['sets', i], text)
      })
    }
  }
}
