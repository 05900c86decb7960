import { mkdtempSync, readdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { errorCodes } from '@ringset/base'
import { freePorts } from '@ringset/operations/launch'
import { packet } from '@ringset/protocol/packets'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { CommandLine, type RunningCommand } from '../../support/command-line.ts'
import { eventually } from '../../support/eventually.ts'
import { frameOf, RawPeer } from '../../support/raw-peer.ts'
import { TestCluster } from '../../support/test-cluster.ts'

const free = await freePorts(15)
const port = (): number => free.pop()!
const gateway = (id: string, set: string, standby = false) => {
  const ports = { tcpPort: port(), wsPort: port(), relayPort: port() }
  return { role: 'transfer' as const, id, set, standby, ...ports }
}
const gateways = [gateway('active', 's1'), gateway('spare', 's1', true), gateway('other', 's2')]
const [active, spare, other] = gateways.map(({ tcpPort }) => `tcp://127.0.0.1:${tcpPort}`)
const near = { id: 'near', listenHost: '127.0.0.1', plaintext: true }
const relay = { ...near, tcpPort: port(), wsPort: port(), monitorPort: port() }
const relayAddress = `tcp://127.0.0.1:${relay.tcpPort}`
const httpPort = port()
const withinMs = 20_000

let cluster: TestCluster
let cli: CommandLine
let running: RunningCommand

beforeAll(async () => {
  const sets = [{ id: 's1' }, { id: 's2' }]
  const roles = [
    { role: 'arbiter' as const, replica: 1 },
    { role: 'entry' as const, id: 'e1', httpPort },
    ...sets.map(({ id: set }) => ({ role: 'router' as const, set, replica: 1 })),
    ...sets.map(({ id: set }) => ({ role: 'logic' as const, id: `${set}-l1`, set })),
    ...gateways
  ]
  const directory = mkdtempSync(join(tmpdir(), 'ringset-relay-'))
  cluster = await TestCluster.startIn(directory, {
    cluster: { name: 'relayed', relays: [relay] },
    entry: { networks: [{ cidr: '127.0.0.0/8', relays: ['near'] }] },
    sets,
    nodes: [{ id: 'n1', peerPort: port(), controlPort: port(), roles }]
  })
  cli = new CommandLine(directory, directory)
  const { folder } = await cli.json<{ folder: string }>('deploy', 'relay', 'init', 'near')
  const files = ['credential', 'install.sh', 'relay.yaml', 'ringset-relay.service']
  expect(readdirSync(folder).sort()).toEqual(files)
  running = cli.start('deploy', 'relay', 'run', folder)
  await eventually('the relay reaches all gateways', withinMs, async () => {
    const metrics = await fetch(`http://127.0.0.1:${relay.monitorPort}/metrics`)
    return /^ringset_relay_gateways\S* 3$/m.test(await metrics.text())
  })
})

afterAll(async () => {
  cli?.close()
  await cluster?.close()
})

it('the gateway refuses a foreign page that comes through a relay', async () => {
  const raw = new RawPeer(relay.wsPort, 'ws', { origin: 'https://evil.example' })
  raw.write(frameOf(packet('RELAY', { addresses: [`ws://127.0.0.1:${gateways[0]!.wsPort}`] })))
  expect((await raw.first('ERROR')).payload.code).toBe(errorCodes.ORIGIN_REFUSED.number)
})

it('clients keep their relay in a redirect, a drain and a slot move, and leave one that hangs', async () => {
  const [ann, bob, eve] = (await cluster.usersOf('s1', 3)) as [string, string, string]
  const assigned = { entry: `http://127.0.0.1:${httpPort}`, addresses: undefined }
  const sender = cluster.client(ann, assigned)
  const redirected = cluster.client(bob, { addresses: [other!], relays: [relayAddress] })
  const received: unknown[] = []
  redirected.on('message', ({ text }) => void received.push(text))
  await Promise.all([sender.connect(), redirected.connect()])
  const expectAt = async (address: string | undefined, text: string): Promise<void> => {
    await eventually(`the sender is at ${address}`, withinMs, () => sender.gateway === address)
    expect(sender.relay).toBe(relayAddress)
    await sender.send({ to: bob }, text)
  }
  await expectAt(active, 'first')
  expect([redirected.gateway, redirected.relay]).toEqual([active, relayAddress])
  // The gateway that has redirected a client counts it until the relay has closed its stream.
  const relays = async () => (await cluster.status()).relays
  await expect.poll(relays).toMatchObject([{ id: 'near', unlinked: [], connections: 2 }])

  await cli.json('node', 'gateway', 'drain', 'active', '--over', '0.1')
  await expectAt(spare, 'after the drain')
  const { slot } = await cluster.cluster.control.any(({ calls }) => calls.route({ uid: ann }))
  await cli.json('set', 'slot', 'move', `${slot}`, 's2')
  await expectAt(other, 'after the move')
  await eventually('all have arrived', withinMs, () => received.length === 3)
  expect(received).toEqual(['first', 'after the drain', 'after the move'])

  running.signal('SIGSTOP')
  const late = cluster.client(eve, assigned)
  await late.connect()
  expect([late.gateway, late.relay]).toEqual([spare, undefined])
  running.signal('SIGKILL')
  await sender.send({ to: bob }, 'direct')
  expect([sender.gateway, sender.relay]).toEqual([other, undefined])
  await eventually('status warns', withinMs, async () =>
    (await cli.run('status')).stdout.includes('relay near has no link to any gateway')
  )
})
