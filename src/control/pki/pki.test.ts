import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseCredential } from '@ringset/net'
import { issuerOf } from '@ringset/net/testing'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { ClusterConfig } from '#config/schema/schema.ts'
import { acceptedKeys, readSecret, readSecrets } from '#config/secrets.ts'
import { hostsOf, loadCredential, Pki } from './pki.ts'
import { prepareSecrets } from './prepare-secrets.ts'
import { rotate, rotationSteps } from './rotation.ts'

const on = (...hosts: string[]) =>
  ({ nodes: hosts.map((host, i) => ({ id: `n${i + 1}`, host })) }) as ClusterConfig
const local = on('127.0.0.1', '127.0.0.1')
const missing = { code: 'SECRET_MISSING' }

let root: string
let pki: Pki
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'ringset-pki-'))
  pki = new Pki(root)
})
afterEach(() => rmSync(root, { recursive: true }))

describe('the secrets of a starting node', () => {
  it('are created once, also by several nodes at once, and only the owner can read them', async () => {
    await Promise.all(['n1', 'n2'].map(nodeId => prepareSecrets(root, local, { nodeId })))
    const made = readSecrets(root)
    chmodSync(pki.folder.secretFile, 0o644)
    await prepareSecrets(root, local)
    expect(readSecrets(root)).toEqual(made)
    const credentials = pki.credentials()
    expect(credentials.map(({ name }) => name)).toEqual(['admin', 'n1', 'n2'])
    expect(new Set(credentials.map(({ issuer }) => issuer.fingerprint256)).size).toBe(1)
    for (const path of [
      pki.folder.secretFile,
      pki.folder.authorityFile,
      ...pki.credentialFiles()
    ]) {
      expect(statSync(path).mode & 0o777).toBe(0o600)
    }
  })

  it('are not created for one of several machines, or beside existing data', async () => {
    const machines = on('10.0.0.1', '10.0.0.2')
    await expect(prepareSecrets(root, machines, { nodeId: 'n1' })).rejects.toMatchObject(missing)
    mkdirSync(join(pki.folder.nodeFolder('n1'), 'db'), { recursive: true })
    await expect(prepareSecrets(root, local)).rejects.toMatchObject(missing)
    pki.createSecret()
    await expect(prepareSecrets(root, machines, { nodeId: 'n1' })).rejects.toMatchObject(missing)
  })

  it('get no new secret when only the certificates were copied', async () => {
    await prepareSecrets(root, local)
    rmSync(pki.folder.secretFile)
    await expect(prepareSecrets(root, local, { nodeId: 'n1' })).rejects.toMatchObject(missing)
  })

  it('get no second authority when the key of the first is kept elsewhere', async () => {
    await prepareSecrets(root, local, { nodeId: 'n1' })
    rmSync(pki.folder.authorityFile)
    await prepareSecrets(root, local, { nodeId: 'n1' })
    await expect(prepareSecrets(root, local, { nodeId: 'n2' })).rejects.toMatchObject(missing)
  })

  it('are renewed before they expire', async () => {
    await prepareSecrets(root, local)
    const old = await pki.issue({ role: 'node', name: 'n1', hosts: ['::1', 'a.example'] }, 2)
    await prepareSecrets(root, local)
    const renewed = loadCredential(old.path)
    expect(renewed.expiresAtMs - old.expiresAtMs).toBeGreaterThan(365 * 86_400_000)
    expect(hostsOf(renewed)).toEqual(hostsOf(old))
  })
})

describe('a rotation', () => {
  beforeEach(() => prepareSecrets(root, on('127.0.0.1')))

  it('of the authority: neighbouring steps accept each other, the last rejects the first', async () => {
    const read = () => loadCredential(pki.folder.issuedFile('node', 'n1'))
    const states = [read()]
    for (const step of rotationSteps) {
      await rotate(pki, 'ca', step)
      await rotate(pki, 'ca', step)
      states.push(read())
    }
    const accepts = (a: number, b: number) =>
      issuerOf(states[b]!.certificate, states[a]!.authorities) !== undefined
    for (const i of [0, 1, 2]) expect([accepts(i, i + 1), accepts(i + 1, i)]).toEqual([true, true])
    expect(accepts(3, 0)).toBe(false)
  })

  it('of the secret: accepts the new one before it signs, and refuses to skip a step', async () => {
    const read = () => acceptedKeys(readSecret(pki.folder.secretFile))
    const [old] = read()
    const outOfOrder = { code: 'ROTATION_OUT_OF_ORDER' }
    await expect(rotate(pki, 'secret', 'switch')).rejects.toMatchObject(outOfOrder)
    await rotate(pki, 'secret', 'begin')
    const [signing, fresh] = read()
    expect(signing).toEqual(old)
    await expect(rotate(pki, 'secret', 'finish')).rejects.toMatchObject(outOfOrder)
    await rotate(pki, 'secret', 'switch')
    expect(read()).toEqual([fresh, old])
    await rotate(pki, 'secret', 'finish')
    expect(read()).toEqual([fresh])
  })
})

it('a credential with a missing part is refused with the reason', async () => {
  await prepareSecrets(root, on('127.0.0.1'))
  const { cert, key, ca } = pki.credentials()[0]!.settings
  const other = readFileSync(pki.folder.issuedFile('node', 'n1'), 'utf8')
  expect(() => parseCredential(cert + ca)).toThrow('no private key')
  expect(() => parseCredential(key + other)).toThrow('no certificate that matches its private key')
  expect(() => parseCredential(cert + key)).toThrow('its issuer')
})
