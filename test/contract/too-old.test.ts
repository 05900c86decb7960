import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { tableFormat, tableRow } from '@ringset/arbiter'
import { dataFolder, parseConfig, readSecrets } from '@ringset/control/config'
import { nodeFeatures } from '@ringset/features/node'
import { arbiterGroup } from '@ringset/node'
import { runNode } from '@ringset/node/run'
import { verifyBackup } from '@ringset/operations/backup'
import { storedRow } from '@ringset/raft'
import { ChunkWriter } from '@ringset/raft/storage'
import { oldestLevel } from '@ringset/routing-table'
import { decodeTable, encodeTable } from '@ringset/routing-table/codec'
import { expect, it, onTestFinished } from 'vitest'
import { encodeCommands } from '../../src/arbiter/arbiter-commands.ts'
import { ArbiterMachine } from '../../src/arbiter/arbiter-machine.ts'
import { macOf } from '../../src/node/table-cache.ts'
import { BackupWriter, backupFormat } from '../../src/operations/backup/backup-folder.ts'
import { commandTable } from '../../src/router/router-machine.ts'
import { releaseConfig, releaseFolder } from '../releases/release-cluster.ts'
import { replayGroup } from '../releases/stored-kinds.ts'
import { ArbiterNode } from '../support/arbiter-node.ts'
import { FakeRaftGroup } from '../support/fake-replica.ts'
import { MapRows } from '../support/map-rows.ts'
import { sampleTable } from '../support/sample-table.ts'

const table = { ...sampleTable(1), epoch: 1, level: oldestLevel - 1 }
const upgraded = '3.0.0-from-1.1.0'
const tooOld = expect.objectContaining({ code: 'FORMAT_TOO_OLD' })

const contentOf = (directory: string): string[] =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter(entry => entry.isFile())
    .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'base64'))

/** A recorded folder. It has new secrets, so the node ignores its table cache. */
async function recordedNode(version: string) {
  const { config } = await releaseConfig()
  const dataDirectory = await releaseFolder(config, version)
  onTestFinished(() => rmSync(dataDirectory, { recursive: true }))
  const cacheFile = join(dataDirectory, 'nodes/n1/table.bin')
  const macBytes = 32
  const cached = readFileSync(cacheFile).subarray(macBytes)
  const options = {
    features: nodeFeatures,
    config: parseConfig({ ...config, log: { level: 'error' } }),
    nodeId: 'n1',
    dataDirectory
  }
  return {
    dataDirectory,
    cacheFile,
    cached,
    signCache(): void {
      writeFileSync(
        cacheFile,
        Buffer.concat([macOf(readSecrets(dataDirectory).secret, cached), cached])
      )
    },
    markRestored(level: number): void {
      const restored = encodeTable({ ...table, clusterId: decodeTable(cached).clusterId, level })
      writeFileSync(dataFolder(dataDirectory).restoredTableFile('n1'), restored.toString('base64'))
    },
    async run() {
      const node = await runNode(options)
      onTestFinished(() => node.stop(false))
      return node
    }
  }
}

it.each(['signCache', 'markRestored'] as const)(
  'a node refuses an older folder, and leaves it unchanged: %s',
  async prepare => {
    const node = await recordedNode('2.2.0')
    node[prepare](oldestLevel - 1)
    const before = contentOf(node.dataDirectory)
    await expect(node.run()).rejects.toEqual(tooOld)
    expect(contentOf(node.dataDirectory)).toEqual(before)
  }
)

it('a node without a cache refuses an older folder, and leaves it unchanged', async () => {
  const { cacheFile, dataDirectory, run } = await recordedNode('2.2.0')
  rmSync(cacheFile)
  const before = contentOf(dataDirectory)
  await expect(run()).rejects.toEqual(tooOld)
  expect(contentOf(dataDirectory)).toEqual(before)
})

it.each(['3.0.0', upgraded, '4.1.0'])(
  'a node without a cache opens the data of %s',
  async version => {
    const { cacheFile, run } = await recordedNode(version)
    rmSync(cacheFile)
    await expect(run()).resolves.toBeDefined()
  }
)

it('a node that an older version has restored starts after the upgrade, even without its cache', async () => {
  const { cacheFile, markRestored, signCache, run } = await recordedNode(upgraded)
  markRestored(oldestLevel - 1)
  signCache()
  await (await run()).stop(false)
  rmSync(cacheFile)
  await expect(run()).resolves.toBeDefined()
})

it('a new arbiter creates the table of an upgraded cluster from its whole log', async () => {
  const { dataDirectory, cached } = await recordedNode(upgraded)
  const rows = new MapRows()
  await replayGroup(dataDirectory, 'release/n1', arbiterGroup, new ArbiterMachine(), rows)
  expect(rows.get(tableRow)).toEqual(storedRow(tableFormat, cached))
})

it('an arbiter withholds an older table from its node until it leads', () => {
  const group = new FakeRaftGroup()
  const writer = group.join(2, new ArbiterMachine(), () => {})
  const node = new ArbiterNode(group, 1)
  group.lead(2)
  writer.flush()
  writer.propose(encodeCommands([{ type: 'bootstrap', table: encodeTable(table) }]), () => {})
  writer.flush()
  node.run(100)
  expect([node.arbiter.issuedTable(), node.epoch]).toEqual([encodeTable(table), 0])
  group.lead(1)
  node.run(100)
  expect(node.epoch).toBe(1)
})

it('arbiters refuse a log that begins before version 1.1.0', () => {
  const rows = new MapRows()
  const entry = encodeCommands([{ type: 'bootstrap', table: encodeTable({ ...table, level: 2 }) }])
  expect(() => new ArbiterMachine().apply(1, entry, rows)).toThrow(tooOld)
  expect(rows.map.size).toBe(0)
})

it.each([2, 32, 36, 102])('routers refuse the retired command %i', number => {
  expect(() => commandTable.get(number)).toThrow(tooOld)
})

it('a backup below the oldest level is refused', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'ringset-old-backup-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const writer = new BackupWriter(directory)
  const chunk = new ChunkWriter(1_024)
  chunk.add(Buffer.from(tableRow), storedRow(tableFormat, encodeTable(table)))
  const groups = []
  for (const set of ['', ...table.sets.map(({ id }) => id)]) {
    const chunks = set === '' ? [chunk.finish()] : []
    const sizeBytes = await writer.writeGroup(set, Readable.from(chunks))
    groups.push({ set, index: 1, term: 1, rows: chunks.length, sizeBytes })
  }
  writer.finish({
    format: backupFormat,
    version: '2.2.0',
    cluster: 'old',
    clusterId: table.clusterId,
    atMs: 1,
    secretFingerprint: '',
    namedFiles: [],
    groups
  })
  await expect(verifyBackup(directory)).rejects.toEqual(tooOld)
})
