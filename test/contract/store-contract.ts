import type { HardState, LogEntry, ReplicaStore, ReplicaWrite, SnapshotSource } from '@ringset/raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { members } from './store-workload.ts'

/** One process's storage, which tests can close and reopen. */
export interface StoreHarness {
  /** Returns a group's store from the currently open storage. */
  group(name: string): Promise<ReplicaStore>
  /** Starts an operation and waits for its callback, driving the disk if it has to be driven. */
  run<T>(start: (done: (value: T) => void) => void): Promise<T>
  /** Shuts down gracefully and opens again. */
  reopen(): Promise<void>
  /** Crashes and reopens. Synced and acknowledged writes survive, and later ones may. */
  crash(): Promise<void>
  dispose(): Promise<void>
}

const hardState: HardState = { term: 3, vote: 2, commit: 0 }

export function entry(index: number, term = 1, text = `entry ${index} of ${term}`): LogEntry {
  return { index, term, kind: 0, data: Buffer.from(text) }
}

export function entries(from: number, to: number, term = 1): LogEntry[] {
  return Array.from({ length: to - from }, (_, i) => entry(from + i, term))
}

export function rows(
  ...pairs: readonly (readonly [string, string | undefined])[]
): ReadonlyMap<string, Buffer | undefined> {
  return new Map(
    pairs.map(([key, text]) => [key, text === undefined ? undefined : Buffer.from(text)])
  )
}

export async function writeAll(
  harness: Pick<StoreHarness, 'run'>,
  store: ReplicaStore,
  write: ReplicaWrite
): Promise<void> {
  await harness.run<void>(done => store.write(write, () => done()))
}

