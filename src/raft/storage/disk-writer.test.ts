import { noMetrics, type RingsetError, silentLog } from '@ringset/base'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { type BatchSource, DiskWriter } from './disk-writer.ts'
import type { Level } from './level.ts'
import type { MetaFile } from './meta-file.ts'
import type { Sweeper } from './rows/sweeper.ts'
import type { WriteBatch } from './write-batch.ts'

interface FakeWrite {
  readonly keys: string[]
  readonly sync: boolean
  finish(): void
  fail(error: Error): void
}

/** A LevelDB whose writes complete when the test says so. */
class FakeLevel {
  readonly writes: FakeWrite[] = []

  readonly status = 'open'

  detachResource(): void {}

  batch() {
    let keys: string[] = []
    return {
      _clear: () => {
        keys = []
      },
      _put: (key: Buffer) => void (key[0] !== 2 && keys.push(key.toString())),
      _del: (key: Buffer) => void keys.push(`-${key}`),
      _write: ({ sync }: { sync: boolean }) =>
        new Promise<void>((finish, fail) => this.writes.push({ keys, sync, finish, fail }))
    }
  }
}

class Source implements BatchSource {
  #queued: string[] = []
  metaFirst = false
  wroteCount = 0

  add(key: string): this {
    this.#queued.push(key)
    return this
  }

  stage(batch: WriteBatch): void {
    for (const key of this.#queued.splice(0)) batch.put(Buffer.from(key), Buffer.alloc(1))
    if (this.metaFirst) batch.metaFirst = true
  }

  wrote(): void {
    this.wroteCount++
  }

  stateChecksum(): number {
    return 0
  }
}

function setUp(needsDriveFlush = false) {
  const level = new FakeLevel()
  const metaWrites: (() => void)[] = []
  const failures: RingsetError[] = []
  const meta = { write: (done: () => void) => metaWrites.push(done) } as unknown as MetaFile
  const writer = new DiskWriter(
    {
      level: level as unknown as Level,
      reads: { willWrite() {} },
      meta,
      sweeper: { add() {} } as unknown as Sweeper,
      log: silentLog,
      metrics: noMetrics,
      superWindowBytes: 1000,
      needsDriveFlush,
      fail: error => failures.push(error)
    },
    0
  )
  return { level, writer, failures, metaWrites }
}

/** Runs the callbacks of settled promises. */
async function turn(): Promise<void> {
  for (let i = 0; i < 5; i++) await Promise.resolve()
}

describe('the disk writer', () => {
  it('writes everything that is queued together as one batch', async () => {
    const { level, writer } = setUp()
    const a = new Source()
    const b = new Source()
    writer.enqueue(a.add('a1'), false, () => {})
    writer.enqueue(b.add('b1'), true, () => {})
    writer.enqueue(a.add('a2'), false, () => {})
    expect(level.writes).toHaveLength(0)
    await turn()
    expect(level.writes.map(it => [it.keys, it.sync])).toEqual([[['a1', 'a2', 'b1'], true]])
  })

  it('writes one batch at a time, and combines all later writes in the next one', async () => {
    const { level, writer } = setUp()
    const source = new Source()
    const order: string[] = []
    writer.enqueue(source.add('1'), true, () => order.push('1'))
    await turn()
    writer.enqueue(source.add('2'), false, () => order.push('2'))
    writer.enqueue(source.add('3'), false, () => order.push('3'))
    await turn()
    expect(level.writes).toHaveLength(1)
    level.writes[0]!.finish()
    await turn()
    expect(order).toEqual(['1'])
    expect(level.writes.map(it => [it.keys, it.sync])).toEqual([
      [['1'], true],
      [['2', '3'], true]
    ])
    level.writes[1]!.finish()
    await turn()
    expect(order).toEqual(['1', '2', '3'])
    expect(source.wroteCount).toBe(2)
    expect(writer.durableSequence).toBe(2)
  })

  it('lets a lazy write share the next batch, and writes it alone if none comes', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    onTestFinished(() => void vi.useRealTimers())
    const { level, writer } = setUp()
    const source = new Source()
    writer.enqueueLazily(source.add('rows'), () => {})
    await turn()
    writer.enqueue(source.add('entries'), true, () => {})
    await turn()
    writer.enqueueLazily(source.add('more rows'), () => {})
    level.writes[0]!.finish()
    await turn()
    expect(level.writes.map(it => it.keys)).toEqual([['rows', 'entries']])
    vi.runAllTimers()
    await turn()
    expect(level.writes[1]).toMatchObject({ keys: ['more rows'], sync: true })
  })

  it('acknowledges a batch on macOS only when the drive has flushed its cache', async () => {
    const { level, writer, metaWrites } = setUp(true)
    const done = vi.fn()
    writer.enqueue(new Source().add('1'), true, done)
    await turn()
    expect(metaWrites).toHaveLength(0)
    level.writes[0]!.finish()
    await turn()
    expect(done).not.toHaveBeenCalled()
    metaWrites[0]!()
    expect(done).toHaveBeenCalledOnce()
  })

  it('writes the meta file before a batch that changes term or vote', async () => {
    const { level, writer, metaWrites } = setUp()
    const source = new Source()
    source.metaFirst = true
    writer.enqueue(source.add('vote'), true, () => {})
    await turn()
    expect(level.writes).toHaveLength(0)
    source.metaFirst = false
    writer.enqueue(source.add('later'), true, () => {})
    metaWrites[0]!()
    await turn()
    expect(level.writes.map(it => it.keys)).toEqual([['vote']])
  })

  it('stops at the first failure: no callback, no retry', async () => {
    const { level, writer, failures } = setUp()
    const source = new Source()
    const called: number[] = []
    writer.enqueue(source.add('1'), true, () => called.push(1))
    await turn()
    writer.enqueue(source.add('2'), true, () => called.push(2))
    level.writes[0]!.fail(new Error('IO error: 000003.log: Input/output error'))
    await turn()
    writer.enqueue(source.add('3'), true, () => called.push(3))
    await turn()
    expect(failures.map(error => [error.code, error.facts.full])).toEqual([['DISK_FAILED', false]])
    expect(called).toEqual([])
    expect(level.writes).toHaveLength(1)
    await writer.settled()
  })

  it('reports a full disk, and files that LevelDB finds damaged', async () => {
    const meant: [Error, string, RegExp][] = [
      [new Error('IO error: 000003.log: No space left on device'), 'DISK_FAILED', /full/],
      [
        Object.assign(new Error('Corruption: block'), { code: 'LEVEL_CORRUPTION' }),
        'DATA_DAMAGED',
        /damaged/
      ]
    ]
    for (const [error, code, text] of meant) {
      const { level, writer, failures } = setUp()
      writer.enqueue(new Source().add('1'), true, () => {})
      await turn()
      level.writes[0]!.fail(error)
      await turn()
      expect(failures).toHaveLength(1)
      expect(failures[0]!.code).toBe(code)
      expect(failures[0]!.message).toMatch(text)
    }
  })
})
