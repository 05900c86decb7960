import type { Duplex } from 'node:stream'
import { RingsetError } from '@ringset/base'
import { ByteWriter } from '@ringset/base/encoding'
import {
  decodeFrame,
  encodeFrame,
  FrameReader,
  hardLimits,
  linkIndex,
  type Packet
} from '@ringset/protocol/packets'
import type { DialEvents } from '@ringset/sdk/internal/client'
import { uncharged } from '../../foundation/budgets/call-work.ts'

/**
 * Speaks the client protocol over a stream to a gateway. The gateway may be in this process, so
 * each packet is passed on in a microtask: neither side is called while it is sending.
 */
export function linkGateway(stream: Duplex, events: DialEvents): void {
  const frames = new FrameReader(hardLimits.frameBytes)
  const read = (chunk: Buffer): void => {
    try {
      frames.push(chunk)
      while (frames.next()) {
        // The frame is copied, because the packet refers to its bytes, and the reader reuses its
        // buffer.
        const frame = Buffer.from(frames.buffer.subarray(frames.start, frames.end))
        events.onPacket(decodeFrame(frame, 0, frame.length).packet)
      }
    } catch (error) {
      stream.destroy(error as Error)
    }
  }
  const send = (packet: Packet): boolean => {
    const writer = new ByteWriter(256)
    encodeFrame(writer, packet, linkIndex, linkIndex, 0, 0)
    uncharged(() => queueMicrotask(() => stream.writable && stream.write(writer.finish())))
    return stream.writable
  }
  stream.on('data', (chunk: Buffer) => queueMicrotask(() => read(chunk)))
  stream.once('close', () => {
    const cause = stream.errored ?? undefined
    queueMicrotask(() => events.onClose(new RingsetError('UNREACHABLE', undefined, {}, cause)))
  })
  events.onOpen({ send, close: () => uncharged(() => stream.destroy()) })
}
