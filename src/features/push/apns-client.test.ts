import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { createSecureServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { getCACertificates, setDefaultCACertificates } from 'node:tls'
import { createAuthority, issueCertificate } from '@ringset/control/authority'
import type { ClusterConfig } from '@ringset/control/config'
import type { PushPayload } from '@ringset/protocol/features'
import type { Subscription } from '@ringset/protocol/records'
import { expect, it, onTestFinished, vi } from 'vitest'
import { ApnsClient } from './apns-client.ts'

/** A proxy that answers each tunnel itself, as an APNs with a certificate for `host`. */
async function useProxy(host: string): Promise<void> {
  const authority = await createAuthority()
  const subject = { role: 'node', name: 'apns', hosts: [host] } as const
  const { certificate: cert, key } = await issueCertificate(authority, subject, 1)
  const apns = createSecureServer({ cert, key }, (_, response) => response.end())
  const proxy = createServer().on('connect', (_, socket) => {
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    apns.emit('connection', socket)
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const trusted = getCACertificates()
  setDefaultCACertificates([authority.certificate])
  vi.stubEnv('https_proxy', `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`)
  vi.stubEnv('no_proxy', 'localhost')
  onTestFinished(() => {
    vi.unstubAllEnvs()
    setDefaultCACertificates(trusted)
    proxy.close()
  })
}

it('reaches a `url` with an IP address through a proxy', async () => {
  await useProxy('192.0.2.1')
  const folder = mkdtempSync(join(tmpdir(), 'ringset-apns-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const keyFile = join(folder, 'apns.p8')
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  writeFileSync(keyFile, privateKey.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 })
  const apns = { url: 'https://192.0.2.1', keyFile, keyId: 'K', teamId: 'T', topic: 'app' }
  const clock = { nowMs: () => 0, wallMs: Date.now }
  const client = new ApnsClient({ apns } as ClusterConfig['push'], clock)
  onTestFinished(() => client.close())
  const payload = { type: 'test', uid: 'bob', session: 'p2p/ann/bob', atMs: 0 } as PushPayload
  const delivery = await client.send({ address: 'token' } as Subscription, payload)
  expect(delivery).toMatchObject({ result: 'sent' })
})
