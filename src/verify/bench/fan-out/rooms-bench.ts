import { ByteReader } from '../../../base/bytes.ts'
import { grouped } from '../../../base/counted.ts'
import { headerBytes } from '../../../protocol/packets/frame.ts'
import { kinds } from '../../../protocol/packets/kinds.ts'
import { packet } from '../../../protocol/packets/packet.ts'
import { roomName } from '../../../protocol/packets/room-kinds.ts'
import { type BenchOptions, type BenchReport, describeEnvironment } from '../bench.ts'
import { logicClientOf, startLayout } from '../bench-cluster.ts'
import { type Operation, openLoop } from '../load.ts'
import type { BenchTransport } from '../population/online-users.ts'
import { FanOutMeter } from './fan-out-meter.ts'
import { kindAt, type ListenerScript, Listeners } from './listeners.ts'

const acked =
  'a listener has the message; further rows show the acknowledgement of the sender, and conversations of two at the same time'
const room = 'bench'
const bodyBytes = 128
/** One of this many listeners decodes its messages, for their latency. */
const sampleEvery = 500

export interface RoomsOptions extends BenchOptions {
  readonly layout: string
  readonly listeners: number
  /** Messages per second. */
  readonly rate: number
  readonly transport: BenchTransport
}

/** One room with many listeners, to which a back end sends at a fixed rate. */
export async function benchRooms(options: RoomsOptions): Promise<BenchReport> {
  const { layout, seconds, listeners: count, rate, transport, onProgress } = options
  onProgress(`starting the layout ${layout}`)
  const own = await startLayout({ layout, transport })
  const backend = logicClientOf(own)
  const meter = new FanOutMeter(own, transport)
  const listeners = new Listeners(own, transport, roomScript(meter))
  const publish: Operation = (_n, _worker, startedMs) => {
    const body = Buffer.alloc(bodyBytes, 'x')
    body.writeDoubleBE(startedMs)
    return backend.publish({ room, uid: 'host', body })
  }
  try {
    await meter.signIn()
    await listeners.signIn(count, done => onProgress(`${grouped(done)} listeners have joined`))
    onProgress(`${rate} messages a second`)
    const run = await meter.measure('deliveries', seconds, count, plan =>
      openLoop(publish, { ...plan, perSecond: rate })
    )
    const facts = { layout, transport, ...run.facts, disconnections: listeners.disconnections }
    return { suite: 'rooms', acked, runs: [{ ...run, facts }], environment: describeEnvironment() }
  } finally {
    listeners.close()
    meter.close()
    await backend.close()
    await own.close()
  }
}

function roomScript(meter: FanOutMeter): ListenerScript {
  const join = packet('ROOM_JOIN', { room, after: 0 }, { bootId: 2, sequence: 1 })
  return {
    onPacket(listener, received) {
      if (received.kind === 'CONNECTED') listener.send(join)
      for (const { body } of received.kind === 'ROOM_PUSH' ? received.payload.messages : []) {
        meter.latencies.record(performance.now() - body.readDoubleBE())
      }
      return received.kind === 'ROOM_JOIN_OK'
    },
    takesFrame({ index }, { buffer, start, end }) {
      if (buffer[start + kindAt] !== kinds.ROOM_PUSH.number) return false
      // The number of messages follows `room`, `listeners` and `readOnly`.
      const reader = new ByteReader(buffer, start + headerBytes, end)
      roomName.read(reader)
      reader.varint()
      reader.u8()
      meter.deliveries += reader.varint()
      meter.frames++
      return index % sampleEvery !== 0
    }
  }
}
