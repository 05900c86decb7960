import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { createServer, type Server } from 'node:tls'
import { parseConfig } from '@ringset/control/config'
import type { ClusterSample } from '@ringset/control/interface'
import { testAuthorities as ca, certificateFiles } from '@ringset/test/support/certificates.ts'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { wholeClusterConfig } from '../launch/whole-cluster.ts'
import { certificates, clientFiles, encryptedAddresses } from './client-checks.ts'

const sampleWith = (status: Parameters<typeof statusWith>[0]) =>
  ({
    nodes: [{ id: 'n1', status: statusWith(status) }]
  }) as unknown as ClusterSample

describe('the checks of client ports', () => {
  it('include the encrypted addresses of gateways and entry points', () => {
    const transfers = [
      { id: 't1', clientAddresses: ['tls://h:1', 'ws://h:2'], relays: [], handlers: [] }
    ]
    const entries = [{ id: 'e1', url: 'https://h:3' }]
    expect(encryptedAddresses(sampleWith({ transfers, entries }))).toEqual([
      'tls://h:1',
      'https://h:3'
    ])
  })
})

describe('the files for gateways and entry points on this machine', () => {
  it('must be usable', async () => {
    const shape = await wholeClusterConfig(['s1'])
    shape.nodes.at(-1)!.roles.push({ role: 'entry', id: 'e1', httpPort: 7080 })
    expect(clientFiles(parseConfig(shape))).toMatchObject([{ level: 'ok' }])
    const { certificate } = certificateFiles('first')
    const { key } = certificateFiles('second')
    const secretFile = '/nonexistent/secret'
    const entry = { signIn: 'jwt', jwt: { secretFile } } as const
    const config = { ...shape, tls: { certificate, key }, entry }
    expect(clientFiles(parseConfig(config))).toMatchObject([
      { level: 'fail', text: expect.stringContaining('are not a matching certificate and key') },
      { level: 'fail', text: `${secretFile} cannot be read (ENOENT)` }
    ])
    const elsewhere = parseConfig({
      ...config,
      nodes: config.nodes.map(node => ({ ...node, host: '192.0.2.1' }))
    })
    expect(clientFiles(elsewhere)).toEqual([])
  })
})

describe('the check of certificates', () => {
  const dayMs = 24 * 60 * 60 * 1_000
  let server: Server
  let address = ''
  let untilMs = 0

  beforeAll(async () => {
    const files = certificateFiles('first')
    const cert = readFileSync(files.certificate)
    server = createServer({ cert, key: readFileSync(files.key) }).listen(0, '127.0.0.1')
    await new Promise(resolve => server.once('listening', resolve))
    address = `wss://127.0.0.1:${(server.address() as AddressInfo).port}/gw1`
    untilMs = Date.parse(new X509Certificate(cert).validTo)
  })
  afterAll(() => server.close())

  it('accepts what a client accepts', async () => {
    expect(await certificates([])).toEqual([])
    expect(await certificates([address], { ca })).toMatchObject([{ level: 'ok' }])
  })

  it.each([
    ['has expired', () => ({ nowMs: untilMs + dayMs, ca }), 'fail', /expired on/],
    ['expires soon', () => ({ nowMs: untilMs - dayMs, ca }), 'warn', /expires on/],
    ['comes from an unknown authority', () => ({}), 'warn', /does not trust.*SELF_SIGNED/]
  ])('reports one that %s', async (_, options, level, text) => {
    const found = await certificates([address, `${address}/2`], options())
    expect(found).toMatchObject([{ check: 'certificates', level }])
    expect(found[0]!.text).toMatch(text)
    expect(found[0]!.text).toContain(`${address}, ${address}/2`)
  })

  it('reports one for another host, and addresses without TLS', async () => {
    const sameMachine = address.replace('127.0.0.1', '[::ffff:127.0.0.1]')
    const [wrongHost] = await certificates([sameMachine], { ca })
    expect(wrongHost).toMatchObject({ level: 'fail', text: expect.stringContaining('the host') })
    const [silent] = await certificates(['tls://127.0.0.1:1'], { ca })
    expect(silent).toMatchObject({ level: 'warn', text: expect.stringContaining('no TLS') })
  })
})
