import { readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { groupSession, p2pSession, parseSession } from '@ringset/protocol'
import { expect, it } from 'vitest'
import { Site } from '../../support/revocations/site.ts'

const patience = { timeout: 30_000 }

it('a set that keeps serving drops the copies that conflict with the chosen history', async () => {
  const site = await Site.start()
  const { api, test } = site
  const [ofS1, ofS2] = [await test.usersOf('s1', 12), await test.usersOf('s2', 12)]
  const [ann = '', group = '', extended = ''] = ofS2
  const hasHomeInS2 = (uid: string) => parseSession(p2pSession(ann, uid)).routingKey === ann
  const [bob = '', cid = '', bystander = ''] = ofS1.filter(hasHomeInS2)
  const say = async (text: string) => {
    const { msgid } = await api.sendMessage({ from: ann, group, text })
    return [msgid, (await api.sendMessage({ from: ann, to: bob, text })).msgid] as const
  }
  const conversationsOf = async (uid: string) => {
    const { conversations } = await api.listConversations({ uid })
    return Object.fromEntries(conversations.map(it => [it.session, it.unread]))
  }
  const sessions = [groupSession(group), p2pSession(ann, bob)] as const
  const unread = (count: number) => Object.fromEntries(sessions.map(session => [session, count]))
  await api.createGroup({ group, owner: ann, members: [bob], exact: true })
  await api.createGroup({ group: extended, owner: ann, members: [bystander], exact: true })
  await say('common')
  await expect.poll(() => conversationsOf(bob), patience).toEqual(unread(1))

  // Set s1 is down, so it never sees the history that will be chosen.
  const alone = test.logicClient({ deadlineMs: patience.timeout })
  await alone.append({ uid: ann, to: ann, body: 'connects' })
  const [first] = test.routerNodes('s1')
  await test.cluster.killNode(first!)
  const beforeFork = site.snapshotSet()
  for (const session of sessions) await alone.append({ uid: ann, session, body: 'chosen' })
  await alone.close()
  const chosen = await site.rollSetBack(beforeFork)
  await test.cluster.startNode(first!)
  await expect.poll(async () => (await site.cli.run('status')).code, patience).toBe(0)

  await api.addGroupMembers({ group, uids: [cid], exact: true })
  const withdrawn = await api.sendMessage({ from: ann, group, text: 'withdrawn' })
  await api.recallMessage({ from: ann, group, msgid: withdrawn.msgid })
  const msgids = await say('abandoned')
  await api.sendMessage({ from: ann, group: extended, text: 'only in the copy' })
  await expect
    .poll(() => conversationsOf(bystander), patience)
    .toEqual({ [groupSession(extended)]: 1 })
  const resets: string[] = []
  for (const uid of [bob, cid, bystander]) {
    const device = test.client(uid, { token: () => test.token(uid) })
    device.on('reset', () => resets.push(uid))
    await device.connect()
  }
  await api.markRead({ uid: bob, group, msgid: msgids[0] })
  await api.markRead({ uid: bob, to: ann, msgid: msgids[1] })
  expect(await conversationsOf(bob)).toEqual(unread(0))

  await site.rollSetBack(chosen)
  const states = async () => (await test.status()).sets.map(({ state }) => state)
  await expect.poll(states, patience).toEqual(['active', 'fenced'])
  const file = join(test.directory, 'dropped.jsonl')
  expect(await site.cli.json('recover', '--export', file, '--yes')).toMatchObject({
    plans: [{ droppedMessages: 3, exportedMessages: 2 }]
  })

  const exported = readFileSync(file, 'utf8').trim().split('\n')
  expect(exported.map(line => JSON.parse(line).text)).toEqual(['abandoned', 'abandoned'])
  expect(statSync(file).mode & 0o777).toBe(0o600)
  await expect.poll(() => conversationsOf(bob), patience).toEqual(unread(1))
  expect(await conversationsOf(cid)).toEqual({})
  const texts = async (uid: string, where: { group: string } | { to: string }) =>
    (await api.listMessages({ uid, ...where })).messages.flatMap(({ type, text }) =>
      type === 'text' ? text : []
    )
  expect(await texts(bob, { group })).toEqual(['common', 'chosen'])
  expect(await texts(bob, { to: ann })).toEqual(['common', 'chosen'])
  expect(await texts(ann, { group: extended })).toEqual(['only in the copy'])
  await expect(texts(cid, { group })).rejects.toMatchObject({ code: 'NOT_MEMBER' })
  await expect.poll(() => new Set(resets), patience).toEqual(new Set([bob, cid]))
}, 180_000)
