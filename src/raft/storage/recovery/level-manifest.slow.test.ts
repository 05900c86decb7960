import { createHash } from 'node:crypto'
import { appendFile, mkdir, mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { createLevel } from '../level.ts'
import { logRecordsAfter } from './level-log.ts'
import { FoldedManifest } from './level-manifest.ts'
import { decodeEdit } from './manifest-edit.ts'

it('predicts the inputs of each compaction', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'ringset-manifest-'))
  const [directory, replay] = [join(folder.path, 'level'), join(folder.path, 'replay')]
  const level = createLevel(directory, { writeBufferSize: 1024 * 1024 })
  for (let n = 0; n < 6_000; n++) {
    await level.put(createHash('sha256').update(`${n}`).digest(), Buffer.alloc(8_000))
  }
  await level.close()
  const current = await readFile(join(directory, 'CURRENT'), 'utf8')
  const name = current.trimEnd()
  const bytes = await readFile(join(directory, name))
  await mkdir(replay)
  await writeFile(join(replay, 'CURRENT'), current)
  await writeFile(join(replay, name), '')

  const manifest = await FoldedManifest.read(replay)
  const levels = new Set<number>()
  const records = await Array.fromAsync(logRecordsAfter(join(directory, name), 0, () => {}))
  for (const { record, end } of records.flat()) {
    const { deleted } = decodeEdit(record, replay)
    const predicted = manifest.nextCompacted().map(({ number }) => number)
    expect(predicted).toEqual(expect.arrayContaining(deleted.map(({ number }) => number)))
    for (const { level } of deleted) levels.add(level)
    await appendFile(join(replay, name), bytes.subarray(manifest.end, end))
    await manifest.update()
  }
  expect(levels).toContain(2)
  expect(manifest.nextCompacted().length).toBeLessThan(manifest.edit().added.length)
})
