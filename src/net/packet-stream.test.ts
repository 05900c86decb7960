import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import {
  decodeFrame,
  type Frame,
  FrameReader,
  type Packet,
  packet,
  priorities
} from '@ringset/protocol/packets'
import { FakeTableKeeper } from '@ringset/test/support/fake-table-keeper.ts'
import { frameOf } from '@ringset/test/support/raw-peer.ts'
import { describe, expect, it } from 'vitest'
import { PacketStream, WriteTurn } from './packet-stream.ts'
import { SocketTransport } from './transports/socket-transport.ts'
import { turnEnd } from './turn-end.ts'

const view = new FakeTableKeeper().view()
const frameLimit = 1 << 24
const owner = { onFrame() {}, onRefused() {}, onGarbage() {}, onClosed() {} }

/** A socket that completes writes only when the test says so, and decodes the written frames. */
class SlowSocket extends Duplex {
  readonly #reader = new FrameReader(frameLimit)
  #take: (() => void) | undefined
  /** If true, every write completes immediately. */
  free = false
  taken: string[] = []

  override _read(): void {}

  override _writev(chunks: { chunk: Buffer }[], done: (error?: Error) => void): void {
    this.#offer(Buffer.concat(chunks.map(({ chunk }) => chunk)), done)
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.#offer(chunk, done)
  }

  #offer(bytes: Buffer, done: () => void): void {
    // Copies the bytes at the time of the write.
    this.#reader.push(Buffer.from(bytes))
    this.#take = () => {
      this.#take = undefined
      this.#read()
      done()
    }
    if (this.free) this.#take()
  }

  #read(): void {
    const reader = this.#reader
    while (reader.next()) {
      const { packet: got } = decodeFrame(reader.buffer, reader.start, reader.end)
      this.taken.push(`${got.priority === priorities.urgent ? 'u' : 'b'}${got.sequence}`)
    }
  }

  /**
   * Completes the pending write, and waits until the stream has been notified. Returns false if no
   * write was pending.
   */
  async takes(): Promise<boolean> {
    if (this.#take === undefined) return false
    this.#take()
    await new Promise(resolve => setImmediate(resolve))
    return true
  }
}

class Fixture {
  readonly socket = new SlowSocket({ writableHighWaterMark: 16 * 1024 })
  readonly turn = new WriteTurn(turnEnd)
  readonly transport = new SocketTransport(this.socket as unknown as Socket)
  readonly stream = new PacketStream(this.transport, owner, this.turn, frameLimit)
  #bulk = 0
  #urgent = 0

  #send(sent: Packet): void {
    expect(this.stream.send(sent, 0, 0, view, frameLimit)).toBe(true)
  }

  bulk(count: number, bytes = 32 * 1024): void {
    for (let i = 0; i < count; i++) {
      const data = Buffer.alloc(bytes)
      this.#send(packet('RAFT', { data }, { sequence: ++this.#bulk }))
    }
  }

  urgent(): void {
    const header = { sequence: ++this.#urgent, priority: priorities.urgent }
    this.#send(packet('RAFT', { data: Buffer.alloc(20) }, header))
  }

  /** Returns the frames written since the last call. */
  taken(): string[] {
    const { taken } = this.socket
    this.socket.taken = []
    return taken
  }

  async takeAll(): Promise<string[]> {
    while (await this.socket.takes());
    return this.taken()
  }
}

const bulks = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, i) => `b${from + i}`)

describe('frames on a socket that accepts data', () => {
  it('leave in the order of sending', () => {
    const fixture = new Fixture()
    fixture.socket.free = true
    fixture.bulk(3)
    fixture.urgent()
    fixture.bulk(1)
    fixture.urgent()
    fixture.turn.flush()
    expect(fixture.taken()).toEqual(['b1', 'b2', 'b3', 'u1', 'b4', 'u2'])
    expect(fixture.stream.backlogBytes).toBe(0)
  })
})

