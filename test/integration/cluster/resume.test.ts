import { execFile } from 'node:child_process'
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { p2pSession } from '@ringset/core/protocol/session.ts'
import { dataFolder } from '@ringset/server/config/data-folder.ts'
import { expect, it, onTestFinished } from 'vitest'
import { isLongRun } from '../../support/sample.ts'
import { builtProgram, TestCluster } from '../../support/test-cluster.ts'

const timeout = 60_000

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
  const [ann = '', bob = '', bannedOnNewest = '', bannedOnOlder = '', staysBanned = ''] =
    await test.usersOf('s1', 5)
  const { api } = test.cluster.control
  const say = async (...bodies: string[]) => {
    const client = test.logicClient({ deadlineMs: timeout })
    for (const body of bodies) await client.append({ uid: ann, to: bob, body })
    await client.close()
  }
  const { nodeFolder } = dataFolder(test.directory)
  const older = ['m1', 'm2']
  await say('common')
  await api.kickUser({ uid: staysBanned, exact: true })
  await test.killAll()
  for (const id of older) cpSync(nodeFolder(id), join(test.directory, id), { recursive: true })
  await test.startAll()
  for (const uid of [bannedOnNewest, staysBanned]) await api.banUser({ uid, exact: true })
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
  await api.banUser({ uid: bannedOnOlder, exact: true })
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
  expect((await ringset(test, 'resume', '--accept-loss')).text).toContain('HISTORIES_DIVERGED')
  expect((await ringset(test, 'resume', '--from', 'm3', '--yes')).text).toMatch(
    /lacks at least 3 acknowledged messages.*LOSS_NOT_ACCEPTED/
  )
  const copyAll = (copies: string) => {
    for (const id of [...older, 'm3']) {
      test.cluster.pauseNode(id)
      cpSync(nodeFolder(id), join(copies, id), { recursive: true })
      test.cluster.resumeNode(id)
    }
    return copies
  }
  const copies = copyAll(join(test.directory, 'copies'))
  const pids = test.pids()
  expect(await ringset(test, 'resume', '--from', 'm3', '--accept-loss')).toMatchObject({
    isOk: true
  })
  expect(test.pids()).toEqual(pids)
  // Now each of the two histories has a ban that the cluster lacks.
  await api.unbanUser({ uid: bannedOnNewest, exact: true })
  const { text } = await ringset(test, 'open', '--newer', copies, '--yes')
  expect(text).toContain('another history')
  expect(text).not.toContain('unbanned')
  expect(text).toContain(`ban: ${[bannedOnNewest, bannedOnOlder].sort().join(', ')}`)
  await expect.poll(() => resets, { timeout }).toBe(1)

  // The other two have the chosen history on their disks, and their votes.
  await expect.poll(roles, { timeout }).toEqual(new Set(['leader', 'follower']))
  await test.cluster.killNode('m3')
  await say('after')
  const { messages } = await test.logicClient().history(ann, p2pSession(ann, bob), 1, 10)
  const texts = messages.flatMap(({ from, body }) => (from === '' ? [] : String(body)))
  expect(texts).toEqual(['common', 'newest 1', 'newest 2', 'after'])
  if (!isLongRun) return

  // The same two go back to before that resumption, and serve again.
  await test.startAll()
  await goBack()
  await say('abandoned')
  await api.banUser({ uid: bob, exact: true })
  await test.startAll()
  await expect.poll(async () => (await roles()).has('leader'), { timeout }).toBe(false)
  const later = copyAll(join(test.directory, 'later'))
  expect(await ringset(test, 'resume', '--from', 'm3', '--accept-loss')).toMatchObject({
    isOk: true
  })
  expect((await ringset(test, 'open', '--newer', later, '--yes')).text).toContain(`ban: ${bob}`)
}, 180_000)
