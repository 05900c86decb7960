import type { BasicClient, Conversation, MessageItem } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { LiveConversation } from '../../../src/sdk/client/live/live-api.ts'
import { CommandLine } from '../../support/command-line.ts'
import { eventually } from '../../support/eventually.ts'
import { TestCluster } from '../../support/test-cluster.ts'

let cluster: TestCluster
let cli: CommandLine

beforeAll(async () => {
  cluster = await TestCluster.startSmall()
  cli = new CommandLine(cluster.directory, cluster.directory)
})
afterAll(async () => {
  cli?.close()
  await cluster?.close()
})

/** Three new users; the second one belongs to the other set. */
async function newUsers(prefix: string): Promise<[string, string, string]> {
  const [first, third] = await cluster.usersOf('s1', 2, prefix)
  const [second] = await cluster.usersOf('s2', 1, prefix)
  return [first!, second!, third!]
}

async function connected(uid: string): Promise<BasicClient> {
  const client = cluster.client(uid)
  await client.connect()
  return client
}

/** The conversation list, as an application keeps it. */
async function listOf(client: BasicClient): Promise<Map<string, Conversation>> {
  const list = new Map<string, Conversation>()
  client.on('conversation', conversation =>
    list.set(conversation.group?.name ?? conversation.peer, conversation)
  )
  await client.conversations()
  return list
}

const linesOf = ({ snapshot }: LiveConversation): string[] =>
  snapshot.items.map(item =>
    item.kind === 'event' ? item.event.action : (item as MessageItem).text
  )

