import { randomUUID } from 'node:crypto'
import { connect } from '@ringset/tools/mqtt.ts'
import type { Adapter, Setup, Start } from './adapter.ts'

const sessionTakenOver = 0x8e

function startMqtt(setup: Setup, hadSession: boolean): Start {
  return async report => {
    const client = connect(`mqtt://127.0.0.1:${setup.mqttPort}`, {
      protocolVersion: 5,
      clientId: 'd',
      clean: false,
      properties: { sessionExpiryInterval: 3_600 },
      username: setup.uid,
      password: setup.token(),
      resubscribe: false,
      reconnectPeriod: 200,
      reconnectOnConnackError: true
    })
    client.on('error', () => {})
    client.on('message', (topic, payload, { dup }) => {
      if (topic.endsWith('/messages'))
        report({ type: 'message', text: `${payload}`, isFlagged: dup })
      else if (JSON.parse(`${payload}`).kind === 'gap') report({ type: 'gap' })
    })
    client.on('disconnect', ({ reasonCode, properties }) => {
      if (reasonCode !== sessionTakenOver) return
      report({ type: 'error', code: `${properties?.userProperties?.code}` })
      client.end(true)
    })
    let isSubscribed = hadSession
    let isResumable = hadSession
    await new Promise<void>(resolve => {
      client.on('connect', async ({ sessionPresent }) => {
        if (!sessionPresent && isResumable) report({ type: 'reset' })
        isResumable = true
        isSubscribed &&= sessionPresent
        isSubscribed ||= await client.subscribeAsync('inbox/#', { qos: 1 }).then(
          () => true,
          () => false
        )
        if (isSubscribed) resolve()
      })
    })
    return {
      async send(to, text) {
        await client.publishAsync(`users/${to}/messages/${randomUUID()}`, text, { qos: 1 })
      },
      copy: async () => startMqtt(setup, true),
      stop: () => client.endAsync(!client.connected)
    }
  }
}

export const mqttAdapter: Adapter = {
  name: 'MQTT',
  position: 'server',
  create: setup => startMqtt(setup, false)
}
