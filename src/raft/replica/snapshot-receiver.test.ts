import { silentLog } from '@ringset/base'
import { crc32 } from '@ringset/base/encoding'
import { describe, expect, it } from 'vitest'
import { MemoryDisk } from '../storage/memory/memory-store.ts'
import { ChunkWriter } from '../storage/rows/snapshot-chunk.ts'
import type { RaftMessage } from '../types.ts'
import { SnapshotReceiver } from './snapshot-receiver.ts'

const meta = {
  index: 20,
  term: 3,
  membership: { voters: [1, 2, 3], outgoing: [], learners: [] }
}

function chunkData(): Buffer {
  const writer = new ChunkWriter(64)
  writer.add(Buffer.from('key'), Buffer.from('value'))
  return writer.finish()
}

function receiverWhere(needed: boolean, spareBytes?: () => number) {
  const disk = new MemoryDisk()
  const answers: RaftMessage[] = []
  const installed: number[] = []
  const receiver = new SnapshotReceiver({
    id: 2,
    store: disk.group('g'),
    log: silentLog,
    hardState: () => ({ term: 3, vote: 0, commit: 0 }),
    needed: () => needed,
    spareBytes,
    send: message => answers.push(message),
    wake: () => {},
    onInstalled: ({ index }) => installed.push(index)
  })
  const hand = (data: Buffer, crc = crc32(data), last = true, snapshotId = 7): void =>
    receiver.onChunk(
      {
        type: 'snapshot',
        from: 1,
        to: 2,
        term: 3,
        meta,
        snapshotId,
        chunk: 0,
        last,
        crc,
        data
      },
      5
    )
  return { disk, answers, installed, hand }
}

describe('SnapshotReceiver', () => {
  it('switches after the last chunk, and answers once that is durable', () => {
    const { disk, answers, installed, hand } = receiverWhere(true)
    hand(chunkData())
    expect(answers).toEqual([])
    disk.completeAll()
    expect(installed).toEqual([20])
    expect(answers).toMatchObject([{ installed: true, index: 20 }])
    expect(disk.group('g').getState('key')?.toString()).toBe('value')
  })

  it('keeps its log when that has the last entry of the snapshot already', () => {
    const { disk, answers, installed, hand } = receiverWhere(false)
    hand(chunkData())
    disk.completeAll()
    expect(installed).toEqual([])
    expect(answers).toMatchObject([{ installed: true, index: 20 }])
    expect(disk.group('g').getState('key')).toBeUndefined()
    expect(disk.group('g').firstIndex()).toBe(1)
  })

  it('does not answer a damaged chunk, and accepts its retransmission', () => {
    const { disk, answers, installed, hand } = receiverWhere(true)
    const damaged = chunkData()
    damaged[1]! ^= 1
    hand(damaged, crc32(chunkData()))
    expect(answers).toEqual([])
    hand(chunkData())
    disk.completeAll()
    expect(installed).toEqual([20])
  })

  it('drops the received data when the disk is nearly full, and starts again with clearly more space', () => {
    let spareBytes = 1
    const { disk, answers, installed, hand } = receiverWhere(true, () => spareBytes)
    const data = chunkData()
    const received = (): number | undefined => {
      disk.group('g').write({ sync: true }, () => {})
      disk.completeAll()
      return disk.durable('g')!.install?.chunks
    }
    hand(data, crc32(data), false)
    expect(received()).toBe(1)
    expect(answers).toMatchObject([{ nextChunk: 1, installed: false }])
    spareBytes = 0
    hand(data)
    expect(received()).toBeUndefined()
    // Only the space for the received data has been freed, and that was not enough.
    spareBytes = data.length
    hand(data)
    expect(answers.length).toBe(1)
    spareBytes = 1.2 * data.length
    hand(data)
    disk.completeAll()
    expect(installed).toEqual([20])
    // The next snapshot requires no minimum of free space.
    spareBytes = 1
    hand(data, crc32(data), true, 8)
    disk.completeAll()
    expect(installed).toEqual([20, 20])
  })

  it('waits for more space than the last snapshot had when it did not fit', () => {
    const data = chunkData()
    let spareBytes = 1.5 * data.length
    const { disk, installed, hand } = receiverWhere(true, () => spareBytes)
    hand(data, crc32(data), false)
    spareBytes = 0
    hand(data)
    // LevelDB has freed the space that it needed in addition to the rows.
    spareBytes = 1.5 * data.length
    hand(data)
    disk.completeAll()
    expect(installed).toEqual([])
    spareBytes = 1.8 * data.length
    hand(data)
    disk.completeAll()
    expect(installed).toEqual([20])
  })
})
