import { connect, type Socket } from 'node:net'
import { noMetrics, silentLog } from '@ringset/base'
import { answer, packet } from '@ringset/protocol/packets'
import { Budgets } from '@ringset/services/foundation'
import { generate, type IConnectPacket, type Packet, parser } from 'mqtt-packet'
import { createMqttService } from '../../src/features/mqtt/mqtt.ts'
import { type ListenerTestOptions, startListener } from './client-listener-harness.ts'
import { eventually } from './eventually.ts'
import { MemoryRecords } from './memory-records.ts'
import { realClock } from './peer-network-harness.ts'

const position = { slotEpoch: 1, index: 1 }
const welcome = {
  heartbeatMinMs: 10_000,
  heartbeatMaxMs: 60_000,
  serverTimeMs: 0,
  bodyLimitBytes: 65_536,
  clusterId: 1,
  reconnectMs: 2_000,
  position,
  restoredEra: 0,
  editWindowMs: undefined
}
const pong = { serverTimeMs: 0, more: false, heads: [], reads: [], position, compare: false }

/** MQTT ports of a gateway that accepts every user, and answers only CONNECT and PING. */
export function startMqttListener(
  options: ListenerTestOptions = {},
  log = silentLog,
  rates = { readBytesPerSecondPerUser: 0, sendBytesPerSecondPerUser: 0 }
) {
  const { translate } = createMqttService({
    bootId: 1,
    clock: realClock,
    log,
    metrics: noMetrics,
    forwarder: undefined,
    budgets: new Budgets(rates, realClock),
    records: new MemoryRecords().records
  })
  return startListener({
    ...options,
    translate,
    onPacket(listener, connId, received) {
      if (received.kind === 'CONNECT') listener.send(connId, packet('CONNECTED', welcome))
      if (received.kind === 'PING') listener.send(connId, answer(received, 'PONG', pong))
    }
  })
}

type PacketOf<Command> = Extract<Packet, { cmd: Command }>

/** An MQTT client that sends nothing automatically. */
export class RawMqtt {
  readonly socket: Socket
  /** The packets that `next` has not returned. */
  readonly received: Packet[] = []
  readonly closed: Promise<void>
  readonly #options: { protocolVersion: number }

  /** @param prefix is sent before CONNECT. */
  constructor(port: number, request: Partial<IConnectPacket>, prefix = '') {
    const { protocolVersion = 5 } = request
    this.#options = { protocolVersion }
    const reader = parser(this.#options).on('packet', packet => this.received.push(packet))
    this.socket = connect(port, '127.0.0.1').on('data', chunk => reader.parse(chunk))
    this.closed = new Promise(resolve => this.socket.on('error', () => {}).on('close', resolve))
    this.socket.write(prefix)
    this.send({ cmd: 'connect', clientId: '', protocolVersion, ...request })
  }

  send(sent: Packet): void {
    this.socket.write(generate(sent, this.#options))
  }

  publish(topic: string, payload: string | Buffer, more: Partial<PacketOf<'publish'>> = {}): void {
    const flags = { qos: 1, dup: false, retain: false } as const
    this.send({ cmd: 'publish', topic, payload, messageId: 1, ...flags, ...more })
  }

  /** Resolves with the reason codes. */
  async subscribe(...filters: string[]): Promise<unknown[]> {
    const subscriptions = filters.map(topic => ({ topic, qos: 1 as const }))
    this.send({ cmd: 'subscribe', messageId: 1, subscriptions })
    return (await this.next('suback')).granted
  }

  /** Resolves when the server has read all earlier packets. */
  async ping(): Promise<void> {
    this.send({ cmd: 'pingreq' })
    await this.next('pingresp')
  }

  next<Command extends Packet['cmd']>(command: Command): Promise<PacketOf<Command>> {
    return eventually(`${command} arrives`, 10_000, async () => {
      const at = this.received.findIndex(({ cmd }) => cmd === command)
      return at < 0 ? undefined : (this.received.splice(at, 1)[0] as PacketOf<Command>)
    })
  }
}
