import { writeFileSync } from 'node:fs'
import { wholeClusterConfig } from '@ringset/operations/launch'
import { expect, it } from 'vitest'
import { cliFolder } from '../support/cli-folder.ts'
import { threeNodes } from '../support/test-cluster.ts'

const { data, configFile, start, ringset, json } = cliFolder()

it('a cluster starts, chats, survives the kill of a leader and stops', async () => {
  const config = await wholeClusterConfig(['s1', 's2'])
  writeFileSync(configFile, JSON.stringify({ ...config, nodes: threeNodes(config) }))
  const up = await json('up', '-c', configFile, '--detach')
  expect(up.nodes).toHaveLength(3)
  expect(up.sets.map(({ id }: { id: string }) => id)).toEqual(['s1', 's2'])
  for (const { pid } of up.nodes) expect(pid).toBeGreaterThan(1)

  const again = await ringset('up', '-c', configFile, '--data', data)
  expect([again.code, again.err]).toEqual([1, expect.stringContaining('error ALREADY_RUNNING')])

  const status = await json('status')
  expect(status.sets.map(({ state }: { state: string }) => state)).toEqual(['active', 'active'])
  expect(status.arbiter.replicas).toHaveLength(3)
  expect((await json('route', 'table')).epoch).toBeGreaterThanOrEqual(status.epoch)
  expect(await json('route', 'ann')).toMatchObject({ uid: 'ann', online: [] })
  expect(await json('user', 'token', 'ann', '--ttl', '60')).toMatchObject({
    token: expect.any(String)
  })

  const looks = (
    await ringset('node', 'top', '--data', data, '--json', '--count', '2', '--interval', '0.3')
  ).out
  const [look] = looks.split('\n').map(line => JSON.parse(line || '{}'))
  expect(looks.trimEnd().split('\n')).toHaveLength(2)
  expect(look).toMatchObject({ perSecond: { acks: 0 }, sets: [{ id: 's1' }, { id: 's2' }] })
  const healthy = await json('doctor')
  expect(healthy.ok).toBe(true)
  const checks = new Set(healthy.findings.map(({ check }: { check: string }) => check))
  for (const check of ['configuration', 'secrets', 'ports', 'leaders', 'tables', 'clocks'])
    expect(checks).toContain(check)

  const sent = await json('send', '--as', 'ann', '--to', 'bob', 'one')
  expect(sent).toMatchObject({ session: 'p2p/ann/bob', msgid: 1, duplicate: false })
  const { leader } = status.sets[0].router
  expect(await json('node', 'kill', leader)).toMatchObject({ id: leader, state: 'killed' })
  const ill = await ringset('doctor', '--data', data)
  expect([ill.code, ill.err]).toEqual([1, ''])
  expect(ill.out).toMatch(new RegExp(`^fail +started +node ${leader} stopped unexpectedly`, 'm'))
  expect(ill.out).toContain(`→ ringset node start ${leader}`)
  expect(await json('send', '--as', 'ann', '--to', 'bob', 'two')).toMatchObject({ msgid: 2 })
  expect(await json('node', 'start', leader)).toMatchObject({ id: leader, state: 'running' })

  const words = ['listen', '--as', 'bob', '--data', data, '--json', '--timeout', '20']
  const heard = await ringset(...words, '--count', '1')
  expect(JSON.parse(heard.out)).toMatchObject({ msgid: 1, from: 'ann', body: 'one' })
  expect(heard.err).toBe('')
  // The second call continues after the first one.
  const rest = start([...words, '--count', '2'])
  await json('send', '--as', 'bob', '--to', 'ann', 'three')
  const lines = (await rest.ended).out
    .trimEnd()
    .split('\n')
    .map(line => JSON.parse(line))
  expect(lines.map(({ msgid, body }) => [msgid, body])).toEqual([
    [2, 'two'],
    [3, 'three']
  ])

  const late = await ringset(
    'listen',
    '--as',
    'bob',
    '--data',
    data,
    '--count',
    '1',
    '--timeout',
    '0.3'
  )
  expect([late.code, late.err]).toEqual([3, expect.stringContaining('error TIMEOUT')])

  const history = await json('chat', 'history', '--as', 'ann', '--with', 'bob', '--limit', '2')
  expect(history.map(({ body }: { body: string }) => body)).toEqual(['two', 'three'])

  const stranger = ['chat', 'history', '--as', 'eve', '--with', 'ann', '--data', data]
  expect((await ringset(...stranger)).code).toBe(0)
  expect((await json('down')).stopped).toHaveLength(3)
  expect((await ringset('down', '--data', data)).code).toBe(3)
  const asleep = await ringset('doctor', '--json', '--data', data)
  expect(asleep.code).toBe(1)
  expect(JSON.parse(asleep.out).findings.at(-1)).toMatchObject({ check: 'cluster', level: 'fail' })
  expect((await ringset('node', 'top', '--data', data)).code).toBe(3)
})
