import 'reflect-metadata'
import { createPublicKey, type KeyObject, subtle, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { createServer } from 'node:tls'
import { SubjectAlternativeNameExtension, X509CertificateGenerator } from '@peculiar/x509'
import { freePorts } from '@ringset/operations/launch'
import { expect, it, onTestFinished } from 'vitest'
import { nextCertificate } from './acme.ts'
import { pemOf, sharedKey } from './shared-certificate.ts'

const name = 'chat.example.com'
const dayMs = 86_400_000
const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }

/** A machine whose proxy serves a certificate of 90 days that was ordered some days ago. */
async function machine(accountKey: string, ageDays: number) {
  const orderedMs = Date.now() - ageDays * dayMs
  const key = sharedKey(accountKey, orderedMs)
  const imported = (one: KeyObject, type: 'pkcs8' | 'spki', use: 'sign' | 'verify') =>
    subtle.importKey(type, one.export({ type, format: 'der' }), algorithm, true, [use])
  const certificate = await X509CertificateGenerator.createSelfSigned({
    name: `CN=${name}`,
    notBefore: new Date(orderedMs - dayMs),
    notAfter: new Date(orderedMs + 90 * dayMs),
    signingAlgorithm: algorithm,
    keys: {
      privateKey: await imported(key, 'pkcs8', 'sign'),
      publicKey: await imported(createPublicKey(key), 'spki', 'verify')
    },
    extensions: [new SubjectAlternativeNameExtension([{ type: 'dns', value: name }])]
  })
  const cert = certificate.toString('pem')
  const server = createServer({ cert, key: pemOf(key) }, socket => socket.on('error', () => {}))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port, cert, key }
}

it('a machine copies a renewed certificate instead of ordering another', async () => {
  const [closed] = await freePorts(1)
  const others = [
    { host: '127.0.0.1', port: closed },
    await machine('account', 70),
    await machine('a stranger', 0)
  ]
  const renewed = await machine('account', 29)
  const account = { name, key: 'account', email: 'a@b.c', server: `http://127.0.0.1:${closed}` }
  const pem = await nextCertificate({ ...account, machines: [...others, renewed] }, false)
  expect(new X509Certificate(pem).raw).toEqual(new X509Certificate(renewed.cert).raw)
  expect(pem).toContain(pemOf(renewed.key))
  for (const [machines, isForced] of [
    [others, false],
    [[renewed], true]
  ] as const) {
    const ordering = nextCertificate({ ...account, machines }, isForced)
    await expect(ordering).rejects.toThrow('cannot reach the ACME server')
  }
})
