import { errorCodes } from '@ringset/base'
import {
  added,
  ByteReader,
  ByteWriter,
  blob,
  type Field,
  list,
  record,
  struct,
  uint
} from '@ringset/base/encoding'
import { claimedUid } from '@ringset/protocol'
import {
  decodeFrame,
  encodeFrame,
  headerBytes,
  type KindName,
  kinds,
  packet
} from '@ringset/protocol/packets'
import type { RaftMessage } from '@ringset/raft'
import { highestLevel } from '@ringset/routing-table'
import { createTableKeeper, encodeTable } from '@ringset/routing-table/codec'
import { describe, expect, it } from 'vitest'
import * as layouts from '../../src/protocol/packets/layouts.ts'
import { decodeRaftMessage, encodeRaftMessage } from '../../src/raft/codec.ts'
import { contentHash } from '../../src/routing-table/table-codec.ts'
import { deviceState } from '../../src/sdk/client/store/device-state.ts'
import { packetSamples } from '../support/packet-samples.ts'
import { sampleTable } from '../support/sample-table.ts'

const laterFields = Buffer.from([7, 1, 2, 3])
const extended = (bytes: Buffer): Buffer => Buffer.concat([bytes, laterFields])

function bytesOf<T>(field: Field<T>, value: T): Buffer {
  const writer = new ByteWriter(1)
  field.write(writer, value)
  return writer.copy()
}

function frameOf(kind: KindName): Buffer {
  const writer = new ByteWriter()
  encodeFrame(writer, packet(kind, packetSamples[kind]), 0, 0, 0, 0)
  return writer.copy()
}

const payloadOf = (frame: Buffer): unknown => decodeFrame(frame, 0, frame.length).packet.payload

describe('a peer of a later version', () => {
  it.each(Object.keys(kinds) as KindName[])('may add fields to %s', kind => {
    expect(payloadOf(extended(frameOf(kind)))).toEqual(payloadOf(frameOf(kind)))
  })

  it('may add fields to every nested structure: it is a record, or a message', () => {
    const named = Object.entries(layouts).filter(([, it]) => (it as Field<unknown>).parts?.length)
    const fields = [...Object.values(kinds).map(kind => kind.payload), ...named.map(([, it]) => it)]
    const parts = fields.flatMap(field => (field as Field<unknown>).parts)
    expect(parts.filter(part => /(?<!record )\{/.test(part))).toEqual([])
    const closed = named.filter(([, it]) => !('body' in (it as object))).map(([name]) => name)
    expect(closed.filter(name => !/message/i.test(name))).toEqual([])
  })

  it.each([0, 124, 125, 16_379, 16_380, 70_000])('exchanges records of %d bytes', size => {
    const shape = { id: uint(), data: blob(size) }
    const older = list(record(shape))
    const later = list(record({ ...shape, rank: added(uint(), 5) }))
    const items = [1, 2].map(id => ({ id, data: Buffer.alloc(size, id) }))
    const ranked = (rank: number) => items.map(item => ({ ...item, rank }))
    expect(older.read(new ByteReader(bytesOf(later, ranked(300))))).toEqual(items)
    expect(later.read(new ByteReader(bytesOf(older, items)))).toEqual(ranked(5))
    expect(later.read(new ByteReader(bytesOf(later, ranked(300))))).toEqual(ranked(300))
  })

  it('cannot make a record extend beyond its length or its packet', () => {
    const pair = record({ a: uint(), b: uint() })
    for (const bytes of [
      [1, 1, 1],
      [3, 1, 1]
    ]) {
      expect(() => pair.read(new ByteReader(Buffer.from(bytes)))).toThrow('is truncated')
    }
  })

  it('cannot declare an added field where its absence is not detectable', () => {
    const open = struct({ rank: added(uint(), 0) })
    expect(() => struct({ rank: added(uint(), 0), id: uint() })).toThrow('follow')
    expect(() => struct({ open })).toThrow('record')
    expect(() => list(open)).toThrow('record')
  })

  it('may end a connection for a new reason', () => {
    const frame = frameOf('KICK')
    frame[headerBytes] = 99
    expect(payloadOf(frame)).toMatchObject({ reason: 'kicked' })
  })

  it('may send a new error code: outcome and retry are kept', () => {
    const { payload } = kinds.ERROR
    for (const { number, outcome, retry } of Object.values(errorCodes)) {
      const sent = { code: number, text: 'why', retryAfterMs: 9, hint: undefined }
      const bytes = bytesOf(payload, sent)
      const rest = bytes.subarray(1 + bytesOf(uint(), number).length)
      const renumbered = Buffer.concat([bytes.subarray(0, 1), bytesOf(uint(), 60_000), rest])
      const read = payload.read(new ByteReader(renumbered))
      const known = Object.values(errorCodes).find(entry => entry.number === read.code)
      expect(known).toMatchObject({ outcome, retry })
      expect(read).toEqual({ ...sent, code: read.code })
    }
  })

  it('may add fields to Raft messages', () => {
    const head = { from: 1, to: 2, term: 3, commit: 4 }
    const entries = [{ index: 5, term: 3, kind: 0, data: Buffer.from('a') }] as const
    const messages: RaftMessage[] = [
      { ...head, type: 'heartbeat', round: 1, mayRepair: false },
      { ...head, type: 'append', prevIndex: 4, prevTerm: 3, entries }
    ]
    for (const message of messages) {
      expect(decodeRaftMessage(extended(encodeRaftMessage(message)))).toEqual(message)
    }
  })

  it('may add fields to a table of its level, which is forwarded unchanged', () => {
    const encodedAt = (level: number): Buffer => {
      const body = extended(encodeTable({ ...sampleTable(2), level }).subarray(0, -8))
      const hash = Buffer.alloc(8)
      hash.writeBigUInt64BE(BigInt(contentHash(body)))
      return Buffer.concat([body, hash])
    }
    const keeper = createTableKeeper()
    expect(keeper.adopt(encodedAt(highestLevel))).toBe('malformed')
    const later = encodedAt(highestLevel + 1)
    const damaged = Buffer.from(later)
    damaged[later.length - 9]!++
    expect(keeper.adopt(damaged)).toBe('malformed')
    expect(keeper.adopt(later)).toBe('adopted')
    expect(keeper.view().table).toEqual({ ...sampleTable(2), level: highestLevel + 1 })
    expect(keeper.updateFrom(0)).toEqual(later)
  })

  it('may issue tokens of a new format, which the SDK passes on', () => {
    expect(claimedUid('rs2.YW5u.1900000000000.key-7.mac')).toBe('ann')
  })

  it('may add keys to the store of the SDK, or state a format that this SDK refuses', () => {
    expect(deviceState(new Map([['later/key', 'x']]))).toEqual(deviceState(new Map()))
    expect(() => deviceState(new Map([['format', '2']]))).toThrow(
      expect.objectContaining({ code: 'FORMAT_TOO_NEW' })
    )
  })
})