describe('on two sets', () => {
  it('the command line manages a group, and sends and reads its messages', async () => {
    const [ann, bob, cid] = await newUsers('cli')
    const run = (line: string, ...more: string[]) => cli.json(...line.split(' '), ...more)
    await run(`group create team --as ${ann} --members ${bob} --title Team`)
    const listen = cli.start('listen', '--as', cid, '--count', '1', '--timeout', '50')
    await run(`group add team ${cid} --as ${ann}`)
    const sent = await run(`send --as ${bob} --group team --mention ${ann} hello`)
    expect(sent).toMatchObject({ session: 'group/team', msgid: 3 })
    const { stdout } = await listen.finished
    expect(stdout).toMatch(`[team] #2 * ${ann} added ${cid}\n`)
    expect(stdout).toMatch(`[team] #3 ${bob}: (@${ann}) hello\n`)

    const [groups, chat] = await Promise.all([
      run(`group list --as ${ann}`),
      cli.run('chat', '--as', bob, '--group', 'team'),
      run(`api add-reaction uid=${cid} group=team msgid=3 emoji=👍`),
      run(`api mark-read uid=${cid} group=team msgid=3`)
    ])
    expect(groups).toMatchObject([{ name: 'team', role: 'owner', unread: 1, unreadMentions: 1 }])
    expect(chat.stdout).toMatch(/#1 \* \S+ created the group.*#3 \S+ \(@\S+\) hello/s)
    expect(await run('group read-by team 3')).toMatchObject({ read: [bob, cid].sort() })

    for (const actor of [[], ['--as', ann]]) {
      const mistyped = await cli.run('group', 'remove', 'team', bob, cid.toUpperCase(), ...actor)
      expect([mistyped.code, mistyped.stderr]).toEqual([2, expect.stringContaining(`mean ${cid}?`)])
    }
    await run(`group remove team ${cid} --as ${ann}`)
    const [refused, history, shown] = await Promise.all([
      cli.run('send', '--as', cid, '--group', 'team', 'late'),
      run(`chat history --as ${ann} --group team`),
      run(`group show team --as ${bob}`)
    ])
    expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('NOT_MEMBER')])
    expect(history).toMatchObject([{ body: 'hello', mentions: [ann], reactions: [{ count: 1 }] }])
    expect(shown).toMatchObject({ title: 'Team', members: [{ uid: ann }, { uid: bob }] })
  })

  it('a live group shows the same as a new device, even after a removal', async () => {
    const [annId, bobId, cidId] = await newUsers('live')
    const [ann, bob] = await Promise.all([connected(annId), connected(bobId)])
    const list = await listOf(bob)
    const chat = bob.conversation({ group: 'club' })
    const club = ann.group('club')
    await club.create({ title: 'Club' })
    await ann.send(club.session, 'before the join')
    await chat.open()
    expect(chat.snapshot.error?.code).toBe('NOT_MEMBER')

    await chat.group!.join({ invitation: (await club.invite()).code })
    const question = await ann.send(club.session, { text: 'ready?', mentions: [bobId], replyTo: 2 })
    await expect.poll(() => linesOf(chat)).toEqual(['join', 'ready?'])
    await expect.poll(() => chat.snapshot.items[1]).toMatchObject({ replied: 'unavailable' })
    await expect.poll(() => list.get('club')).toMatchObject({ unread: 1, unreadMentions: 1 })
    const wrong = await ann.send(club.session, { text: 'you too?', mentions: [bobId] })
    await expect.poll(() => list.get('club')).toMatchObject({ unread: 2, unreadMentions: 2 })
    await ann.recall(club.session, wrong.msgid)
    await expect.poll(() => list.get('club')).toMatchObject({ unread: 2, unreadMentions: 1 })
    await chat.loadMembers()
    ann.sendSignal(club.session, 'typing')
    await expect.poll(() => chat.snapshot.typing).toEqual([annId])

    await club.remove([bobId])
    await ann.send(club.session, 'in between')
    await ann.react(club.session, question.msgid, '🎉')
    await club.add([bobId])
    await club.add([cidId])
    await club.setOwner(bobId)
    const answer = await chat.send({ text: 'yes', replyTo: question.msgid })
    const mistake = await ann.send(club.session, 'mistake')
    await chat.edit(answer.msgid, { text: 'yes!', replyTo: question.msgid })
    await chat.react(answer.msgid, '👍')
    await ann.react(club.session, answer.msgid, '👍')
    await chat.pin(answer.msgid)
    await cluster.logicClient().recall({ uid: annId, group: 'club', msgid: mistake.msgid })
    const { msgid } = await club.update({ title: 'The club' })
    await expect.poll(() => chat.snapshot.loadedTo).toBe(msgid)
    expect(linesOf(chat).join()).toBe('join,ready?,,remove,add,add,role,yes!,,update')

    const other = await connected(bobId)
    const fresh = other.conversation({ group: 'club' })
    await fresh.open()
    await fresh.loadMembers()
    const stateOf = ({ snapshot }: LiveConversation) => {
      const { items, pinned, group, members, unread } = snapshot
      const state = { items, pinned, group, members, unread }
      return JSON.parse(JSON.stringify(state, (name, value) => (name === 'key' ? 0 : value)))
    }
    await expect.poll(() => stateOf(fresh).items[1].replied).toBe('unavailable')
    // The new device changes too: each old join or removal that arrives makes it read the members.
    await eventually('both devices show the same', 20_000, () => {
      expect(stateOf(chat)).toEqual(stateOf(fresh))
      return fresh.snapshot.members
    })
    expect(chat.snapshot.pinned).toMatchObject([{ reactions: [{ count: 2, own: true }] }])
    await expect.poll(() => list.get('club')?.group).toMatchObject({ memberCount: 3 })
    // The items may come from the home, but a list comes from the copy, which may be behind.
    await eventually('both devices list the same', 20_000, async () => {
      const [listed] = (await other.conversations()).items
      expect(list.get('club')).toEqual(listed)
      return true
    })
  })

  it('settings and blocking are the same on all devices', async () => {
    const [annId, bobId, cidId] = await newUsers('own')
    const clients = await Promise.all([annId, annId, bobId, cidId].map(connected))
    const [ann, phone, bob, cid] = clients as [BasicClient, BasicClient, BasicClient, BasicClient]
    const list = await listOf(phone)
    const notified: string[] = []
    phone.on('notify', ({ text }) => notified.push(text))
    await ann.updatePrivacy({ firstMessage: 'request' })
    await ann.block(cidId)
    await cid.send({ to: annId }, 'blocked')
    await bob.send({ to: annId }, 'first')
    await expect.poll(() => list.get(bobId)).toMatchObject({ isRequest: true, unread: 1 })
    await ann.accept({ to: bobId })
    await ann.updateSettings({ to: bobId }, { muted: true, markedUnread: true })
    await expect
      .poll(() => list.get(bobId))
      .toMatchObject({ isRequest: false, settings: { muted: true } })

    await bob.send({ to: annId }, 'muted')
    await bob.send({ to: annId }, { text: 'mention', mentions: [annId] })
    await expect.poll(() => notified).toEqual(['first', 'mention'])
    phone.markRead({ to: bobId }, 3)
    await expect.poll(() => list.get(bobId)).toMatchObject({ settings: { markedUnread: false } })
    await ann.clear({ to: bobId })
    await expect.poll(() => list.get(bobId)).toMatchObject({ latest: undefined, unread: 0 })
    expect((await phone.history({ to: bobId })).messages).toEqual([])
    expect([await phone.blocked(), list.get(cidId)?.latest]).toEqual([[cidId], undefined])
  })

  it('a back end creates a large group in steps', async () => {
    const group = cluster.logicClient().group('large')
    const members = Array.from({ length: 650 }, (_, i) => `member${i}`)
    await group.create({ members })
    expect(await group.info()).toMatchObject({ owner: 'member0', memberCount: 650 })
    expect((await group.members()).map(({ uid }) => uid)).toEqual(members.toSorted())
    const found = await group.members({ prefix: 'Member64' })
    expect(found.map(({ uid }) => uid)).toEqual(members.filter(uid => uid.startsWith('member64')))
    expect(await group.members({ limit: 3 })).toHaveLength(3)
    expect(await group.members({ uids: [] })).toEqual([])
  })
})
