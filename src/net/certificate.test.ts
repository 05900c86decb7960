import { once } from 'node:events'
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect, type TLSSocket } from 'node:tls'
import { noMetrics, silentLog } from '@ringset/base'
import { HostileClient } from '@ringset/test/contract/hostile-client.ts'
import { certificateFiles, testAuthorities } from '@ringset/test/support/certificates.ts'
import { startListener } from '@ringset/test/support/client-listener-harness.ts'
import { publicPem } from '@ringset/test/support/deployment.ts'
import { RawPeer } from '@ringset/test/support/raw-peer.ts'
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest'
import { Certificate, type CertificateFiles } from './certificate.ts'
import { ClientConnection } from './clients/client-connection.ts'
import { gatewaySockets } from './clients/gateway-sockets.ts'

let folder: string
let files: CertificateFiles
const errors: string[] = []
const log = {
  ...silentLog,
  error: (_: string, facts?: object) => errors.push(String((facts as { error: Error }).error))
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ringset-certificate-'))
  files = { certificate: join(folder, 'chat.pem'), key: join(folder, 'chat-key.pem') }
  errors.length = 0
  install('first')
})
afterEach(() => rmSync(folder, { recursive: true }))

function install(
  name: 'first' | 'second',
  parts: ('certificate' | 'key')[] = ['certificate', 'key']
) {
  for (const part of parts) copyFileSync(certificateFiles(name)[part], files[part])
}

it('is replaced without closing connections, and only by a valid one', async () => {
  const gauges = new Map<string, number>()
  const metrics = { ...noMetrics, gauge: (name: string, value: number) => gauges.set(name, value) }
  const certificate = new Certificate(files, log, metrics)
  expect(gauges.get('certificate_expires_ms')).toBeGreaterThan(Date.now())
  const under = await startListener({ certificate })
  const peers: RawPeer[] = []
  const nameFor = async (): Promise<string> => {
    const peer = new RawPeer(under.ports.tls, 'tls')
    peers.push(peer)
    await new Promise(resolve => peer.socket.once('secureConnect', resolve))
    return String((peer.socket as TLSSocket).getPeerCertificate().subject.CN)
  }
  expect(await nameFor()).toBe('ringset test first')
  install('second', ['certificate'])
  certificate.reload()
  certificate.reload()
  expect(errors).toEqual([expect.stringContaining('are not a matching certificate and key')])
  expect(gauges.get('certificate_refused')).toBe(1)
  expect(await nameFor()).toBe('ringset test first')
  install('second')
  certificate.reload()
  expect(gauges.get('certificate_refused')).toBe(0)
  expect(await nameFor()).toBe('ringset test second')
  expect(peers.map(({ closed }) => closed)).toEqual([false, false, false])
  for (const { socket } of peers) socket.destroy()
  await under.listener.stop()
  certificate.close()
})

it('is refused at the start when a file is missing or malformed', () => {
  expect(() => new Certificate({ ...files, key: join(folder, 'none') }, log)).toThrow('ENOENT')
  writeFileSync(files.certificate, 'nonsense')
  const refused = expect.objectContaining({ code: 'CONFIG_INVALID' })
  expect(() => new Certificate(files, log)).toThrow(refused)
})

it('is checked by clients in Node, who may name further authorities', async () => {
  const under = await startListener()
  const address = `tls://127.0.0.1:${under.ports.tls}`
  const closed = new Promise(resolve => {
    const options = { onPacket: () => {}, onClose: resolve }
    const known = ClientConnection.connect(gatewaySockets(testAuthorities[0]), address, options)
    known.then(connection => connection.close())
  })
  expect(await closed).toBe(undefined)
  const options = { onPacket: () => {}, onClose: () => {} }
  await expect(ClientConnection.connect(gatewaySockets(), address, options)).rejects.toMatchObject({
    code: 'UNREACHABLE',
    // Newer versions of Node add their own advice.
    message: expect.stringMatching(/self-signed certificate.* \(for a private CA/)
  })
  await under.listener.stop()
})

it('is not replaced by an expired one', async () => {
  const certificate = new Certificate(files, log)
  certificate.close()
  const expired = await publicPem(-0.5)
  for (const path of Object.values(files)) writeFileSync(path, expired)
  certificate.reload()
  expect(certificate.value.untilMs).toBeGreaterThan(Date.now())
  expect(errors).toEqual([expect.stringContaining('has expired')])
})

it('does not let a client choose an expensive key exchange', async () => {
  const { listener, ports } = await startListener()
  onTestFinished(() => listener.stop())
  const options = { host: '127.0.0.1', port: ports.tls, rejectUnauthorized: false }
  const socket = connect({ ...options, ecdhCurve: 'P-521:P-384:P-256' })
  await once(socket, 'secureConnect')
  expect(socket.getEphemeralKeyInfo()).toMatchObject({ size: 256 })
  socket.destroy()
})

it('closes a connection that is reset at the end of its handshake', async () => {
  const certificate = new Certificate(files, log)
  const server = createServer().listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const client = new HostileClient((server.address() as AddressInfo).port)
  const [plain] = await once(server, 'connection')
  const socket = certificate.secure(plain).on('error', () => {})
  onTestFinished(() => void socket.destroy())
  // The reset arrives before the session tickets are sent, and the response is written after them.
  socket.resume().on('secure', () => {
    client.reset()
    setImmediate(() => socket.write('response'))
  })
  void client.startTls()
  await expect.poll(() => socket.destroyed).toBe(true)
})
