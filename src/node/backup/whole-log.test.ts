import { ByteWriter } from '@ringset/base/encoding'
import { entryKinds, type ReplicaStore, type SnapshotSource } from '@ringset/raft'
import { ChunkWriter, readChunk } from '@ringset/raft/storage'
import { beginEntry, finishEntry, writeCommand } from '@ringset/router/rows'
import { expect, it } from 'vitest'
import { withWholeLog } from './whole-log.ts'

it.each([[['a']], [['a', 'z']], [['a', 'group/history', 'z']]])(
  'adds the rows of unapplied entries to the chunks %j, once and in key order',
  keys => {
    const writer = new ByteWriter()
    beginEntry(writer, 64, [], undefined)
    writeCommand(writer, 'relisted', { era: 7 })
    const entry = { kind: entryKinds.normal, data: finishEntry(writer, 1, 1_000) }
    const store = { lastIndex: () => 2, entries: () => [entry], getState: () => undefined }
    const unread = [...keys]
    const next: SnapshotSource['next'] = (_, done) => {
      const chunk = new ChunkWriter(64)
      chunk.add(Buffer.from(unread.shift()!), Buffer.from('stored'))
      done({ data: chunk.finish(), last: unread.length === 0 })
    }
    const source = withWholeLog(
      { meta: { index: 1 }, next } as SnapshotSource,
      store as unknown as ReplicaStore
    )
    const rows: [string, Buffer][] = []
    while (unread.length > 0) source.next(64, ({ data }) => rows.push(...readChunk(data)))
    const found = rows.map(([key]) => key)
    expect(found).toEqual([...new Set([...found, ...keys, 'group/history'])].sort())
    expect(String(new Map(rows).get('group/history'))).not.toBe('stored')
  }
)
