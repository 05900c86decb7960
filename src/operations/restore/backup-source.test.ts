import { createReadStream, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { BackupWriter } from '#backup/backup-folder.ts'
import { backupName, Repository } from '#backup/repository/repository.ts'
import { obtainBackup, obtainLaterBackups } from './backup-source.ts'

const root = mkdtempSync(join(tmpdir(), 'ringset-source-'))
const objects = new Map<string, Buffer>()
const repository = new Repository({
  put: async (key, content) => void objects.set(key, content),
  get: async key => objects.get(key),
  list: async () => [...objects.keys()],
  remove: async key => void objects.delete(key)
})
const source = { open: async () => ({ repository }), identities: undefined, onProgress() {} }

/** `a1` is the backup of cluster `a` at time 1. */
const nameOf = (label: string) => backupName(Number(label[1]), label[0]!)

async function store(clusterId: string, atMs: number, ...ancestors: string[]): Promise<void> {
  const [name, folder] = [backupName(atMs, clusterId), mkdtempSync(join(root, 'backup-'))]
  const content = { secretFingerprint: '', namedFiles: [], groups: [] }
  const origin = { version: '4.0.0', cluster: 'chat', clusterId, atMs }
  new BackupWriter(folder).finish({ format: 1, ...origin, ...content })
  const entries: [string, number][] = []
  for (const entry of readdirSync(folder)) {
    const path = join(folder, entry)
    await repository.writeParts(`backups/${name}/${entries.length}`, createReadStream(path), [])
    entries.push([entry, statSync(path).size])
  }
  await repository.writePosition(name, { epoch: 1, entries: atMs, ancestors })
  await repository.writeIndex(name, { format: 1, recipients: [], entries, files: [] })
}

// Cluster b is restored from a. Then the lost server comes back, and continues its backups.
beforeAll(() => Promise.all([store('a', 1), store('b', 2, 'a'), store('a', 3), store('a', 4)]))
afterAll(() => rmSync(root, { recursive: true }))

it.for([
  { chosen: 'b2', trusted: [], warning: 'are ignored' },
  { chosen: 'a1', trusted: ['b2'], warning: 'are ignored' },
  { chosen: 'a3', trusted: ['a4'], warning: 'use a backup of b' }
])('a restore of $chosen takes later secrets only from $trusted', async expected => {
  const work = mkdtempSync(join(root, 'work-'))
  const warnings: string[] = []
  const chosen = await obtainBackup(source, nameOf(expected.chosen), work)
  const { folders, trusted } = await obtainLaterBackups(source, chosen, work, warnings)
  expect(trusted.map(folder => basename(folder))).toEqual(expected.trusted.map(nameOf))
  expect(folders, 'its revocations still count').toContain(join(work, nameOf('a4')))
  expect(warnings).toEqual([expect.stringContaining(expected.warning)])
})
