import { connect } from 'node:net'
import { RingsetError } from '@ringset/base'
import { generate, type Packet, parser } from 'mqtt-packet'

/**
 * Resumes a persistent MQTT session, takes its waiting messages, publishes one to `to`, and drops
 * the connection. Rejects if the gateway ends the connection first, or the signal aborts.
 */
export function visitByMqtt(
  port: number,
  user: { uid: string; token: string },
  to: string,
  signal: AbortSignal
): Promise<void> {
  const socket = connect({ host: '127.0.0.1', port, signal })
  const send = (packet: Packet) => socket.write(generate(packet))
  const packets = parser()
  return new Promise<void>((resolve, reject) => {
    socket.on('data', (data: Buffer) => packets.parse(data)).on('error', reject)
    socket.on('close', () => reject(new RingsetError('UNREACHABLE', 'the connection was closed')))
    packets.on('error', reject).on('packet', ({ cmd, messageId }) => {
      if (cmd === 'connack')
        send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'inbox/#', qos: 1 }] })
      else if (cmd === 'suback') {
        const message = { topic: `users/${to}/messages`, payload: 'by MQTT' }
        send({ cmd: 'publish', messageId: 2, qos: 1, dup: false, retain: false, ...message })
      } else if (cmd === 'publish' && messageId !== undefined) send({ cmd: 'puback', messageId })
      else if (cmd === 'puback') resolve()
    })
    send({
      cmd: 'connect',
      clientId: 'soak',
      clean: false,
      username: user.uid,
      password: Buffer.from(user.token)
    })
  }).finally(() => socket.destroy())
}