/** The contract for a store's log, rows, compaction and completion callbacks. */
export function describeStore(name: string, open: () => Promise<StoreHarness>): void {
  describe(`${name} as a ReplicaStore`, () => {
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
    const crash = async (): Promise<void> => {
      await harness.crash()
      store = await harness.group('set-1')
    }
    const text = (key: string): string | undefined => store.getState(key)?.toString('utf8')

    describe('fresh', () => {
      it('is empty and knows the term before the first entry', () => {
        expect(store.firstIndex()).toBe(1)
        expect(store.lastIndex()).toBe(0)
        expect(store.term(0)).toBe(0)
        expect(store.term(1)).toBeUndefined()
        expect(store.entries(1, 10, 1000)).toEqual([])
        expect(store.getState('a')).toBeUndefined()
        expect(store.recovered).toEqual({
          hardState: { term: 0, vote: 0, commit: 0 },
          applied: 0,
          membership: undefined,
          quarantine: undefined
        })
      })

      it('stays fresh when it is opened again', async () => {
        await reopen()
        expect(store.recovered.membership).toBeUndefined()
        expect(store.recovered.quarantine).toBeUndefined()
        expect(store.lastIndex()).toBe(0)
      })
    })

    describe('log', () => {
      it('shows appended entries at once, before they are durable', () => {
        store.write({ hardState, entries: entries(1, 4), sync: true }, () => {})
        expect(store.lastIndex()).toBe(3)
        expect(store.entries(1, 4, 1000)).toEqual(entries(1, 4))
        expect(store.term(3)).toBe(1)
      })

      it('keeps index, term, kind and data over a reopening', async () => {
        const log: LogEntry[] = [
          { index: 1, term: 1, kind: 1, data: Buffer.alloc(0) },
          { index: 2, term: 1, kind: 0, data: Buffer.from([0, 255, 1]) },
          { index: 3, term: 3, kind: 2, data: Buffer.alloc(70_000, 7) }
        ]
        await write({ hardState, entries: log, sync: true })
        await reopen()
        expect(store.entries(1, 4, 1e6)).toEqual(log)
        expect([0, 1, 2, 3, 4].map(i => store.term(i))).toEqual([0, 1, 1, 3, undefined])
      })

      it('gives at least one entry, then as many as fit', async () => {
        const log = Array.from({ length: 5 }, (_, i) => entry(i + 1, 1, 'x'.repeat(10)))
        await write({ hardState, entries: log, sync: true })
        expect(store.entries(2, 6, 0)).toEqual([log[1]])
        expect(store.entries(2, 6, 20)).toHaveLength(2)
        expect(store.entries(2, 6, 29)).toHaveLength(2)
        expect(store.entries(2, 4, 1000)).toHaveLength(2)
        expect(store.entries(4, 99, 1000)).toHaveLength(2)
        expect(store.entries(6, 99, 1000)).toEqual([])
      })

      it('refuses a gap and a term that goes back', async () => {
        await write({ hardState, entries: entries(1, 3, 2), sync: true })
        expect(() => store.write({ entries: entries(4, 5, 2), sync: true }, () => {})).toThrow(
          /contiguous/
        )
        expect(() => store.write({ entries: entries(3, 4, 1), sync: true }, () => {})).toThrow(
          /never decrease/
        )
      })

      it('replaces a suffix, whether it was stored together, apart, or is still queued', async () => {
        for (const settle of [true, false]) {
          for (const cut of [1, 2, 3, 4, 5, 6, 7]) {
            const group = `cut-${cut}-${settle}`
            const cutStore = await harness.group(group)
            const first = { hardState, entries: entries(1, 4), sync: true }
            const second = { entries: entries(4, 7), sync: true }
            if (settle) {
              await writeAll(harness, cutStore, first)
              await writeAll(harness, cutStore, second)
            } else {
              cutStore.write(first, () => {})
              cutStore.write(second, () => {})
            }
            const tail = entries(cut, cut + 2, 3)
            await writeAll(harness, cutStore, { truncateFrom: cut, entries: tail, sync: true })
            const expected = [...entries(1, cut), ...tail]
            expect(cutStore.entries(1, 99, 1e6)).toEqual(expected)
            await harness.reopen()
            const again = await harness.group(group)
            expect(again.recovered.quarantine).toBeUndefined()
            expect(again.entries(1, 99, 1e6)).toEqual(expected)
            expect(again.term(cut)).toBe(3)
          }
        }
      })

      it('can end shorter than it was', async () => {
        await write({ hardState, entries: entries(1, 10), sync: true })
        await write({ truncateFrom: 4, sync: true })
        expect(store.lastIndex()).toBe(3)
        await reopen()
        expect(store.lastIndex()).toBe(3)
        await write({ entries: entries(4, 6, 2), sync: true })
        await reopen()
        expect(store.recovered.quarantine).toBeUndefined()
        expect(store.entries(3, 9, 1e6)).toEqual([entry(3), ...entries(4, 6, 2)])
      })

      it('never truncates what is applied', async () => {
        await write({ hardState, entries: entries(1, 4), sync: true })
        await write({ applied: 2, membership: members, sync: false })
        expect(() => store.write({ truncateFrom: 2, sync: true }, () => {})).toThrow(/applied/)
      })
    })

    describe('compaction', () => {
      const fill = async (): Promise<void> => {
        for (let index = 1; index <= 9; index++) {
          await write({ hardState, entries: [entry(index, 1 + (index >> 2))], sync: true })
        }
        await write({ applied: 8, membership: members, sync: false })
      }

      it('drops entries below and keeps the term just before', async () => {
        await fill()
        await write({ compactTo: 6, sync: false })
        expect(store.firstIndex()).toBe(6)
        expect(store.term(5)).toBe(2)
        expect(store.term(4)).toBeUndefined()
        expect(store.entries(1, 99, 1e6)).toEqual([
          entry(6, 2),
          entry(7, 2),
          entry(8, 3),
          entry(9, 3)
        ])
        await reopen()
        expect(store.recovered.quarantine).toBeUndefined()
        expect(store.firstIndex()).toBe(6)
        expect(store.term(5)).toBe(2)
        expect(store.lastIndex()).toBe(9)
      })

      it('goes on from a log compacted as far as it goes', async () => {
        await fill()
        await write({ applied: 9, compactTo: 10, sync: true })
        expect(store.firstIndex()).toBe(10)
        expect(store.lastIndex()).toBe(9)
        expect(store.term(9)).toBe(3)
        await write({ entries: [entry(10, 3)], sync: true })
        await reopen()
        expect(store.recovered.quarantine).toBeUndefined()
        expect(store.entries(1, 99, 1e6)).toEqual([entry(10, 3)])
      })

      it('takes an older point than the start without complaint', async () => {
        await fill()
        await write({ compactTo: 6, sync: false })
        await write({ compactTo: 2, sync: false })
        expect(store.firstIndex()).toBe(6)
      })

      it('refuses to drop what is not applied', async () => {
        await fill()
        expect(() => store.write({ compactTo: 10, sync: false }, () => {})).toThrow(/applied/)
      })
    })

    describe('rows', () => {
      beforeEach(() => write({ hardState, entries: entries(1, 10), sync: true }))

      it('shows a write from its callback on, and the last one wins', async () => {
        const seen = await harness.run<unknown>(done => {
          const first = rows(['a', '1'], ['b', '2'])
          store.write({ added: rows(['m', '1']) as never, sync: false }, () => {})
          store.write({ rows: first, applied: 1, sync: false }, () => {})
          store.write({ rows: rows(['a', undefined], ['b', '3']), applied: 2, sync: false }, () =>
            done([text('a'), text('b'), text('m')])
          )
        })
        expect(seen).toEqual([undefined, '3', '1'])
      })

      it('keeps rows and applied index over a reopening', async () => {
        const keys = ['plain', 'ключ', '鍵', '\u0000\u0001', 'x'.repeat(3000)]
        await write({
          rows: new Map(keys.map(key => [key, Buffer.from(`of ${key}`)])),
          applied: 3,
          membership: members,
          sync: false
        })
        await write({ rows: rows(['plain', undefined], ['empty', '']), applied: 4, sync: true })
        await reopen()
        expect(store.recovered.applied).toBe(4)
        expect(store.recovered.membership).toEqual(members)
        expect(text('plain')).toBeUndefined()
        expect(text('empty')).toBe('')
        for (const key of keys.slice(1)) expect(text(key)).toBe(`of ${key}`)
      })

      it('refuses an applied index that goes back or past the log', async () => {
        await write({ applied: 5, sync: false })
        expect(() => store.write({ applied: 4, sync: false }, () => {})).toThrow(/applied/)
        expect(() => store.write({ applied: 10, sync: false }, () => {})).toThrow(/applied/)
      })

      it('restores a commit index that is not below applied', async () => {
        await write({ applied: 5, sync: true })
        await reopen()
        expect(store.recovered.hardState).toEqual({ ...hardState, commit: 5 })
      })
    })

    describe('completion', () => {
      it('runs callbacks later and in the order of the calls, over all groups', async () => {
        const other = await harness.group('set-2')
        const order: number[] = []
        await harness.run<void>(done => {
          store.write({ hardState, entries: entries(1, 2), sync: true }, () => order.push(1))
          other.write({ hardState, entries: entries(1, 2), sync: false }, () => order.push(2))
          store.write({ entries: entries(2, 3), sync: false }, () => order.push(3))
          other.write({ entries: entries(2, 3), sync: true }, () => {
            order.push(4)
            done()
          })
          expect(order).toEqual([])
        })
        expect(order).toEqual([1, 2, 3, 4])
      })

      it('takes writes from a callback', async () => {
        await harness.run<void>(done => {
          store.write({ hardState, entries: entries(1, 2), sync: true }, () => {
            store.write({ entries: entries(2, 3), sync: true }, () => done())
          })
        })
        await reopen()
        expect(store.lastIndex()).toBe(2)
      })

      it('keeps groups apart', async () => {
        const other = await harness.group('set-10')
        await write({ hardState, entries: entries(1, 5), sync: true })
        await writeAll(harness, other, { hardState, entries: entries(1, 3), sync: true })
        await write({ rows: rows(['a', 'mine']), applied: 1, sync: false })
        await writeAll(harness, other, { rows: rows(['a', 'other']), applied: 2, sync: false })
        await reopen()
        const otherAgain = await harness.group('set-10')
        expect(store.lastIndex()).toBe(4)
        expect(otherAgain.lastIndex()).toBe(2)
        expect(text('a')).toBe('mine')
        expect(String(otherAgain.getState('a'))).toBe('other')
      })

      it('has after a crash what was synced', async () => {
        await write({ hardState, entries: entries(1, 5), sync: true })
        store.write({ entries: entries(5, 9), sync: true }, () => {})
        await crash()
        expect(store.recovered.quarantine).toBeUndefined()
        expect(store.recovered.hardState).toEqual(hardState)
        expect([4, 8]).toContain(store.lastIndex())
        expect(store.entries(1, 5, 1e6)).toEqual(entries(1, 5))
      })
    })
  })
}

export async function drainSnapshot(
  harness: Pick<StoreHarness, 'run'>,
  source: SnapshotSource,
  maxBytes: number
): Promise<Buffer[]> {
  const chunks: Buffer[] = []
  for (;;) {
    const chunk = await harness.run<{ data: Buffer; last: boolean }>(done =>
      source.next(maxBytes, done)
    )
    chunks.push(chunk.data)
    if (chunk.last) return chunks
  }
}
