import {
  entryKinds,
  type ReplicaStore,
  type Rows,
  type SnapshotSource,
  type StateMachine
} from '@ringset/raft'
import { ChunkWriter, readChunk } from '@ringset/raft/storage'
import { RouterMachine } from '@ringset/router/rows'

const pageBytes = 512 * 1024

/** A state machine whose effects on connections and other sets are dropped. */
export function detachedMachine(): RouterMachine {
  return new RouterMachine()
}

/**
 * The rows of a router as they would be after applying its whole log. A replica without a leader
 * may not know that its last entries were committed, although users have received acknowledgements
 * for them.
 * @param source a snapshot opened in the current event loop turn, so that it still matches `store`.
 */
export function withWholeLog(source: SnapshotSource, store: ReplicaStore): SnapshotSource {
  const changed = applyTail(store, source.meta.index + 1, detachedMachine(), key =>
    store.getState(key)
  )
  const added = [...changed].flatMap(([key, value]) =>
    value ? { key: Buffer.from(key), value } : []
  )
  added.sort((a, b) => b.key.compare(a.key))
  const overlay = (data: Buffer, isLast: boolean): Buffer => {
    const chunk = new ChunkWriter(data.length)
    const addBefore = (end: Buffer | undefined): void => {
      while (added.length > 0 && (end === undefined || added.at(-1)!.key.compare(end) < 0)) {
        const { key, value } = added.pop()!
        chunk.add(key, value)
      }
    }
    for (const [text, value] of readChunk(data)) {
      const key = Buffer.from(text)
      addBefore(key)
      if (!changed.has(text)) chunk.add(key, value)
    }
    if (isLast) addBefore(undefined)
    return chunk.finish()
  }
  return {
    meta: source.meta,
    next: (maxBytes, done) =>
      source.next(maxBytes, read => done({ ...read, data: overlay(read.data, read.last) })),
    close: () => source.close()
  }
}

/**
 * Returns the rows that the entries from `first` on would change. Deleted rows map to undefined.
 */
export function applyTail(
  store: ReplicaStore,
  first: number,
  machine: StateMachine,
  getRow: Rows['get']
): Map<string, Buffer | undefined> {
  const changed = new Map<string, Buffer | undefined>()
  const rows: Rows = {
    get: key => (changed.has(key) ? changed.get(key) : getRow(key)),
    put: (key, value) => changed.set(key, Buffer.isBuffer(value) ? value : value.encode()),
    add: (key, value) => changed.set(key, value),
    delete: key => changed.set(key, undefined)
  }
  for (let index = first; index <= store.lastIndex();) {
    for (const { kind, data } of store.entries(index, store.lastIndex() + 1, pageBytes)) {
      if (kind === entryKinds.normal) machine.apply(index, data, rows)
      index++
    }
  }
  return changed
}
