import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import type { ClusterSample } from '@ringset/control/interface'
import { prepareSecrets } from '@ringset/control/pki'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { decrypterFor } from '#backup/repository/repository.ts'
import { initDeployment, readDeployment, updateDeployment } from '#deploy/deploy.ts'
import { hostsOf, pathsOf, write } from '#deploy/deploy-folder.ts'
import { edited } from '#deploy/edits.ts'
import { decryptBundle, readBundle } from '#deploy/recovery-key.ts'
import { readSources } from '#deploy/revisions.ts'
import { deriveSigningKeys, installedSigningKeys, signingKeysFile } from '#deploy/signing-keys.ts'
import { deploymentChecks } from '#doctor/deployment-checks.ts'
import { type RestoreRequest, writeDraft } from './draft.ts'

const work = mkdtempSync(join(tmpdir(), 'ringset-draft-'))
const directory = join(work, 'deploy')
const hosts = ['10.0.0.1', '10.0.0.2', '10.0.0.3']

beforeAll(async () => {
  const layout = { hosts, name: 'c', sets: 1, publicUrl: 'https://chat.example.com' }
  await initDeployment({ ...layout, directory, calls: true, store: { kind: 'seaweedfs' } })
})
afterAll(() => rmSync(work, { recursive: true, force: true }))

async function draftFor(request: Partial<RestoreRequest>, target = directory): Promise<string> {
  const draft = join(mkdtempSync(join(work, 'restore-')), 'draft')
  await writeDraft(target, draft, { backup: 'latest', ...request }, undefined)
  await prepareSecrets(draft, readDeployment(draft).config)
  await updateDeployment(draft)
  return draft
}

const installedBundle = (folder: string) =>
  decryptBundle(
    join(pathsOf(folder).machines, hosts[0]!, 'secrets', 'pki'),
    decrypterFor(readFileSync(pathsOf(directory).recoveryKey, 'utf8'))
  )

it('moves only the lost machines, in whichever order the hosts are named', async () => {
  const { config, setup, text } = readDeployment(
    await draftFor({ hosts: ['10.0.0.3', '10.0.0.8', '10.0.0.9'] })
  )
  const expected = ['10.0.0.8', '10.0.0.9', '10.0.0.3']
  expect([hostsOf(config), setup.seaweedfs]).toEqual([expected, expected])
  expect(config.entry.trustedProxies).toEqual(expect.arrayContaining(expected))
  expect(text).not.toMatch(/10\.0\.0\.[12]/)
})

it('refuses too few hosts, and a trial that would move the production deployment', async () => {
  await expect(draftFor({ hosts: ['10.0.0.9'] })).rejects.toThrow('one machine for each')
  await expect(draftFor({ hosts: ['x', 'y', 'z'], isTrial: true })).rejects.toThrow('a new folder')
})

it('keeps no generated key after a break-in', async () => {
  const before = readSources(directory)
  const draft = await draftFor({ isBreakIn: true })
  const after = readSources(draft)
  expect(Object.keys(after)).toEqual(Object.keys(before))
  const kept = Object.keys(after).filter(name => after[name] === before[name])
  expect(kept).toEqual(['public/certificate.pem', 'public/key.pem', 'public/trial-ca.pem'])
  await expect(installedBundle(draft)).rejects.toMatchObject({ code: 'BACKUP_KEY_MISSING' })
})

it('a break-in retires the old signing key, and installs only the new one', async () => {
  const draft = await draftFor({ isBreakIn: true })
  const [old, next] = await deriveSigningKeys(readFileSync(pathsOf(draft).recoveryKey, 'utf8'))
  expect([old!.retiredAtMs, next!.retiredAtMs]).toEqual([expect.any(Number), undefined])
  expect(installedSigningKeys(join(pathsOf(draft).machines, hosts[0]!, 'secrets'))).toEqual([next])
})

it('an existing recovery key gains a signing key, and `doctor` asks for it until then', async () => {
  const copy = await draftFor({})
  const remedies = () =>
    deploymentChecks(dataFolder(copy), { nodes: [] } as unknown as ClusterSample).map(
      one => one.remedy
    )
  rmSync(signingKeysFile(copy))
  await updateDeployment(copy)
  expect(remedies()).toEqual([expect.stringContaining('ringset backup signing-key')])
  write(pathsOf(copy).recoveryKey, readFileSync(pathsOf(directory).recoveryKey))
  await updateDeployment(copy)
  expect(remedies()).toEqual([])
  const outdated = {
    nodes: [{ status: statusWith({ installedRevision: 2 }) }]
  } as unknown as ClusterSample
  expect(deploymentChecks(dataFolder(copy), outdated)).toMatchObject([
    { level: 'warn', text: expect.stringMatching(/not installed: pki\/backup-signing.key$/) }
  ])
  expect(installedSigningKeys(copy)).toEqual(installedSigningKeys(directory))
})

/** Plans with another deployment's bundle, which has a hook. */
async function planWithForeignBundle(target: string, request: Partial<RestoreRequest> = {}) {
  const own = readBundle(directory).sources
  const config = `${atob(own['cluster.yaml']!)}\nhook: { module: /etc/ringset/secrets/hook.mjs }\n`
  const planted = { secret: btoa('ab'.repeat(32)), 'secrets/hook.mjs': btoa('code') }
  const sources = { ...own, ...planted, 'cluster.yaml': btoa(config) }
  const stored = { sources, revisions: 'other\n', unverified: Object.keys(sources) }
  const draft = join(mkdtempSync(join(work, 'restore-')), 'draft')
  const { warnings } = await writeDraft(target, draft, { backup: 'latest', ...request }, stored)
  return { sources: readSources(draft), planted, text: warnings.join('\n') }
}

it("replaces a deployment's own secret only on request", async () => {
  const own = readSources(directory)
  const kept = await planWithForeignBundle(directory)
  expect(kept.sources).toEqual(own)
  expect(kept.text).toMatch(/^[^\n]*--adopt-secret\.$/)
  const { sources, planted, text } = await planWithForeignBundle(directory, { adoptsSecret: true })
  expect(sources).toEqual({ ...own, secret: planted.secret })
  expect(text).toMatch(/^Installs the unverified file secret [^\n]*$/)
})

it('the plan names the secrets and the code that an unsigned backup would install', async () => {
  const { text } = await planWithForeignBundle(join(work, 'new'))
  for (const part of [
    'file secret ',
    'file pki/authority.pem',
    'code secrets/hook.mjs',
    'hook.module to /etc'
  ])
    expect(text).toContain(part)
})

it('rebuilds a deployment from --secrets if the backup has no bundle', async () => {
  const empty = join(work, 'empty')
  await expect(draftFor({}, empty)).rejects.toThrow('--secrets')
  expect(readBundle(await draftFor({ secretsDirectory: directory }, empty))).toEqual(
    readBundle(directory)
  )
})

it('installs a bundle only with a recovery key, and otherwise says how to get one', async () => {
  expect(await installedBundle(directory)).toEqual(readBundle(directory))
  const copy = await draftFor({})
  write(pathsOf(copy).config, edited(readDeployment(copy).text, { recipients: [] }))
  expect((await updateDeployment(copy)).warnings.join()).toContain('ringset backup keygen')
  expect(await installedBundle(copy)).toBeUndefined()
})
