import { createReadStream, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { generateX25519Identity, identityToRecipient } from 'age-encryption'
import { afterAll, beforeEach, expect, it } from 'vitest'
import { BackupWriter } from '#backup/backup-folder.ts'
import { backupName, Repository } from '#backup/repository/repository.ts'
import { obtainBackup, obtainLaterBackup } from './backup-source.ts'

const root = mkdtempSync(join(tmpdir(), 'ringset-source-'))
const objects = new Map<string, Buffer>()
const repository = new Repository({
  put: async (key, content) => void objects.set(key, content),
  get: async key => objects.get(key),
  list: async () => [...objects.keys()],
  remove: async key => void objects.delete(key)
})
const source = {
  open: async () => ({ repository }),
  identities: undefined,
  acceptsUnsigned: true,
  onProgress() {}
}

/** `a1` is the backup of cluster `a` at time 1. */
const nameOf = (label: string) => backupName(Number(label[1]), label[0]!)

/** Cluster a is the original. Clusters b and c were both restored from it. */
async function store(label: string, recipients: string[] = []): Promise<void> {
  const [clusterId, atMs] = [label[0]!, Number(label[1])]
  const ancestors = clusterId === 'a' ? [] : ['a']
  const [name, folder] = [backupName(atMs, clusterId), mkdtempSync(join(root, 'backup-'))]
  const content = { secretFingerprint: '', namedFiles: [], groups: [] }
  const origin = { version: '4.0.0', cluster: 'chat', clusterId, atMs }
  new BackupWriter(folder).finish({ format: 1, ...origin, ...content })
  const entries: [string, number][] = []
  for (const entry of readdirSync(folder)) {
    const path = join(folder, entry)
    await repository.writeParts(
      `backups/${name}/${entries.length}`,
      createReadStream(path),
      recipients
    )
    entries.push([entry, statSync(path).size])
  }
  await repository.complete(
    name,
    { format: 1, recipients, entries, files: [] },
    { epoch: 1, entries: atMs, ancestors }
  )
}

async function laterThan(label: string) {
  const work = mkdtempSync(join(root, 'work-'))
  const warnings: string[] = []
  const chosen = await obtainBackup(source, nameOf(label), work)
  const { backup, failure } = await obtainLaterBackup(source, chosen, work, warnings)
  return { used: backup ? [basename(backup.folder)] : [], code: failure?.code, warnings }
}

const otherKey = [await identityToRecipient(await generateX25519Identity())]

beforeEach(() => objects.clear())
afterAll(() => rmSync(root, { recursive: true }))

it.for([
  { all: 'a1 b2 a3', chosen: 'b2', used: [], warning: 'cluster b has replaced' },
  { all: 'a1 b2 a3', chosen: 'a1', used: ['b2'], warning: 'cluster b has replaced' },
  { all: 'a1 a2 b3', chosen: 'a1', used: ['b3'], warning: 'cluster b has replaced' },
  { all: 'a1 b2 c3 b4', chosen: 'c3', used: [], warning: 'cluster c has replaced' },
  { all: 'a1 b2 c3 b4', chosen: 'b2', used: ['c3'], warning: 'cluster c has replaced' },
  { all: 'a1 b2 a3 a4', chosen: 'a3', used: ['a4'], warning: 'use a backup of b' }
])('of $all, a restore of $chosen uses $used', async ({ all, chosen, used, warning }) => {
  for (const label of all.split(' ')) await store(label)
  const warnings = [expect.stringContaining(warning)]
  expect(await laterThan(chosen)).toEqual({ used: used.map(nameOf), warnings })
})

it('does not need the key of a replaced cluster', async () => {
  await Promise.all([store('b2'), store('a3', otherKey)])
  const warnings = [expect.stringContaining('has replaced')]
  expect(await laterThan('b2')).toEqual({ used: [], warnings })
})

it.for(['a3', 'b3'])('reports the missing key of %s, and finds older revocations', async label => {
  await Promise.all([store('a1'), store('a2'), store(label, otherKey)])
  expect(await laterThan('a1')).toMatchObject({ used: [nameOf('a2')], code: 'BACKUP_KEY_MISSING' })
})

it.for([
  { damaged: 'a3', code: undefined },
  { damaged: 'b3', code: 'BACKUP_DAMAGED' }
])(
  'accepts older secrets only from the cluster of the damaged $damaged',
  async ({ damaged, code }) => {
    for (const label of ['a1', 'a2', damaged]) await store(label)
    objects.delete(`backups/${nameOf(damaged)}/0.0`)
    expect(await laterThan('a1')).toMatchObject({ used: [nameOf('a2')], code })
  }
)
