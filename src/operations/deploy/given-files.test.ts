import { createPrivateKey, X509Certificate } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { readCredential, readKeyFile, readYaml } from '@ringset/control/config'
import { certificateFiles } from '@ringset/test/support/certificates.ts'
import { generateX25519Identity, identityToRecipient } from 'age-encryption'
import { afterAll, describe, expect, it } from 'vitest'
import { checkGivenCertificate } from './certificates/public-certificate.ts'
import { readSetup } from './deploy-folder.ts'
import { deriveSigningKeys, identitiesIn, retirementLines } from './signing-keys.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-given-'))
afterAll(() => rmSync(folder, { recursive: true }))

function saved(name: string, content: string | Buffer) {
  writeFileSync(join(folder, name), content)
  return join(folder, name)
}

it.for([readYaml, readCredential, readKeyFile])('%o reads only UTF-8', read => {
  expect(read(saved('a', '\ufeffteamName: Müller'))).toBe('teamName: Müller')
  for (const encoding of ['latin1', 'utf16le'] as const) {
    const path = saved('a', Buffer.from(`${encoding === 'latin1' ? '' : '\ufeff'}ü`, encoding))
    expect(() => read(path)).toThrow(`${path} is not UTF-8`)
  }
})

it('setup.yaml is not taken as empty if it is not UTF-8', () => {
  saved('setup.yaml', Buffer.from('# Büro', 'latin1'))
  expect(() => readSetup(folder)).toThrow('setup.yaml is not UTF-8')
})

describe('a certificate', () => {
  const [leaf, key] = Object.values(certificateFiles('issued')).map(one =>
    readFileSync(one, 'utf8')
  )
  const issuer = readFileSync(certificateFiles('first').certificate, 'utf8')
  const chain = leaf + issuer
  const exported = (options: object) =>
    createPrivateKey(key).export({ type: 'pkcs8', format: 'pem', ...options })
  const locked = { cipher: 'aes-256-cbc', passphrase: 'secret' }
  const check = (certificate: string | Buffer, key: string | Buffer) =>
    checkGivenCertificate({ certificate: saved('cert', certificate), key: saved('key', key) })

  it('is accepted as Windows saves it, and in one file with its key', () => {
    check(`\ufeff${chain.replaceAll('\n', '\r\n')}`, `\ufeff${key}`)
    check(key + chain, key + chain)
  })

  it.for<[string, string | Buffer, string | Buffer]>([
    ['wrong order', issuer + leaf, key],
    ['has a passphrase', chain, exported(locked)],
    ['has a passphrase', chain, exported({ ...locked, type: 'sec1' })],
    ['cert has no certificate in PEM format', new X509Certificate(leaf).raw, key],
    ['key has no private key in PEM format', chain, exported({ format: 'der' })],
    ['swapped', key, chain],
    ["only the server's certificate", leaf, key],
    ['not a matching', issuer, key]
  ])('is refused with the cause: %s', ([cause, certificate, key]) => {
    expect(() => check(certificate, key)).toThrow(cause)
  })
})

describe('a recovery key', async () => {
  const identity = await generateX25519Identity()
  const recipient = await identityToRecipient(identity)
  const file = `# public key: ${recipient}\n${identity}\n${retirementLines([recipient], 7_000)}`

  it.for<[string, string]>([
    ['joined', file.replaceAll('\n', ' ')],
    ['joined without spaces', file.replaceAll('\n', '')],
    ['indented', file.replace(/^/gm, '    ')],
    ['in quotes', file.replace(/.+/g, '"$&"')],
    [
      'quoted and wrapped by a mail program',
      file.replace(identity, identity.replace(/.{60}/, '$&\n')).replace(/^/gm, '> ')
    ],
    ['lower-cased', file.toLowerCase()]
  ])('is read with its retirement if its lines are %s', async ([, text]) => {
    expect(await deriveSigningKeys(text)).toEqual(await deriveSigningKeys(file))
    expect(await deriveSigningKeys(text)).toMatchObject([{ recipient, retiredAtMs: 7_000 }])
  })

  it('is not found if it is commented out or cut short', () => {
    for (const text of [`# ${identity}`, identity.slice(0, -1), recipient])
      expect(identitiesIn(text)).toEqual([])
  })
})
