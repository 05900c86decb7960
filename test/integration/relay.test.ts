import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePorts } from '@ringset/operations/launch'
import { expect, it, onTestFinished } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { CommandLine } from '../support/command-line.ts'
import { eventually } from '../support/eventually.ts'
import { visit } from '../support/page-person.ts'
import { TestCluster } from '../support/test-cluster.ts'

const withinMs = 20_000

it('the page reaches a standby through two relays when the active gateway is killed', async () => {
  const free = await freePorts(11)
  const port = (): number => free.pop()!
  const node = <Roles extends unknown[]>(id: string, ...roles: Roles) => {
    return { id, peerPort: port(), controlPort: port(), roles }
  }
  const gateway = (id: string, standby: boolean) => {
    return { role: 'transfer' as const, id, set: 's1', standby, wsPort: port(), relayPort: port() }
  }
  const httpPort = port()
  const [linkPort, wsPort] = await freePorts(2)
  // Use a different host from the gateways, so that the Content-Security-Policy must list it.
  const edge = { id: 'edge', host: 'localhost', wsPort, plaintext: true, via: ['hub'] }
  const relays = [{ id: 'hub', linkPort }, edge].map(one => ({ ...one, listenHost: '127.0.0.1' }))
  const core = [
    { role: 'arbiter', replica: 1 },
    { role: 'entry', id: 'e1', httpPort },
    { role: 'router', set: 's1', replica: 1 },
    { role: 'logic', id: 'l1', set: 's1' },
    gateway('spare', true)
  ] as const
  const directory = mkdtempSync(join(tmpdir(), 'ringset-relay-'))
  const cluster = await TestCluster.startIn(directory, {
    cluster: { name: 'relayed', relays },
    entry: { signIn: 'demo', rules: [{ id: 'all', relays: ['edge'] }] },
    sets: [{ id: 's1' }],
    nodes: [node('core', ...core), node('front', gateway('active', false))]
  })
  onTestFinished(() => cluster.close())
  const cli = new CommandLine(directory, directory, 120_000)
  onTestFinished(() => cli.close())
  for (const { id } of relays) {
    cli.start(
      'deploy',
      'relay',
      'run',
      (await cli.json<{ folder: string }>('deploy', 'relay', 'init', id)).folder
    )
  }
  const edgeView = async () => (await cluster.status()).relays!.at(-1)!
  await eventually('edge is linked', withinMs, async () => (await edgeView()).linked.length === 2)
  const expectAt = async (id: string): Promise<void> => {
    const used = (await cluster.status()).sets[0]!.transfers.filter(
      transfer => transfer.connections > 0
    )
    expect(used.map(transfer => transfer.id)).toEqual([id])
  }

  const browser = await launchBrowser()
  onTestFinished(() => browser.close())
  const problems: string[] = []
  const ann = await visit(browser, `http://127.0.0.1:${httpPort}`, problems)
  await ann.signIn('ann')
  const finder = ann.page.getByRole('textbox', { name: /^Search people/ })
  await finder.fill('bob')
  await finder.press('Enter')
  await ann.write('before')
  await ann.message('before').waitFor()
  await expectAt('active')
  expect((await edgeView()).connections).toBe(1)

  await cluster.cluster.killNode('front')
  await ann.write('after')
  await ann.message('after').waitFor()
  await expectAt('spare')
  expect(problems).toEqual([])
})
