import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { generate, type Packet, parser } from 'mqtt-packet'
import type { World } from './world.ts'

const protocolVersion = 5

/** An MQTT client with a persistent session, which uses QoS 1. */
export class MqttDevice {
  received = 0
  readonly #socket: Socket
  /** The requests that await a response, by their id. CONNECT has none, and takes 0. */
  readonly #waiting = new Map<number, (error?: Error) => void>()
  #lastId = 0

  static async connect(world: World, uid: string, clientId: string): Promise<MqttDevice> {
    const { token } = await world.api.HTTP.issueToken({ uid })
    const device = new MqttDevice(world.ports.mqttPort!)
    const account = { username: uid, password: Buffer.from(token) }
    const session = { clientId, clean: false, properties: { sessionExpiryInterval: 3_600 } }
    await device.#ask({ cmd: 'connect', protocolVersion, ...account, ...session }, 0)
    return device
  }

  private constructor(port: number) {
    const reader = parser({ protocolVersion }).on('packet', packet => this.#take(packet))
    this.#socket = connect({ host: '127.0.0.1', port, noDelay: true })
      .on('data', chunk => reader.parse(chunk))
      .on('error', () => {})
      .on('close', () => {
        for (const settle of this.#waiting.values()) settle(new Error('MQTT connection closed'))
      })
  }

  subscribe(): Promise<void> {
    return this.#ask({ cmd: 'subscribe', subscriptions: [{ topic: 'inbox/#', qos: 1 }] })
  }

  send(to: string, payload: string): Promise<void> {
    const flags = { qos: 1, dup: false, retain: false } as const
    return this.#ask({ cmd: 'publish', topic: `users/${to}/messages`, payload, ...flags })
  }

  async close(): Promise<void> {
    this.#write({ cmd: 'disconnect' })
    await once(this.#socket.end(), 'close')
  }

  #ask(packet: Packet, messageId = (this.#lastId++ % 65_535) + 1): Promise<void> {
    this.#write({ ...packet, messageId })
    return new Promise((done, fail) => {
      this.#waiting.set(messageId, error => (error ? fail(error) : done()))
    })
  }

  #take(packet: Packet): void {
    const { messageId = 0 } = packet
    if (packet.cmd === 'publish') {
      this.received++
      if (packet.qos > 0) this.#write({ cmd: 'puback', messageId, reasonCode: 0 })
      return
    }
    const reason = ('reasonCode' in packet && packet.reasonCode) || 0
    this.#waiting.get(messageId)?.(reason >= 128 ? new Error(`MQTT reason ${reason}`) : undefined)
    this.#waiting.delete(messageId)
  }

  #write(packet: Packet): void {
    this.#socket.write(generate(packet, { protocolVersion }))
  }
}
