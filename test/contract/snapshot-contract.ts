import type {
  HardState,
  ReplicaStore,
  ReplicaWrite,
  SnapshotMeta,
  SnapshotSource
} from '@ringset/raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { drainSnapshot, entries, rows, type StoreHarness, writeAll } from './store-contract.ts'
import { members } from './store-workload.ts'

const hardState: HardState = { term: 3, vote: 2, commit: 0 }

/** How a store must send and receive snapshots. */
export function describeSnapshots(name: string, open: () => Promise<StoreHarness>): void {
  describe(`a snapshot of ${name}`, () => {
    let harness: StoreHarness
    let store: ReplicaStore
    beforeEach(async () => {
      harness = await open()
      store = await harness.group('set-1')
    })
    afterEach(() => harness.dispose())

    const write = (it: ReplicaWrite): Promise<void> => writeAll(harness, store, it)
    const reopen = async (): Promise<void> => {
      await harness.reopen()
      store = await harness.group('set-1')
    }
    const text = (key: string): string | undefined => store.getState(key)?.toString('utf8')
    const fill = async (count: number): Promise<void> => {
      const all = Array.from({ length: count }, (_, i): [string, Buffer] => [
        `key-${String(i).padStart(5, '0')}`,
        Buffer.from(`value ${i} ${'.'.repeat(i % 50)}`)
      ])
      await write({ hardState, entries: entries(1, 11), sync: true })
      await write({ rows: new Map(all), applied: 7, membership: members, sync: false })
    }
    const meta: SnapshotMeta = { index: 20, term: 3, membership: members }
    const drain = (source: SnapshotSource, maxBytes: number): Promise<Buffer[]> =>
      drainSnapshot(harness, source, maxBytes)

    it('is frozen when it is opened', async () => {
      await fill(20)
      const changes = rows(['key-00001', 'changed'], ['key-00002', undefined])
      const source = await harness.run<SnapshotSource>(done =>
        store.write({ rows: changes, applied: 8, sync: false }, () => done(store.openSnapshot()))
      )
      store.write(
        { rows: rows(['key-00003', 'late'], ['later', 'late']), applied: 9, sync: false },
        () => {}
      )
      expect(source.meta).toEqual({ index: 8, term: 1, membership: members })
      const chunks = await drain(source, 100)
      source.close()
      store.beginInstall(meta, 5)
      chunks.forEach((chunk, i) => {
        store.installChunk(i, chunk)
      })
      await harness.run<void>(done => store.finishInstall(hardState, () => done()))
      expect(text('key-00001')).toBe('changed')
      expect(text('key-00002')).toBeUndefined()
      expect(text('key-00003')).toBe('value 3 ...')
      expect(text('later')).toBeUndefined()
    })

    it('may precede a compacted log, whose indexes are then used again', async () => {
      await fill(20)
      await write({ entries: entries(11, 21), sync: true })
      store.write({ rows: new Map(), applied: 20, compactTo: 21, sync: false }, () => {})
      store.beginInstall({ ...meta, index: 0, term: 0 }, 0)
      await harness.run<void>(done => store.finishInstall(hardState, () => done()))
      await write({ entries: entries(1, 4), sync: true })
      await reopen()
      expect(store.recovered).toMatchObject({ applied: 0, quarantine: undefined })
      expect([store.firstIndex(), store.lastIndex(), text('key-00001')]).toEqual([1, 3, undefined])
    })

    it('cannot be opened while its rows are being written', async () => {
      await fill(20)
      store.write({ rows: rows(['key-00001', 'queued']), applied: 8, sync: false }, () => {})
      expect(() => store.openSnapshot()).toThrow(/are stored/)
    })

    it('comes in chunks of about the size asked for, and a large row is one chunk', async () => {
      await fill(500)
      const big = Buffer.alloc(10_000, 'x')
      await write({ rows: new Map([['key-00100x', big]]), applied: 8, sync: false })
      const source = store.openSnapshot()
      const chunks = await drain(source, 1000)
      source.close()
      const large = chunks.filter(chunk => chunk.length > 1100)
      expect(large).toHaveLength(1)
      expect(chunks.length).toBeGreaterThan(10)
    })

    it('of an empty state is one empty last chunk', async () => {
      await write({ hardState, entries: entries(1, 3), sync: true })
      await write({ applied: 1, membership: members, sync: false })
      const source = store.openSnapshot()
      expect(Buffer.concat(await drain(source, 1000))).toHaveLength(0)
      source.close()
    })

    it('replaces rows, log, membership and hard state at once', async () => {
      await fill(300)
      const target = await harness.group('behind')
      await writeAll(harness, target, { hardState, entries: entries(1, 40), sync: true })
      await writeAll(harness, target, {
        rows: rows(['old', 'row'], ['key-00001', 'old']),
        applied: 2,
        membership: { voters: [9], outgoing: [], learners: [] },
        sync: false
      })
      const source = store.openSnapshot()
      const chunks = await drain(source, 2000)
      source.close()
      expect(target.beginInstall(meta, 77)).toBe(0)
      chunks.forEach((chunk, i) => {
        target.installChunk(i, chunk)
      })
      expect(target.getState('old')).toBeDefined()
      const newHard = { term: 4, vote: 0, commit: 20 }
      await harness.run<void>(done => target.finishInstall(newHard, () => done()))
      const check = (it: ReplicaStore): void => {
        expect(it.getState('old')).toBeUndefined()
        expect(String(it.getState('key-00001'))).toBe('value 1 .')
        expect(String(it.getState('key-00299'))).toBe(`value 299 ${'.'.repeat(49)}`)
        expect(it.firstIndex()).toBe(21)
        expect(it.lastIndex()).toBe(20)
        expect(it.term(20)).toBe(3)
        expect(it.term(19)).toBeUndefined()
      }
      check(target)
      await writeAll(harness, target, { entries: entries(21, 23, 4), sync: true })
      await writeAll(harness, target, { rows: rows(['new', '1']), applied: 21, sync: true })
      await harness.reopen()
      const again = await harness.group('behind')
      expect(again.recovered).toEqual({
        hardState: { ...newHard, commit: 21 },
        applied: 21,
        membership: members,
        quarantine: undefined
      })
      expect(again.entries(1, 99, 1e6)).toEqual(entries(21, 23, 4))
      expect(String(again.getState('new'))).toBe('1')
      expect(String(again.getState('key-00001'))).toBe('value 1 .')
      expect(again.getState('old')).toBeUndefined()
    })

    it('resumes the very same one, even after a reopening, and no other', async () => {
      await fill(100)
      const source = store.openSnapshot()
      const chunks = await drain(source, 500)
      source.close()
      expect(store.beginInstall(meta, 1)).toBe(0)
      store.installChunk(0, chunks[0]!)
      store.installChunk(1, chunks[1]!)
      expect(store.beginInstall(meta, 1)).toBe(2)
      expect(store.beginInstall({ ...meta, index: 21 }, 1)).toBe(0)
      expect(store.beginInstall(meta, 1)).toBe(0)
      store.installChunk(0, chunks[0]!)
      store.installChunk(1, chunks[1]!)
      store.installChunk(2, chunks[2]!)
      await write({ applied: 8, sync: true })
      await reopen()
      expect(store.recovered.applied).toBe(8)
      expect(store.beginInstall(meta, 1)).toBe(3)
      for (let i = 3; i < chunks.length; i++) store.installChunk(i, chunks[i]!)
      await harness.run<void>(done => store.finishInstall(hardState, () => done()))
      for (let i = 0; i < 100; i++) {
        expect(text(`key-${String(i).padStart(5, '0')}`)).toBe(`value ${i} ${'.'.repeat(i % 50)}`)
      }
      expect(store.beginInstall({ ...meta, index: 30 }, 2)).toBe(0)
    })

    it('begins anew once it was given up, even after a reopening', async () => {
      await fill(100)
      const source = store.openSnapshot()
      const chunks = await drain(source, 500)
      source.close()
      store.beginInstall(meta, 1)
      store.installChunk(0, chunks[0]!)
      await write({ applied: 8, sync: true })
      store.dropInstall()
      store.dropInstall()
      await write({ applied: 8, sync: true })
      await reopen()
      expect(store.beginInstall(meta, 1)).toBe(0)
      for (const [i, chunk] of chunks.entries()) store.installChunk(i, chunk)
      await harness.run<void>(done => store.finishInstall(hardState, () => done()))
      expect(text('key-00009')).toBe('value 9 .........')
    })

    it('refuses chunks out of order and malformed ones, and is no worse for it', async () => {
      await fill(10)
      const source = store.openSnapshot()
      const [chunk] = await drain(source, 100_000)
      source.close()
      store.beginInstall(meta, 1)
      expect(() => store.installChunk(1, chunk!)).toThrow(/in order/)
      const malformed = chunk!.subarray(0, chunk!.length - 1)
      expect(() => store.installChunk(0, malformed)).toThrow(
        expect.objectContaining({ code: 'DATA_DAMAGED' })
      )
      store.installChunk(0, chunk!)
      await harness.run<void>(done => store.finishInstall(hardState, () => done()))
      expect(text('key-00009')).toBe('value 9 .........')
    })

    it('leaves old or new state whole when the process crashes at any step', async () => {
      const chunkCount = 4
      for (let step = 0; step <= chunkCount + 2; step++) {
        const group = `install-${step}`
        let target = await harness.group(group)
        await writeAll(harness, target, { hardState, entries: entries(1, 30), sync: true })
        await writeAll(harness, target, {
          rows: rows(['a', 'old'], ['b', 'old']),
          applied: 9,
          membership: members,
          sync: true
        })
        const chunks = Array.from({ length: chunkCount }, (_, i) =>
          Buffer.from([1, 97 + i, 3, 110, 101, 119])
        )
        if (step > 0) target.beginInstall(meta, 3)
        for (let i = 0; i < Math.min(step - 1, chunkCount); i++) {
          target.installChunk(i, chunks[i]!)
        }
        const finishing = step === chunkCount + 2
        if (finishing) await harness.run<void>(done => target.finishInstall(hardState, done))
        else await writeAll(harness, target, { applied: 10, sync: step % 2 === 0 })
        await harness.crash()
        target = await harness.group(group)
        expect(target.recovered.quarantine).toBeUndefined()
        const state = ['a', 'b', 'c', 'd'].map(key => target.getState(key)?.toString())
        if (finishing) {
          expect(state).toEqual(['new', 'new', 'new', 'new'])
          expect([target.firstIndex(), target.lastIndex()]).toEqual([21, 20])
        } else {
          expect(state).toEqual(['old', 'old', undefined, undefined])
          expect([target.firstIndex(), target.lastIndex()]).toEqual([1, 29])
        }
      }
    })

    it('can be closed while a chunk is being read', async () => {
      await fill(50)
      const source = store.openSnapshot()
      let called = false
      source.next(100, () => {
        called = true
      })
      source.close()
      source.close()
      await write({ applied: 8, sync: true })
      expect(called).toBe(false)
    })
  })
}
