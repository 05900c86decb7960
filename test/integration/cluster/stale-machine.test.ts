import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { connect } from '@ringset/sdk/client'
import { expect, it, onTestFinished } from 'vitest'
import { CommandLine } from '../../support/command-line.ts'
import { eventually } from '../../support/eventually.ts'
import { Supervisor } from '../../support/supervisor.ts'

const timeout = 40_000

it('a snapshot from before the growth to three machines elects itself, and then yields', async () => {
  const data = mkdtempSync(join(tmpdir(), 'ringset-stale-'))
  const supervisor = new Supervisor(data)
  const ringset = new CommandLine(data, data, timeout)
  onTestFinished(async () => {
    ringset.close()
    await supervisor.kill()
    rmSync(data, { recursive: true })
  })
  const ports = await freePorts(15)
  const nodes = [1, 2, 3].map(n => {
    const [peerPort, controlPort, tcpPort, wsPort, httpPort] = ports.slice(5 * (n - 1))
    const roles = [
      { role: 'arbiter', replica: n, join: n > 1 },
      { role: 'router', set: 's1', replica: n, join: n > 1 },
      { role: 'transfer', id: `t${n}`, set: 's1', tcpPort, wsPort },
      { role: 'logic', id: `l${n}`, set: 's1' },
      { role: 'entry', id: `e${n}`, httpPort }
    ]
    return { id: `m${n}`, peerPort, controlPort, roles }
  })
  const start = (id: string, nodeCount: number): void => {
    const file = join(data, `${id}.yaml`)
    const config = { cluster: { name: 'grows' }, entry: { signIn: 'demo' }, sets: [{ id: 's1' }] }
    writeFileSync(file, JSON.stringify({ ...config, nodes: nodes.slice(0, nodeCount) }))
    supervisor.start(id, file)
  }
  const run = (...words: string[]) =>
    eventually(words.join(' '), timeout, () =>
      ringset.json(...words, '--connect', `127.0.0.1:${nodes[0]!.controlPort}`)
    )
  const signIn = (user: string) =>
    eventually('a sign-in', timeout, () => connect({ entry: `http://127.0.0.1:${ports[4]}`, user }))
  const logOf = (id: string): string => readFileSync(join(data, `${id}.log`), 'utf8')
  const [folder, snapshot] = [dataFolder(data).nodeFolder('m1'), join(data, 'snapshot')]

  start('m1', 1)
  await using ann = await signIn('ann')
  await using bob = await signIn('bob')
  const received: string[] = []
  bob.on('message', ({ text }) => received.push(text))
  await ann.send({ to: 'bob' }, 'on one machine')
  await supervisor.kill()
  cpSync(folder, snapshot, { recursive: true })
  for (const { id } of nodes) start(id, 3)
  for (const n of ['2', '3']) {
    await run('node', 'arbiter', 'add', '--node', `m${n}`)
    await run('set', 'replica', 'add', 's1', '--node', `m${n}`)
    await run('node', 'arbiter', 'promote', n)
    await run('set', 'replica', 'promote', 's1', n)
  }
  await ann.send({ to: 'bob' }, 'on three machines')

  // While the other two are down, m1 is isolated, as it would be if the network came up late.
  await supervisor.kill()
  rmSync(folder, { recursive: true })
  cpSync(snapshot, folder, { recursive: true })
  start('m1', 1)
  await run('status')
  await eventually('bob is connected to the stale machine', timeout, () => bob.conversations())
  for (const id of ['m2', 'm3']) start(id, 3)
  await expect.poll(() => logOf('m1').match(/idle_history_discarded/g)?.length, { timeout }).toBe(2)
  await run('status')
  expect(logOf('m2') + logOf('m3')).not.toMatch(/histories_diverged|set_fenced/)

  // The healed machine has the majority's data and a vote, and its devices get new messages.
  await supervisor.kill(['m3'])
  const { session } = await ann.send({ to: 'bob' }, 'afterwards')
  await expect.poll(() => received, { timeout }).toContain('afterwards')
  const { messages } = await bob.history(session)
  expect(messages.map(({ text }) => text)).toEqual([
    'on one machine',
    'on three machines',
    'afterwards'
  ])
}, 240_000)
