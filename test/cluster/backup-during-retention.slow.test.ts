import { join } from 'node:path'
import { pause } from '@ringset/base/async'
import { dataFolder } from '@ringset/control/config'
import { readChunk } from '@ringset/raft/storage'
import { expect, it, onTestFinished } from 'vitest'
import { close, download, openCut, type Snapshot } from '../../src/operations/backup/cut.ts'
import { ManifestReader } from '../../src/raft/storage/recovery/level-manifest.ts'
import { checkTable } from '../../src/raft/storage/recovery/level-table.ts'
import type { LiveTable } from '../../src/raft/storage/recovery/manifest-edit.ts'
import { ignoreMissing } from '../../src/raft/storage/recovery/open-level.ts'
import { CommandLine } from '../support/command-line.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { TestCluster } from '../support/test-cluster.ts'

const messages = 40_000
const marker = 'doomed'

/** @param beforeChunk resolves when the next chunk may be read. */
async function messagesIn(snapshot: Snapshot, beforeChunk = async () => {}): Promise<number> {
  let count = 0
  for await (const chunk of download(snapshot, undefined, new AbortController().signal, () => {})) {
    for (const [key, row] of readChunk(chunk)) {
      if (key.includes('/timeline/') && row.includes(marker)) count++
    }
    await beforeChunk()
  }
  return count
}

async function repeatedKeysIn(table: LiveTable): Promise<number> {
  let count = 0
  for await (const { rows } of checkTable(table)) {
    count += rows.filter(({ key }, i) => rows[i - 1]?.key.equals(key)).length
  }
  return count
}

it('messages that retention deletes during a slow backup stay deleted', async () => {
  const test = await TestCluster.startSmall({ retention: { graceMs: 0 } })
  const cli = new CommandLine(test.directory, test.directory)
  onTestFinished(async () => {
    cli.close()
    await test.close()
  })
  const uids = await test.usersOf('s1', 20)
  const client = test.logicClient({ deadlineMs: hangTimeoutMs(60_000) })
  for (let sent = 0; sent < messages; sent += 200) {
    const append = (_: unknown, i: number) =>
      client.append({ uid: uids[i % 20]!, to: uids[0]!, body: marker.padEnd(200 + 3 * i) })
    await Promise.all(Array.from({ length: 200 }, append))
  }
  const backUp = async () => {
    const { snapshots } = await openCut(test.cluster.control)
    return { snapshots, ofSet: snapshots.find(({ set }) => set === 's1')! }
  }
  const level = join(
    dataFolder(test.directory).nodeFolder(test.cluster.config.nodes[0]!.id),
    'db/level'
  )
  const edits = () => new ManifestReader(level).read()
  const stored = async (): Promise<number> => {
    const { snapshots, ofSet } = await backUp()
    return await messagesIn(ofSet).finally(() => close(snapshots))
  }

  const slow = await backUp()
  const editsBefore = (await edits()).length
  const deleted = new AbortController()
  // Read just often enough that the node keeps the snapshot open.
  const reading = messagesIn(slow.ofSet, () => pause(20_000, deleted.signal))
  await cli.json('config', 'set', 'retention.maxAgeMs', '1000', '--force', '--yes')
  const wait = { timeout: hangTimeoutMs(120_000), interval: 2_000 }
  await expect.poll(stored, wait).toBe(0)
  const compactions = async () =>
    (await edits()).slice(editsBefore).filter(it => it.deleted.length > 1)
  await expect.poll(async () => (await compactions()).length, wait).toBeGreaterThan(0)
  // A compaction that keeps a deletion and the value that it hides may end a table between them.
  for (const table of (await compactions()).flatMap(({ added }) => added)) {
    expect((await repeatedKeysIn(table).catch(ignoreMissing)) ?? 0).toBe(0)
  }
  deleted.abort()
  expect(await reading).toBe(messages)
  await close(slow.snapshots)
  await test.killAll()
  await test.startAll()
  expect(await stored()).toBe(0)
})
