import { silentLog } from '@ringset/base'
import { type ControlSource, startControlServer } from '@ringset/control/interface'
import { constant } from '@ringset/net'
import { type PayloadOf, packet } from '@ringset/protocol/packets'
import { describe, expect, it, onTestFinished } from 'vitest'
import { ControlClient } from '../../src/control/interface/control-client.ts'
import { credentialText, testCredential } from '../support/credentials.ts'
import { PathAttacker, type Tampering } from '../support/path-attacker.ts'
import { startNetwork } from '../support/peer-network-harness.ts'
import { until } from '../support/until.ts'

/** A client and a server with an attacker between them. */
interface Path {
  readonly attacker: PathAttacker
  /** The uids that have reached the server. */
  readonly arrived: string[]
  send(uid: string): void
}

async function attackerOf(port: number): Promise<[PathAttacker, string]> {
  const attacker = new PathAttacker(port)
  onTestFinished(() => attacker.close())
  return [attacker, await attacker.listen()]
}

/** Disable pings, so that the next chunk on the path is the next request. */
const limits = { pingMs: 600_000, linkTimeoutMs: 600_000 }

async function link(purpose: 'node' | 'logic-client'): Promise<Path> {
  const arrived: string[] = []
  const server = await startNetwork({
    nodeId: 'server',
    endpoints: ['router/s/1'],
    limits,
    onPacket: (_to, _from, { payload }) => arrived.push(...(payload as PayloadOf<'LOOKUP'>).uids)
  })
  const client = await startNetwork({ nodeId: 'client', purpose, endpoints: ['x'], limits })
  onTestFinished(async () => void (await Promise.all([server, client].map(n => n.network.close()))))
  const [attacker, address] = await attackerOf(Number(server.address.split(':')[1]))
  client.network.learn('router/s/1', address, 'server')
  const send = (uid: string) =>
    client.network.send('x', 'router/s/1', packet('LOOKUP', { uids: [uid] }))
  return { attacker, arrived, send }
}

async function control(): Promise<Path> {
  const arrived: string[] = []
  const source = {
    route: async ({ uid }: { uid: string }) => {
      arrived.push(uid)
      return { uid: `token of ${uid}` }
    }
  } as unknown as ControlSource
  const credential = constant(await testCredential('node', 'server'))
  const at = { host: '127.0.0.1', port: 0 }
  const server = await startControlServer({ ...at, credential, source, log: silentLog })
  onTestFinished(() => server.close())
  const [attacker, address] = await attackerOf(server.port)
  const client = new ControlClient({ address, credential: await credentialText('admin', 'client') })
  onTestFinished(() => client.close())
  const send = (uid: string) => void client.calls.route({ uid }).catch(() => {})
  return { attacker, arrived, send }
}

const flipLastBit: Tampering = piece => piece.fill(piece.at(-1)! ^ 1, piece.length - 1)

describe.each([
  ['two nodes', () => link('node')],
  ['a logic client and a node', () => link('logic-client')],
  ['a command and a control port', control]
])('an attacker between %s', (_, open) => {
  async function used(): Promise<Path> {
    const path = await open()
    path.send('confidential')
    await until('the first request', () => path.arrived.length > 0)
    return path
  }

  it('reads neither requests, nor answers, nor the names in the certificates', async () => {
    const { attacker } = await used()
    for (const text of ['confidential', 'server', 'client', 'router/s/1']) {
      expect(attacker.saw(text), text).toBe(false)
    }
  })

  it('cannot change a request: the connection ends', async () => {
    const { attacker, arrived, send } = await used()
    attacker.tampering = flipLastBit
    send('changed')
    await until('the end of the connection', () => attacker.closed > 0)
    // gRPC may send the call again, unchanged, on a new connection.
    if (attacker.sent.length === 1) expect(arrived).toEqual(['confidential'])
    expect(arrived.filter(uid => !['confidential', 'changed'].includes(uid))).toEqual([])
  })

  it('cannot repeat a request in the connection, or the whole connection', async () => {
    const { attacker, arrived, send } = await used()
    await attacker.replay()
    attacker.tampering = piece => Buffer.concat([piece, piece])
    send('once')
    await until('the end of the connection', () => attacker.closed > 0)
    expect(arrived).toEqual([...new Set(arrived)])
  })
})
