import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { silentLog } from '@ringset/core/base'
import { createTableKeeper, encodeTable } from '@ringset/core/protocol/table'
import { storedRow } from '@ringset/core/raft'
import { tableFormat, tableRow } from '@ringset/core/roles/arbiter'
import { constant } from '@ringset/net'
import { verifyBackup } from '@ringset/operations/backup'
import { parseConfig, readSecrets } from '@ringset/server/config'
import { runNode } from '@ringset/server/node'
import { ChunkWriter } from '@ringset/server/storage'
import { expect, it, onTestFinished } from 'vitest'
import { oldestLevel } from '../../src/core/protocol/table/feature-level.ts'
import { encodeCommands } from '../../src/core/roles/arbiter/arbiter-commands.ts'
import { ArbiterMachine } from '../../src/core/roles/arbiter/arbiter-machine.ts'
import { handlerOf } from '../../src/core/roles/router/state/commands.ts'
import { BackupWriter, backupFormat } from '../../src/operations/backup/backup-folder.ts'
import { TableCache } from '../../src/server/node/table-cache.ts'
import { releaseConfig, releaseFolder } from '../releases/release-cluster.ts'
import { MapRows } from '../support/map-rows.ts'
import { sampleTable } from '../support/sample-table.ts'

const table = { ...sampleTable(1), epoch: 1, level: oldestLevel - 1 }
const tooOld = expect.objectContaining({ code: 'FORMAT_TOO_OLD' })

const contentOf = (directory: string): string[] =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter(entry => entry.isFile())
    .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'base64'))

it('a node refuses the folder of a cluster below the oldest level, and leaves it unchanged', async () => {
  const { config } = await releaseConfig()
  const dataDirectory = await releaseFolder(config, '1.1.0')
  onTestFinished(() => rmSync(dataDirectory, { recursive: true }))
  const path = join(dataDirectory, 'nodes/n1/table.bin')
  rmSync(path, { force: true })
  const keeper = createTableKeeper()
  const secrets = constant([readSecrets(dataDirectory).secret])
  const cache = new TableCache(path, secrets, keeper, silentLog)
  keeper.adopt(encodeTable(table))
  await cache.close()

  const before = contentOf(dataDirectory)
  const starting = runNode({ config: parseConfig(config), nodeId: 'n1', dataDirectory })
  await expect(starting).rejects.toEqual(tooOld)
  expect(contentOf(dataDirectory)).toEqual(before)
})

it('arbiters refuse a log that begins below the oldest level', () => {
  const rows = new MapRows()
  const entry = encodeCommands([{ type: 'bootstrap', table: encodeTable(table) }])
  expect(() => new ArbiterMachine().apply(1, entry, rows)).toThrow(tooOld)
  expect(rows.map.size).toBe(0)
})

it.each([2, 32, 36, 102])('routers refuse the retired command %i', number => {
  expect(() => handlerOf(number)).toThrow(tooOld)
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
    version: '1.0.0',
    cluster: 'old',
    clusterId: table.clusterId,
    atMs: 1,
    secretFingerprint: '',
    namedFiles: [],
    groups
  })
  await expect(verifyBackup(directory)).rejects.toEqual(tooOld)
})
