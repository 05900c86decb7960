/*
 * An attacker who can write to the repository, and knows its format and the public recovery key,
 * changes each object in each way. Every restore must refuse, or yield one genuine backup.
 */

import { createHash } from 'node:crypto'
import { mkdtempDisposableSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { gunzipSync, gzipSync } from 'node:zlib'
import { RingsetError } from '@ringset/base'
import { fileLimits } from '@ringset/protocol'
import { sample } from '@ringset/test/support/sample.ts'
import { generateX25519Identity } from 'age-encryption'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { readFiles } from '#backup/backup-files.ts'
import { BackupReader, BackupWriter } from '#backup/backup-folder.ts'
import { checkBackup } from '#backup/repository/check-backup.ts'
import { prune } from '#backup/repository/prune.ts'
import { backupName, encrypterFor, Repository } from '#backup/repository/repository.ts'
import { Upload } from '#backup/repository/upload.ts'
import { bundleName } from '#deploy/recovery-key.ts'
import { deriveSigningKeys, retirementLines, type SigningKey } from '#deploy/signing-keys.ts'
import {
  type BackupSource,
  newestBundle,
  obtainBackup,
  obtainLaterBackup,
  signatureWarnings
} from './backup-source.ts'

const root = mkdtempSync(join(tmpdir(), 'ringset-forged-'))
const identity = await generateX25519Identity()
const keys = await deriveSigningKeys(identity)
const { recipient } = keys[0]!
let objects = new Map<string, Buffer>()
/** Three backups. The first was pruned, but the attacker has kept its objects. */
let [genuine, history] = [objects, objects]

const open = (keys: readonly SigningKey[]) =>
  new Repository(
    {
      put: async (name, content) => void objects.set(name, content),
      get: async name => objects.get(name),
      list: async prefix => [...objects.keys()].filter(name => name.startsWith(prefix)),
      remove: async name => void objects.delete(name)
    },
    keys
  )
const nameOf = (atMs: number, clusterId = 'aa') => backupName(atMs, clusterId)
const fileId = (number: number) => `${number}`.repeat(fileLimits.idBytes)
const encrypted = async (text: string, to = recipient) =>
  Buffer.from(await encrypterFor([to])!.encrypt(text))
const bundleOf = (secret: string) =>
  JSON.stringify({ sources: { secret: btoa(secret) }, revisions: '' })
const contentOf = (stored: Buffer) => stored.subarray(0, -32)

/** Stores an object with a correct checksum, as anyone can. */
function plant(name: string, content: Buffer): void {
  const sum = createHash('sha256').update(`${name}\n`).update(content).digest()
  objects.set(name, Buffer.concat([content, sum]))
}

/** Backup N has the attachments N and N + 1, so consecutive backups share one. */
async function backUp(
  atMs: number,
  {
    signers = keys,
    author = 'genuine',
    clusterId = 'aa',
    to = recipient,
    checkShare = 0,
    epoch = 1
  } = {}
): Promise<Upload> {
  const options = { recipients: [to], checkShare }
  const upload = new Upload(open(signers), nameOf(atMs, clusterId), clusterId, options)
  await upload.start()
  for (const number of [atMs, atMs + 1]) {
    const content = Buffer.from(`${author} file ${number}`)
    const file = { id: fileId(number), sizeBytes: content.length }
    await upload.keepFile(file, Readable.from([content]))
  }
  const folder = mkdtempSync(join(root, 'backup-'))
  const writer = new BackupWriter(folder)
  const sizeBytes = await writer.writeGroup('', Readable.from([Buffer.from(`${author} ${atMs}`)]))
  writer.finish({
    ...{ format: 1, version: '4.1.0', cluster: 'chat', clusterId, atMs },
    ...{ secretFingerprint: '', namedFiles: [] },
    groups: [{ set: '', index: 1, term: 1, rows: 1, sizeBytes }],
    files: { count: 2, sizeBytes: 28, missing: 0, deleted: 0, lost: 0 }
  })
  writeFileSync(join(folder, bundleName), await encrypted(bundleOf(`${author} ${atMs}`), to))
  await upload.finish(folder, { epoch, entries: atMs, ancestors: clusterId === 'aa' ? [] : ['aa'] })
  return upload
}

/** Everything that a restore takes from the repository. */
async function restore(wanted: string, options: Partial<BackupSource> = {}) {
  const { identities = identity } = options
  const repository = open(await deriveSigningKeys(identities))
  const source = { open: async () => ({ repository }), identities, onProgress() {}, ...options }
  using temporary = mkdtempDisposableSync(join(root, 'work-'))
  const work = temporary.path
  const chosen = await obtainBackup(source, wanted, work)
  const warnings = signatureWarnings(chosen)
  const later = await obtainLaterBackup(source, chosen, work, warnings)
  const { sources, unverified } = (await newestBundle(source, chosen, later))!
  const reader = new BackupReader(chosen.folder)
  const files: Record<string, string> = {}
  await readFiles(reader, (id, piece) => {
    if (piece.length > 0) files[id] = `${piece}`
    else delete files[id]
  })
  const rowsIn = (folder: string) =>
    `${gunzipSync(readFileSync(join(folder, 'arbiters.rows.gz'))).subarray(4)}`
  return {
    ...{ name: chosen.stored!.name, atMs: reader.manifest.atMs, rows: rowsIn(chosen.folder) },
    ...{ files, secret: atob(sources.secret!), unverified, warnings },
    revocations: rowsIn((later.backup ?? chosen).folder)
  }
}

/** Restores `latest` and an earlier backup, and returns the number of refusals. */
async function expectGenuine(attack: string): Promise<number> {
  let refusals = 0
  for (const wanted of ['latest', nameOf(2)]) {
    const result = await restore(wanted).catch(error => {
      if (!(error instanceof RingsetError)) throw new Error(attack, { cause: error })
    })
    if (result === undefined) {
      refusals++
      continue
    }
    const { atMs, name, rows, files, secret, revocations } = result
    const expected = [atMs, atMs + 1].map(number => [fileId(number), `genuine file ${number}`])
    expect({ name, rows, files }, attack).toEqual({
      name: wanted === 'latest' ? nameOf(atMs) : wanted,
      rows: `genuine ${atMs}`,
      files: Object.fromEntries(expected)
    })
    expect(name, attack).toBe(nameOf(atMs))
    expect(
      [2, 3, atMs].map(at => `genuine ${at}`),
      attack
    ).toContain(secret)
    expect(revocations, attack).toBe(secret)
  }
  return refusals
}

function editJson(name: string, edit: (json: Record<string, unknown>) => object): void {
  const isIndex = name.endsWith('index')
  const content = contentOf(objects.get(name)!)
  const text = JSON.stringify(edit(JSON.parse(`${isIndex ? gunzipSync(content) : content}`)))
  plant(name, isIndex ? gzipSync(text) : Buffer.from(text))
}

type Attack = readonly [description: string, run: () => unknown]

function* attacksOn(name: string): Generator<Attack> {
  const content = contentOf(genuine.get(name)!)
  yield ['remove', () => objects.delete(name)]
  yield ['empty', () => plant(name, Buffer.alloc(0))]
  yield ['truncate', () => plant(name, content.subarray(0, -1))]
  yield [
    'flip a bit',
    () => plant(name, Buffer.from(content.map((byte, i) => (i === 20 ? byte ^ 1 : byte))))
  ]
  for (const text of ['planted file 9', bundleOf('planted 9')])
    yield [`encrypt ${text}`, async () => plant(name, await encrypted(text))]
  if (name.endsWith(`/${bundlePart}`)) {
    // The size of an entry is in the index, so a forged bundle needs the size of the real one.
    const forged = async () =>
      Buffer.from(await encrypterFor([recipient])!.encrypt(await encrypted(bundleOf('planted 9'))))
    yield ['replace the bundle', async () => plant(name, await forged())]
  }
  if (/(index|position)$/.test(name)) {
    const json = JSON.parse(`${name.endsWith('index') ? gunzipSync(content) : content}`)
    for (const field of Object.keys(json)) {
      for (const value of [undefined, 99, { [recipient]: 'x' }])
        yield [
          `set ${field} to ${JSON.stringify(value)}`,
          () => editJson(name, old => ({ ...old, [field]: value }))
        ]
    }
  }
  for (const [other, stored] of history) {
    if (!genuine.has(other)) yield [`replay ${other}`, () => plant(name, contentOf(stored))]
    else if (other < name) {
      const swap = () => [plant(name, contentOf(stored)), plant(other, content)]
      yield [`swap with ${other}`, swap]
    }
  }
}

/** The folder's entries are in alphabetical order, and the bundle is the last of four. */
const bundlePart = '3.0'

function copyBackup(from: string, to: string): void {
  for (const [name, stored] of history)
    if (name.includes(from)) plant(name.replace(from, to), contentOf(stored))
}

beforeAll(async () => {
  for (const atMs of [1, 2, 3]) await backUp(atMs)
  history = new Map(objects)
  await pruneTo(2)
  genuine = objects
})
beforeEach(() => {
  objects = new Map(genuine)
})
afterAll(() => rmSync(root, { recursive: true }))

function pruneTo(keepLast: number): Promise<string[]> {
  const files = [...objects.keys()].filter(name => name.startsWith('files/'))
  const policy = { keepLast, keepDaily: 0, keepWeekly: 0, keepMonthly: 0 }
  return prune(open(keys), { name: nameOf(3), clusterId: 'aa', atMs: 3 }, files, policy)
}

it('restores an untouched repository without warnings', async () => {
  expect(await expectGenuine('none')).toBe(0)
  expect(await restore(nameOf(2))).toMatchObject({
    secret: 'genuine 3',
    unverified: [],
    warnings: []
  })
})

it('no change to an object yields anything but a genuine backup', async () => {
  expect(genuine.size).toBe(15)
  for (const name of sample([...genuine.keys()], 5)) {
    let refusals = 0
    for (const [description, run] of attacksOn(name)) {
      objects = new Map(genuine)
      await run()
      refusals += await expectGenuine(`${name}: ${description}`)
    }
    expect(refusals, name).toBeGreaterThan(0)
  }
}, 300_000)

it('a replayed backup keeps its own time, and a renamed one is refused', async () => {
  objects = new Map(history)
  expect(await restore('latest')).toMatchObject({ atMs: 3 })
  for (const name of [nameOf(2), nameOf(3), nameOf(4), nameOf(1, 'bb')]) {
    objects = new Map(history)
    copyBackup(nameOf(1), name)
    const listed = (await open(keys).backups()).find(one => one.name === name)
    expect(listed?.signature).toBe('invalid')
    await expectGenuine(`rename to ${name}`)
    await expect(restore(name, { acceptsUnsigned: true })).rejects.toMatchObject({
      code: 'BACKUP_DAMAGED'
    })
  }
})

const outsiders = await deriveSigningKeys(await generateX25519Identity())

it.for([
  { how: 'no key', signers: [], code: 'BACKUP_UNSIGNED' },
  { how: 'another key', signers: outsiders, code: 'BACKUP_UNSIGNED' },
  { how: 'a guessed key', signers: [{ ...outsiders[0]!, recipient }], code: 'BACKUP_DAMAGED' }
])('a backup that is added with $how is refused', async ({ signers, code }) => {
  await backUp(7, { signers, author: 'planted' })
  for (const wanted of ['latest', nameOf(7), nameOf(3)])
    await expect(restore(wanted)).rejects.toMatchObject({ code })
  await expect(restore(nameOf(3), { acceptsUnsigned: true })).rejects.toMatchObject({ code })
  await expect(checkBackup(open(keys), { hasNewKeys: true })).rejects.toMatchObject({ code })
  await expect(restore(nameOf(3))).rejects.toThrow('delete it')
})

it('warns about a newer backup whose signature and position were removed', async () => {
  objects.delete(`backups/${nameOf(3)}/position`)
  const warnings = [expect.stringContaining(`${nameOf(3)} is not signed`)]
  expect(await restore('latest')).toMatchObject({ atMs: 2, warnings })
})

it.for(['missing', 'stripped'])('a check reports a newest position that is %s', async how => {
  const path = `backups/${nameOf(3)}/position`
  if (how === 'missing') objects.delete(path)
  else editJson(path, () => ({ epoch: 0, entries: 0 }))
  await expect(checkBackup(open(keys), {})).rejects.toThrow(path)
  const source = { open: async () => ({ repository: open(keys) }), identities: identity }
  const work = mkdtempSync(join(root, 'work-'))
  const { passedOver } = await obtainBackup({ ...source, onProgress() {} }, 'latest', work)
  expect(passedOver?.message).toContain(path)
})

it("removing a successor's ancestors does not bring earlier secrets back unnoticed", async () => {
  const signers = await deriveSigningKeys(await generateX25519Identity())
  await backUp(6, { signers, clusterId: 'bb', to: signers[0]!.recipient })
  const path = `backups/${nameOf(6, 'bb')}`
  // This is also what the empty replacement of a lost cluster looks like.
  editJson(`${path}/position`, old => ({ ...old, ancestors: [] }))
  const warnings = [expect.stringContaining(nameOf(6, 'bb'))]
  expect(await restore(nameOf(3))).toMatchObject({ warnings })
  await expect(restore('latest')).rejects.toThrow(`${nameOf(6, 'bb')} (not signed with your key)`)
  editJson(`${path}/position`, old => ({ ...old, signatures: undefined }))
  await expect(restore(nameOf(3))).rejects.toThrow('Earlier secrets may be compromised')
  objects.delete(`${path}/position`)
  await expect(restore(nameOf(3))).rejects.toThrow('Earlier secrets may be compromised')
  editJson(`${path}/index`, old => ({ ...old, sums: undefined }))
  expect(await restore(nameOf(3))).toMatchObject({ warnings })
})

it('neither junk nor an index with huge sizes stops pruning', async () => {
  const huge = Array.from({ length: 5_000 }, () => [fileId(9), 8e12] as [string, number])
  await open([]).complete(nameOf(8), { format: 1, recipients: [], entries: [], files: huge })
  objects.set(`backups/${nameOf(9)}/index`, Buffer.from('x'))
  objects.set('files/aa/plain/unused.0', Buffer.from('x'))
  const junk: string[] = []
  const policy = { keepLast: 4, keepDaily: 0, keepWeekly: 0, keepMonthly: 0 }
  const own = { name: nameOf(3), clusterId: 'aa', atMs: 3 }
  await prune(open(keys), own, ['files/aa/plain/unused.0'], policy, name => junk.push(name))
  expect([junk, objects.has('files/aa/plain/unused.0')]).toEqual([[nameOf(9)], false])
  // Nor is either of them kept for a downgrade, although neither has a feature level.
  expect(await pruneTo(2)).toEqual([nameOf(9), nameOf(8)])
  objects.set(`backups/${nameOf(2)}/index`, Buffer.from('x'))
  await expect(pruneTo(2)).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' })
})

it('an unsigned backup needs the option, and its secrets are marked as unverified', async () => {
  objects.clear()
  await backUp(1, { signers: [] })
  await expect(restore('latest')).rejects.toMatchObject({ code: 'BACKUP_UNSIGNED' })
  await expect(checkBackup(open(keys), {})).rejects.toMatchObject({ code: 'BACKUP_UNSIGNED' })
  await checkBackup(open(keys), { hasNewKeys: true })
  const accepted = () => restore(nameOf(1), { acceptsUnsigned: true })
  expect(await accepted()).toMatchObject({ unverified: ['secret'], warnings: [expect.any(String)] })
  await backUp(2)
  expect(await accepted()).toMatchObject({ rows: 'genuine 1', secret: 'genuine 2', unverified: [] })
})

it('a run does not sign a planted attachment, and repairs a replaced one', async () => {
  const shared = [...objects.keys()].find(name => name.includes(fileId(4)))!
  for (const name of [shared, shared.replace(fileId(4), fileId(5))])
    plant(name, await encrypted('planted file 9'))
  expect(await backUp(4)).toMatchObject({ copied: 1 })
  await expect(restore('latest')).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' })
  const { files } = await restore('latest', { acceptsLoss: true })
  expect(files).toEqual({ [fileId(5)]: 'genuine file 5' })
  expect(await backUp(4, { checkShare: 1 })).toMatchObject({ copied: 1, repaired: 1 })
  expect((await restore(nameOf(3))).files[fileId(4)]).toBe('genuine file 4')
})

it('a check without the recovery key finds a replaced part', async () => {
  await checkBackup(open(keys), {})
  plant(`backups/${nameOf(3)}/${bundlePart}`, await encrypted('planted'))
  await expect(checkBackup(open(keys), { quick: true })).rejects.toThrow('signature')
})

it('forged backups do not make pruning delete signed ones', async () => {
  for (const atMs of [6, 7]) await backUp(atMs, { signers: [], author: 'planted' })
  expect(await pruneTo(2)).toEqual([])
})

it('after a break-in, the stolen signing key cannot supply a newer backup', async () => {
  const next = await generateX25519Identity()
  const signers = await deriveSigningKeys(next)
  const identities = `${identity}\n${next}\n${retirementLines([recipient], 5)}`
  await backUp(6, { signers, clusterId: 'bb', to: signers[0]!.recipient })
  // This backup is dated before the break-in, but claims the highest position.
  await backUp(4, { author: 'planted', clusterId: 'bb', epoch: 9 })
  expect(await restore('latest', { identities })).toMatchObject({ rows: 'genuine 6' })
  const warnings = expect.arrayContaining([expect.stringContaining('retired after a break-in')])
  expect(await restore(nameOf(3), { identities })).toMatchObject({ secret: 'genuine 6', warnings })
  await backUp(7, { author: 'planted', clusterId: 'bb', epoch: 9 })
  await expect(restore('latest', { identities })).rejects.toMatchObject({ code: 'BACKUP_UNSIGNED' })
})
