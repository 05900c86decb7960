import type { SnapshotSource } from '@ringset/raft'
import { ChunkWriter, readChunk } from '@ringset/raft/storage'
import { type Mutant, withMethods } from './mutant.ts'

const powerLosses = {
  faults: [{ kind: 'setLoss', everyMs: 600 }],
  users: 6,
  backends: 0,
  sendEveryMs: 100,
  diskMeanMs: 8,
  tiny: false
} as const

/** Logs are short and disks are lost, so that replicas need snapshots. */
const snapshots = {
  faults: [
    { kind: 'wipe', everyMs: 600 },
    { kind: 'crash', everyMs: 1_000 }
  ],
  users: 6,
  backends: 0,
  sendEveryMs: 100,
  trailingEntries: 8,
  tiny: false
} as const

export const storageMutants: readonly Mutant[] = [
  {
    name: 'early-ack',
    breaks: 'The disk reports a write of log entries before it is complete.',
    noticedBy: ['quorum'],
    world: powerLosses,
    tamper: () => ({
      store: (store, { process }) =>
        withMethods(store, {
          write: (write, done) => {
            // A node that cannot read back its rows would stop before it can lose a message.
            if (!write.entries?.length) return store.write(write, done)
            store.write(write, () => {})
            process.soon(done)
          }
        })
    })
  },
  {
    name: 'unsynced-ack',
    breaks: 'Writes are reported without a sync.',
    noticedBy: ['quorum'],
    world: powerLosses,
    tamper: () => ({
      store: store =>
        withMethods(store, {
          write: (write, done) => store.write({ ...write, sync: false }, done)
        })
    })
  },
  {
    name: 'compared-late',
    breaks:
      'A replica hashes a range of rows as of a later index than the one that it was asked for.',
    noticedBy: ['rows'],
    world: { ...snapshots, faults: [], compareMs: 300, snapshotChunkBytes: 256 },
    tamper: () => ({
      store: (store, { process }) =>
        withMethods(store, {
          readRange: (range, done) => {
            if (!range.before.endsWith('\0')) return store.readRange(range, done)
            process.after(600, () => store.readRange(range, done))
          }
        })
    })
  },
  {
    name: 'drops-tail',
    breaks: 'At its start, a replica drops the log entries that are not applied to its rows yet.',
    noticedBy: ['leader-completeness'],
    world: powerLosses,
    tamper: () => ({
      store: store => {
        const { hardState, applied } = store.recovered
        if (store.lastIndex() > applied) {
          store.write({ truncateFrom: applied + 1, sync: true }, () => {})
        }
        return withMethods(store, {
          recovered: { ...store.recovered, hardState: { ...hardState, commit: applied } }
        })
      }
    })
  },
  {
    name: 'rows-ahead',
    breaks: 'Rows are written before the index of their entry, and survive a crash.',
    noticedBy: ['state-machine', 'reassigned'],
    world: { ...powerLosses, trailingEntries: 10_000 },
    tamper: () => ({
      store: store => {
        let recorded = store.recovered.applied
        return withMethods(store, {
          write: (write, done) => {
            const { applied, compactTo: _, ...rest } = write
            if (applied === undefined || rest.membership !== undefined) {
              store.write(write, done)
              return
            }
            store.write({ ...rest, applied: recorded }, done)
            recorded = applied
          }
        })
      }
    })
  },
  {
    name: 'snapshot-forgets-rows',
    breaks: 'A snapshot lacks the session lists of users.',
    noticedBy: ['rows', 'state-machine', 'duplicates'],
    world: snapshots,
    tamper: () => ({
      store: store =>
        withMethods(store, { openSnapshot: () => withoutUserPages(store.openSnapshot()) })
    })
  },
  {
    name: 'snapshot-ahead',
    breaks: 'A snapshot claims one entry more than its rows contain.',
    noticedBy: ['rows', 'state-machine', 'copies'],
    world: snapshots,
    tamper: () => ({
      store: store =>
        withMethods(store, {
          openSnapshot: () => {
            const source = store.openSnapshot()
            const { index } = source.meta
            const term = store.term(index + 1)
            if (term === undefined) return source
            return withMethods(source, { meta: { ...source.meta, index: index + 1, term } })
          }
        })
    })
  }
]

function withoutUserPages(source: SnapshotSource): SnapshotSource {
  return withMethods(source, {
    next: (maxBytes, done) =>
      source.next(maxBytes, ({ data, last }) => {
        const writer = new ChunkWriter(data.length)
        for (const [key, value] of readChunk(data)) {
          if (!key.includes('/user-page/')) writer.add(Buffer.from(key), value)
        }
        done({ data: writer.finish(), last })
      })
  })
}
