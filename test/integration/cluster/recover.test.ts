import { execFile } from 'node:child_process'
import { cpSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import { p2pSession } from '@ringset/protocol'
import { expect, it, onTestFinished } from 'vitest'
import { isLongRun } from '../../support/sample.ts'
import { builtProgram, TestCluster } from '../../support/test-cluster.ts'

const timeout = 60_000
const recovered = { isOk: true, text: expect.stringContaining('Recovered.') }

function ringset({ directory }: TestCluster, ...words: string[]) {
  return new Promise<{ isOk: boolean; text: string }>(resolve => {
    execFile(process.execPath, [builtProgram, ...words, '--data', directory], (error, out, notes) =>
      resolve({ isOk: error === null, text: (out + notes).replace(/\s+/g, ' ') })
    )
  })
}

it('two of three machines go back in time, halt, and resume with one history', async () => {
  const test = await TestCluster.startOnThree()
  onTestFinished(() => test.close())
  const [ann = '', bob = '', bannedOnNewest = '', bannedOnStale = '', staysBanned = ''] =
    await test.usersOf('s1', 5)
  const { api } = test.cluster.control
  const say = async (...bodies: string[]) => {
    const client = test.logicClient({ deadlineMs: timeout })
    for (const body of bodies) await client.append({ uid: ann, to: bob, body })
    await client.close()
  }
  const { nodeFolder } = dataFolder(test.directory)
  const older = ['m1', 'm2']
  const createKey = async (name: string) =>
    expect(await ringset(test, 'app', 'key', 'create', name, '--scope', 'all')).toMatchObject({
      isOk: true
    })
  await say('common')
  await api.createGroup({ group: 'old', owner: ann })
  await api.kickUser({ uid: staysBanned, exact: true })
  await test.killAll()
  for (const id of older) cpSync(nodeFolder(id), join(test.directory, id), { recursive: true })
  await test.startAll()
  for (const uid of [bannedOnNewest, staysBanned]) await api.banUser({ uid, exact: true })
  await createKey('chosen')
  await api.addGroupMembers({ group: 'old', uids: [bob] })
  await api.createGroup({ group: 'new', owner: ann, members: [bob] })
  await say('newest 1', 'newest 2')
  const routers = async () => (await test.status()).sets[0]!.router.replicas
  await expect
    .poll(async () => new Set((await routers()).map(it => it.applied)).size, { timeout })
    .toBe(1)
  const goBack = async () => {
    await test.killAll()
    for (const id of older) {
      rmSync(nodeFolder(id), { recursive: true })
      cpSync(join(test.directory, id), nodeFolder(id), { recursive: true })
    }
    await Promise.all(older.map(id => test.cluster.startNode(id)))
  }
  await goBack()
  await say('older 1', 'older 2', 'older 3')
  await createKey('abandoned')
  await api.banUser({ uid: bannedOnStale, exact: true })
  const device = test.client(bob, { token: () => test.token(bob) })
  let resets = 0
  device.on('reset', () => resets++)
  await device.connect()

  await test.startAll()
  const roles = async () => {
    const { arbiter, sets } = await test.status()
    return new Set(
      [arbiter, ...sets.map(set => set.router)].flatMap(group => group.replicas.map(it => it.role))
    )
  }
  await expect.poll(roles, { timeout }).toEqual(new Set(['halted']))
  // After a kill, a replica may not know that its last entry was committed.
  const report = /one on m1, m2 with 3 messages of its own, and one on m3 with [12] message/
  expect(await ringset(test, 'status')).toEqual({
    isOk: false,
    text: expect.stringMatching(report)
  })
  expect((await ringset(test, 'status')).text).toContain('1:halted 2:halted 3:halted')
  expect((await ringset(test, 'recover', '--yes')).text).toMatch(
    /HISTORIES_DIVERGED.* Choose one with/
  )
  expect((await ringset(test, 'recover', '--history-of', 'm3')).text).toMatch(
    /drops 3 conflicting messages.*All users must sign in again.*LOSS_NOT_ACCEPTED/
  )
  const pids = test.pids()
  const file = join(test.directory, 'dropped.jsonl')
  expect(await ringset(test, 'recover', '--history-of', 'm3', '--export', file, '--yes')).toEqual(
    recovered
  )
  expect(test.pids()).toEqual(pids)
  expect(readFileSync(file, 'utf8').match(/older \d/g)).toEqual(['older 1', 'older 2', 'older 3'])
  expect((await ringset(test, 'recover', '--yes')).text).toContain('Nothing to recover')
  expect((await test.newestTable()).apiKeys?.map(({ name }) => name)).toEqual(['chosen'])
  for (const group of ['old', 'new']) await api.sendMessage({ from: bob, group, text: 'still in' })
  for (const uid of [bannedOnNewest, bannedOnStale, staysBanned]) {
    await expect(test.client(uid).connect()).rejects.toMatchObject({ code: 'BANNED' })
  }
  await expect.poll(() => resets, { timeout }).toBe(1)

  // The other two have the chosen history on their disks, and their votes.
  await expect.poll(roles, { timeout }).toEqual(new Set(['leader', 'follower']))
  await test.cluster.killNode('m3')
  await say('after')
  const { messages } = await test.logicClient().history(ann, p2pSession(ann, bob), 1, 10)
  const texts = messages.flatMap(({ from, body }) => (from === '' ? [] : String(body)))
  expect(texts).toEqual(['common', 'newest 1', 'newest 2', 'after'])
  if (!isLongRun) return

  // The same two are rolled back to before that resumption, and serve again.
  await test.startAll()
  await goBack()
  await say('abandoned')
  await api.banUser({ uid: bob, exact: true })
  await test.startAll()
  await expect.poll(async () => (await roles()).has('leader'), { timeout }).toBe(false)
  expect(await ringset(test, 'recover', '--history-of', 'm3', '--yes')).toEqual(recovered)
})

it('one of three machines continues alone, although the first run is killed', async () => {
  const test = await TestCluster.startOnThree()
  onTestFinished(() => test.close())
  const [ann = '', bob = ''] = await test.usersOf('s1', 2)
  await test.logicClient().append({ uid: ann, to: bob, body: 'before' })
  const survivor = await test.leader('s1')
  for (const id of ['m1', 'm2', 'm3']) if (id !== survivor) await test.cluster.killNode(id)
  const first = execFile(process.execPath, [
    builtProgram,
    'recover',
    '--yes',
    '--data',
    test.directory
  ])
  onTestFinished(() => void first.kill())
  await expect
    .poll(async () => (await test.newestTable()).closure, { timeout, interval: 10 })
    .toBeDefined()
  first.kill('SIGKILL')

  expect(await ringset(test, 'recover', '--yes')).toEqual(recovered)
  const { arbiters, sets, closure } = await test.newestTable()
  const replicas = [...arbiters, ...sets.flatMap(({ routers }) => routers)]
  expect([new Set(replicas.map(it => it.nodeId)), closure]).toEqual([
    new Set([survivor]),
    undefined
  ])
  const client = test.logicClient({ deadlineMs: timeout })
  await client.append({ uid: ann, to: bob, body: 'after' })
  const { messages } = await client.history(ann, p2pSession(ann, bob), 1, 10)
  expect(messages.flatMap(({ from, body }) => (from ? String(body) : []))).toEqual([
    'before',
    'after'
  ])
})
