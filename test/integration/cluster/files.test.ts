import { randomBytes } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { loadConfig, storedFilePath } from '@ringset/control/config'
import {
  type BackupOptions,
  createBackup,
  exclusionsOf,
  planTakeover
} from '@ringset/operations/backup'
import { FileMove } from '@ringset/operations/machines'
import type { Attachment } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { parse } from 'yaml'
import { restoreBackup } from '../../../src/operations/backup/restore-backup.ts'
import { CommandLine } from '../../support/command-line.ts'
import { type FileCluster, filesIn, startFileCluster } from '../../support/file-cluster.ts'
import { fileSuite, picture, suiteSettings } from '../../support/file-suite.ts'
import { isLongRun } from '../../support/sample.ts'
import { sendFile, takeoverStory } from '../../support/takeover-story.ts'

let cluster: FileCluster
let cli: CommandLine
const work = mkdtempSync(join(tmpdir(), 'ringset-file-work-'))
const stored = async () => filesIn(cluster.test.directory)

beforeAll(async () => {
  cluster = await startFileCluster({ files: suiteSettings })
  cli = new CommandLine(work, cluster.test.directory)
})
afterAll(async () => {
  cli?.close()
  await cluster?.test.close()
  rmSync(work, { recursive: true })
})

describe('files in a folder', () => fileSuite(() => cluster, stored))

describe.concurrent('the command line', () => {
  it('sends a file, which a user and a back end download and a restore brings back', async () => {
    const bytes = randomBytes(2_500_000)
    writeFileSync(join(work, 'plan.pdf'), bytes)
    const run = <T>(line: string) => cli.json<T>(...line.split(' '))
    const [{ session, files }, { key }] = await Promise.all([
      run<{ session: string; files: Attachment[] }>('send --as dan --to eve --file plan.pdf'),
      run<{ key: string }>('app key create reader --scope messages:read')
    ])
    const { id, type } = files[0]!
    expect(type).toBe('application/pdf')
    await Promise.all([run('chat download 1 --as eve --with dan'), run('backup create backup')])
    expect(readFileSync(join(work, '2-plan.pdf')).equals(bytes)).toBe(true)

    const answer = await fetch(`${cluster.apiUrl}/v1/get-file-address`, {
      method: 'POST',
      headers: { authorization: `Bearer ${key}`, 'content-type': 'application/json' },
      body: JSON.stringify({ session, id })
    })
    const { url } = (await answer.json()) as { url: string }
    expect(Buffer.from(await (await fetch(url)).arrayBuffer()).equals(bytes)).toBe(true)

    await restoreBackup({
      backupDirectory: join(work, 'backup'),
      configFile: join(cluster.test.directory, 'config.yaml'),
      dataDirectory: join(work, 'restored'),
      secretsDirectory: cluster.test.directory
    })
    expect(readFileSync(storedFilePath(join(work, 'restored/files'), id)).equals(bytes)).toBe(true)
  })

  it('saves a file with a hostile name inside the folder', async () => {
    const { client, files } = await cluster.user('fay')
    const file = await files.upload({ to: 'gus' }, picture(), { name: '../.profile' })
    await client.send({ to: 'gus' }, { text: '', files: [file] })
    await cli.json(...'chat download 1 --as gus --with fay -o out'.split(' '))
    expect(readdirSync(join(work, 'out'))).toEqual(['_._.profile'])
  })

  it('doctor uploads a file and downloads it through each entry point', async () => {
    const { findings } = JSON.parse((await cli.run('doctor', '--json')).stdout)
    expect(findings).toContainEqual(expect.objectContaining({ check: 'files', level: 'ok' }))
  })
})

// The integration tests run the same scenario with a bucket.
if (isLongRun) {
  it('a restored copy changes the folder only after its takeover', () =>
    takeoverStory(cluster, { folder: join(cluster.test.directory, 'files') }, stored))
}

it('a backup has all files, or fails, or says which it lacks', async () => {
  const { control } = cluster.test.cluster
  const folder = join(cluster.test.directory, 'files')
  const backUp = async (name: string, options?: BackupOptions) =>
    (await createBackup(control, join(work, name), options)).manifest
  const user = await cluster.user('wes')
  const cut = await sendFile(user)
  const recalled = await sendFile(user)
  const { calls } = control.node('n1')
  const { readFile } = calls
  vi.spyOn(calls, 'readFile').mockImplementationOnce(async request => {
    await user.client.recall(recalled.session, recalled.msgid)
    await expect.poll(stored, { timeout: 20_000 }).not.toContain(recalled.file.id)
    return readFile(request)
  })
  const whole = await backUp('whole')
  expect(exclusionsOf(whole)).toEqual(['1 file: deleted during the backup'])

  rmSync(folder, { recursive: true })
  const lacks = (missing: number) => ({ code: 'BACKUP_LACKS_FILES', facts: { missing } })
  await expect(backUp('next')).rejects.toMatchObject(lacks(whole.files!.count))
  const { metrics } = await control.node('n1').status()
  expect(metrics.backup_last_success_timestamp_seconds).toBe(whole.atMs / 1_000)
  await (await planTakeover(control, { backupDirectory: join(work, 'whole') })).run()
  expect(await stored()).toHaveLength(whole.files!.count)

  writeFileSync(storedFilePath(folder, cut.file.id), 'short')
  await expect(backUp('next')).rejects.toMatchObject(lacks(1))
  await backUp('next', { acceptsLoss: true })
  expect(exclusionsOf(await backUp('later'))).toEqual(['1 file: lost before the backup'])
})

it('a cluster with files claims a new folder only when that has them', async () => {
  const { test } = cluster
  const folder = mkdtempSync(join(work, 'mount-'))
  const configFile = join(test.directory, 'config.yaml')
  await test.killAll()
  writeFileSync(
    configFile,
    JSON.stringify({ ...parse(readFileSync(configFile, 'utf8')), files: { folder } })
  )
  await test.startAll()
  const user = await cluster.user('xia')
  await expect(sendFile(user)).rejects.toMatchObject({ code: 'FILE_STORE_NOT_OWNED' })
  cpSync(join(test.directory, 'files'), folder, {
    recursive: true,
    filter: path => !path.endsWith('.json')
  })
  await sendFile(user)
})

it('a move takes late uploads and deletions along, and empties the folder last', async () => {
  const { test } = cluster
  const configFile = join(test.directory, 'config.yaml')
  const { files } = loadConfig(configFile)
  const from = files.folder!
  const folder = join(work, 'moved', 'files')
  const has = (store: string, { file }: { file: Attachment }) =>
    existsSync(storedFilePath(store, file.id))
  expect(() => new FileMove(`${from}/.`, files)).toThrow('is already the configured store')
  const move = new FileMove(from, { ...files, folder })
  const user = await cluster.user('yan')
  const recalled = await sendFile(user)
  const damaged = await sendFile(user)
  await move.copy()
  expect(await move.copy()).toBe(0)
  await expect(move.finish(test.cluster.control)).rejects.toThrow('still uses')

  const late = await sendFile(user)
  rmSync(storedFilePath(folder, damaged.file.id))
  await user.client.recall(recalled.session, recalled.msgid)
  await expect.poll(() => has(from, recalled), { timeout: 20_000 }).toBe(false)
  await test.killAll()
  writeFileSync(configFile, readFileSync(configFile, 'utf8').replace(from, folder))
  await test.startAll()
  await move.finish(test.cluster.control)
  expect([recalled, damaged, late].map(one => has(folder, one))).toEqual([false, true, true])
  expect(has(from, late)).toBe(false)
})
