/*
 * Versions 3.0.0 to 5.0.0 encrypted backups with age-encryption 0.3.1. The recording has a part and
 * a recovery bundle that 5.0.0 wrote for two recipients, and the private key of the second.
 */

import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { packagePath } from '@ringset/control/machine'
import { Decrypter } from 'age-encryption'
import { expect, it } from 'vitest'
import { bundleName, decryptBundle } from '#deploy/recovery-key.ts'
import { Repository } from './repository.ts'

const { identity, text, objects, bundle } = JSON.parse(
  readFileSync(packagePath('test/releases/5.0.0/encrypted-backup.json'), 'utf8')
)
const key = new Decrypter()
key.addIdentity(identity)

it('reads a part that an earlier release encrypted', async () => {
  const repository = new Repository({
    get: async name => Buffer.from(objects[name], 'base64'),
    list: async () => Object.keys(objects),
    put: () => expect.unreachable(),
    remove: () => expect.unreachable()
  })
  const parts = await Array.fromAsync(repository.readParts('backups/recorded/0', text.length, key))
  expect(parts.join('')).toBe(text)
})

it('reads a recovery bundle that an earlier release encrypted', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'ringset-bundle-'))
  writeFileSync(join(folder.path, bundleName), Buffer.from(bundle, 'base64'))
  const { sources } = (await decryptBundle(folder.path, key))!
  expect(atob(sources.secret)).toBe('the cluster secret')
})
