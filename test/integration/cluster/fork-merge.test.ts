import { join } from 'node:path'
import { groupSession } from '@ringset/core/protocol/session.ts'
import { Files } from '@ringset/sdk/client/files/files.ts'
import { expect, it } from 'vitest'
import { Site } from '../../support/revocations/site.ts'

it('messages that get new msgids keep their readers and their files', async () => {
  const site = await Site.start()
  const { api, test } = site
  const [ann = '', bob = '', cid = ''] = await test.usersOf('s1', 3)
  const [group = ''] = await test.usersOf('s2', 1)
  const session = groupSession(group)
  const filesOf = async (uid: string) => {
    const client = test.client(uid, { entry: site.entryUrl })
    await client.connect()
    return { client, files: new Files(client) }
  }
  const sendFile = async (text: string) => {
    const { client, files } = await filesOf(ann)
    const file = await files.upload(session, new Blob([text]))
    const { msgid } = await client.send(session, { text, files: [file] })
    await client.close()
    return { file, msgid }
  }
  const say = (text: string, replyTo?: number) =>
    api.sendMessage({ from: ann, group, content: { text, replyTo, mentions: [], files: [] } })
  const recall = (msgid: number) => api.recallMessage({ from: ann, group, msgid })
  const readBy = async (uid: string) =>
    (await api.listMessages({ uid, group })).messages.filter(
      ({ type, text }) => text && type !== 'group'
    )
  const isCopied = async ({ msgid }: { msgid: number }) => {
    const latest = async () =>
      (await api.listConversations({ uid: bob })).conversations[0]?.latestMsgid
    await expect.poll(latest).toBe(msgid)
  }

  await api.createGroup({ group, owner: ann, members: [bob, cid] })
  const common = await sendFile('common')
  const beforeFork = await site.snapshotAll()

  const moved = await sendFile('question')
  await api.removeGroupMembers({ group, uids: [cid] })
  await isCopied(await say('secret answer', moved.msgid))
  const ofHome = await site.snapshotAll(beforeFork)

  expect((await say('withdrawn')).msgid).toBe(moved.msgid)
  for (const { msgid } of [moved, common]) await recall(msgid)
  await isCopied(await say('of the copy'))
  await site.rollSetBack(join(ofHome, 's2-a'))
  const states = async () => (await test.status()).sets.map(({ state }) => state)
  await expect.poll(states).toEqual(['fenced', 'fenced'])
  await site.cli.json('resume', '--accept-loss')
  await site.cli.json('open', '--yes')

  const shown = await readBy(bob)
  expect(shown.map(({ text }) => text)).toEqual(['of the copy', 'question', 'secret answer'])
  expect.soft((await readBy(cid)).map(({ text }) => text)).toEqual(['of the copy', 'question'])
  expect.soft(JSON.stringify(shown)).not.toContain('replyTo')
  const addressOf = ({ file }: typeof moved) => api.getFileAddress({ session, id: file.id })
  await expect.soft(addressOf(common)).rejects.toMatchObject({ code: 'FILE_NOT_FOUND' })
  const { files } = await filesOf(bob)
  expect(await (await files.download(session, moved.file)).text()).toBe('question')
  await recall(shown[1]!.msgid)
  await expect(addressOf(moved)).rejects.toMatchObject({ code: 'FILE_NOT_FOUND' })
}, 120_000)
