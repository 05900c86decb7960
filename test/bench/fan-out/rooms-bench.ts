import { grouped } from '@ringset/base'
import { ByteReader } from '@ringset/base/encoding'
import { headerBytes, kinds, packet } from '@ringset/protocol/packets'
import type { BenchReport } from '@ringset/verify/bench'
import { roomName } from '../../../src/protocol/packets/room-kinds.ts'
import { FanOutMeter, type FanOutOptions, sampleEvery } from './fan-out-meter.ts'
import { kindAt, type ListenerScript, Listeners } from './listeners.ts'

const room = 'bench'

export interface RoomsOptions extends FanOutOptions {
  readonly listeners: number
  /** Messages per second. */
  readonly rate: number
}

/** One room with many listeners, to which a back end sends at a fixed rate. */
export function benchRooms(options: RoomsOptions): Promise<BenchReport> {
  const { listeners: count, rate, transport, onProgress } = options
  return FanOutMeter.run('rooms', options, async meter => {
    using listeners = new Listeners(meter.own, transport, roomScript(meter))
    await listeners.signIn(count, done => onProgress(`${grouped(done)} listeners have joined`))
    const run = await meter.measure('deliveries', count, rate, body =>
      meter.backend.publish({ room, uid: 'host', body })
    )
    return [{ ...run, facts: { ...run.facts, disconnections: listeners.disconnections } }]
  })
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
