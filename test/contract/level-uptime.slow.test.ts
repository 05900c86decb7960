import { appendFileSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { ByteWriter } from '@ringset/base/encoding'
import { Level } from 'level'
import { afterAll, describe, expect, it, vi } from 'vitest'
import { appendedRecord } from '../../src/raft/storage/recovery/level-log.ts'
import { FoldedManifest, readManifest } from '../../src/raft/storage/recovery/level-manifest.ts'
import { fileName, tags } from '../../src/raft/storage/recovery/manifest-edit.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { openAt, TestFolder } from './level-harness.ts'
import { runAsync } from './store-workload.ts'

const folder = new TestFolder()
afterAll(() => folder.remove())

/** A year at 50 messages a second. */
const tablesPerYear = 810_000

function edit(...fields: (number | Buffer)[]): Buffer {
  const writer = new ByteWriter()
  for (const field of fields) typeof field === 'number' ? writer.varint(field) : writer.bytes(field)
  return Buffer.from(writer.finish())
}

/** Adds edits to the manifest of a closed database. Each fills whole blocks. */
async function appendEdits(level: string, edits: Buffer[]): Promise<string> {
  const manifest = await FoldedManifest.read(level)
  const blocks = [manifest.record(), ...edits].map(record => appendedRecord(0, padded(record)))
  const whole = blocks.map(block => Buffer.concat([block], block.length + (block.length % 2)))
  writeFileSync(manifest.path, Buffer.concat(whole))
  return manifest.path
}

/** Repeats a field without effect, until less than a header is left of the record's last block. */
function padded(record: Buffer): Buffer {
  const dataBytes = 32 * 1024 - 7
  const missing = (dataBytes - (record.length % dataBytes)) % dataBytes
  return Buffer.concat([record, Buffer.alloc(missing - (missing % 2), edit(tags.previousLog, 0))])
}

/** Edits that each add some tables, and delete those of the edit before. */
function history(tables: number): Buffer[] {
  const perEdit = 270
  const key = (n: number) => Buffer.from(`\x7f${String(n).padStart(39, '0')}\x01\x01\0\0\0\0\0\0`)
  const numbers = (i: number) => Array.from({ length: perEdit }, (_, k) => 1e7 + i * perEdit + k)
  const count = Math.ceil(tables / perEdit)
  return Array.from({ length: count + 1 }, (_, i) =>
    edit(
      ...(i > 0 ? numbers(i - 1) : []).flatMap(n => [tags.deletedFile, 6, n]),
      ...(i < count ? numbers(i) : []).flatMap(n => [
        tags.newFile,
        6,
        n,
        9,
        key(2 * n),
        key(2 * n + 1)
      ])
    )
  )
}

async function write(directory: string, key: string): Promise<void> {
  await using database = await openAt(directory)
  const store = await database.group('g')
  const rows = new Map([[key, Buffer.from(key)]])
  await runAsync<void>(done => store.write({ rows, applied: 0, sync: true }, done))
}

async function filled() {
  const directory = folder.sub()
  // Each start moves the log into a table.
  for (const key of ['a', 'b', 'c']) await write(directory, key)
  return { directory, level: join(directory, 'level') }
}

async function expectRows(directory: string, ...keys: string[]): Promise<void> {
  await using database = await openAt(directory)
  const store = await database.group('g')
  expect(keys.map(key => `${store.getState(key)}`)).toEqual(keys)
}

describe('after a year of uptime', () => {
  it('LevelDB opens a manifest that lists only the live tables', async () => {
    const { directory, level } = await filled()
    const before = await readManifest(level)
    const path = await appendEdits(level, history(tablesPerYear))
    expect(statSync(path).size).toBeGreaterThan(90e6)
    expect(await readManifest(level)).toEqual(before)

    const binding = Level.prototype as unknown as { _open(options: object): Promise<void> }
    const open = binding._open
    const sizes: number[] = []
    using _ = vi.spyOn(binding, '_open').mockImplementation(function (this: unknown, options) {
      sizes.push(statSync(path).size)
      return open.call(this, options)
    })
    await expectRows(directory, 'a', 'b', 'c')
    expect(sizes.at(-1)).toBeLessThan(10_000)
  })

  it('following the manifest reads only its new edits', async () => {
    const { level } = await filled()
    const path = await appendEdits(level, history(10_000))
    const manifest = await FoldedManifest.read(level)
    writeFileSync(path, Buffer.alloc(64 * 1024, 1), { flag: 'r+' })
    const key = Buffer.alloc(9)
    appendFileSync(
      path,
      appendedRecord(statSync(path).size, edit(tags.newFile, 1, 77, 9, key, key))
    )
    await manifest.update()
    expect([manifest.hasTable(77), manifest.hasGap, manifest.damage]).toEqual([
      true,
      false,
      undefined
    ])
  })

  it("LevelDB's text log takes little space", async () => {
    const { directory, level } = await filled()
    await using _ = await openAt(directory)
    const log = join(level, 'LOG')
    appendFileSync(log, Buffer.alloc(200 * tablesPerYear, readFileSync(log)))
    writeFileSync(join(level, 'changed'), '')
    await expect
      .poll(() => statSync(log).blocks, { timeout: hangTimeoutMs(5_000) })
      .toBeLessThan(99)
  })
})

describe('when file numbers pass 999,999', () => {
  it.each([
    { logNumber: 999_999, live: [999_999, 1_000_001] },
    { logNumber: 1_000_001, live: [1_000_001] }
  ])('the logs from $logNumber on are live, oldest first', async ({ logNumber, live }) => {
    const { level } = await filled()
    await appendEdits(level, [edit(tags.logNumber, logNumber)])
    for (const number of [999_999, 1_000_001])
      writeFileSync(join(level, fileName(number, 'log')), '')
    const { logs } = await readManifest(level)
    expect(logs.map(path => Number.parseInt(basename(path), 10))).toEqual(live)
  })

  it('the database keeps its rows', async () => {
    const { directory, level } = await filled()
    await appendEdits(level, [edit(tags.nextFile, 999_996)])
    for (const key of ['d', 'e', 'f']) await write(directory, key)
    expect((await readManifest(level)).logs.map(path => basename(path).length)).toEqual([11])
    await expectRows(directory, 'a', 'b', 'c', 'd', 'e', 'f')
  })
})