describe('frames on a full socket', () => {
  it('that are urgent wait only for data in the socket, not for the queue', async () => {
    const fixture = new Fixture()
    fixture.bulk(200)
    fixture.turn.flush()
    fixture.urgent()
    fixture.urgent()
    expect(fixture.taken()).toEqual([])
    await fixture.socket.takes()
    expect(fixture.taken()).toEqual(['b1', 'b2'])
    await fixture.socket.takes()
    expect(fixture.taken().slice(0, 2)).toEqual(['u1', 'u2'])
  })

  it('keep their order within their priority, and all arrive', async () => {
    const fixture = new Fixture()
    const arrived: string[] = []
    for (let round = 0; round < 20; round++) {
      fixture.bulk(3)
      fixture.urgent()
      await fixture.socket.takes()
      arrived.push(...fixture.taken())
    }
    arrived.push(...(await fixture.takeAll()))
    expect(arrived.filter(name => name.startsWith('b'))).toEqual(bulks(1, 60))
    expect(arrived.filter(name => name.startsWith('u'))).toEqual(
      Array.from({ length: 20 }, (_, i) => `u${i + 1}`)
    )
    expect(fixture.stream.backlogBytes).toBe(0)
    fixture.socket.free = true
    fixture.bulk(1)
    fixture.urgent()
    fixture.turn.flush()
    expect(fixture.taken()).toEqual(['b61', 'u21'])
  })

  it('that are not urgent make progress beside many urgent ones', async () => {
    const fixture = new Fixture()
    fixture.bulk(20)
    fixture.turn.flush()
    for (let round = 0; round < 20; round++) {
      for (let i = 0; i < 400; i++) fixture.urgent()
      await fixture.socket.takes()
    }
    expect(fixture.taken().filter(name => name.startsWith('b'))).toEqual(bulks(1, 20))
  })

  it('count in the backlog with any priority', async () => {
    const fixture = new Fixture()
    fixture.bulk(10, 100_000)
    fixture.turn.flush()
    const bulkBytes = fixture.stream.backlogBytes
    expect(bulkBytes).toBeGreaterThan(1_000_000)
    expect(fixture.stream.urgentBytes).toBe(0)
    fixture.urgent()
    const { urgentBytes } = fixture.stream
    expect(urgentBytes).toBeGreaterThan(20)
    expect(fixture.stream.backlogBytes).toBe(bulkBytes + urgentBytes)
    await fixture.takeAll()
    expect(fixture.stream.backlogBytes + fixture.stream.urgentBytes).toBe(0)
  })

  it('are all sent when the stream is closed', async () => {
    const fixture = new Fixture()
    fixture.bulk(10)
    fixture.turn.flush()
    fixture.urgent()
    fixture.bulk(1)
    fixture.stream.finish()
    const arrived = await fixture.takeAll()
    expect(arrived).toEqual(['b1', 'b2', 'u1', ...bulks(3, 11)])
    expect(fixture.socket.writableFinished).toBe(true)
  })

  it('that are already encoded keep their order among those that are not urgent', async () => {
    const fixture = new Fixture()
    fixture.bulk(4)
    fixture.turn.flush()
    const whole = frameOf(packet('LINK_PING', {}, { sequence: 77 }))
    expect(fixture.stream.sendEncoded(whole)).toBe(true)
    fixture.bulk(1)
    expect(await fixture.takeAll()).toEqual([...bulks(1, 4), 'b77', 'b5'])
  })
})

it('keeps nothing of a lent buffer, however the frames are divided', () => {
  const bodies = [1, 200, 900, 3].map(size => Buffer.alloc(size, size))
  const frames = bodies.map(body =>
    frameOf(packet('SEND', { clientMsgId: 1, session: 's', type: 1, body }))
  )
  const bytes = Buffer.concat(frames)
  for (const pieceBytes of [1, 7, 300, 1_000, bytes.length]) {
    const received: Packet[] = []
    const keeper = { ...owner, onFrame: ({ packet: kept }: Frame) => received.push(kept) }
    const transport = new SocketTransport(new SlowSocket() as unknown as Socket)
    const stream = new PacketStream(transport, keeper, new WriteTurn(turnEnd), frameLimit)
    const lent = Buffer.alloc(pieceBytes)
    for (let at = 0; at < bytes.length; at += pieceBytes) {
      stream.receivedLent(lent, bytes.copy(lent, 0, at))
      lent.fill(0xff)
    }
    expect(received.map(sent => (sent as Packet<'SEND'>).payload.body)).toEqual(bodies)
  }
})
