import assert from 'node:assert'
import { join } from 'node:path'
import { parseSession } from '@ringset/protocol'
import type { CallUpdate } from '@ringset/protocol/features'
import { groupLimits } from '@ringset/protocol/packets'
import { compileTable } from '@ringset/routing-table/codec'
import { type BasicClient, Bots, Files, Personal } from '@ringset/sdk/internal/client'
import { importSlack } from '../../src/features/import/tools/slack-import.ts'
import { eventually } from '../support/eventually.ts'
import { RawMqtt } from '../support/mqtt.ts'
import { writeZip } from '../support/zip.ts'
import { keptMessages, library, type ReleaseSite } from './release-cluster.ts'

export type Clients = [BasicClient, BasicClient, BasicClient, BasicClient]
type IsArchived = (session: string, msgid: number) => boolean

/** The conversations of `users`. */
export async function chat([ann, bob, cid, dan]: Clients): Promise<void> {
  await ann.send({ to: 'bob' }, 'hello', { key: 'greeting' })
  const answer = await bob.send({ to: 'ann' }, 'hallo')
  await bob.edit({ to: 'ann' }, answer.msgid, 'hello, ann')
  await cid.send({ to: 'ann' }, new Uint8Array([1, 2, 3]))
  await ann.block('dan')
  await dan.send({ to: 'ann' }, 'unwanted')
  await ann.updateSettings({ to: 'cid' }, { muted: true })

  const team = { group: 'team' }
  await ann.group('team').create({ title: 'Team', members: ['bob', 'cid'] })
  const first = await ann.send(team, { text: 'welcome', mentions: ['bob'] })
  await cid.react(team, first.msgid, '👍')
  await ann.pin(team, first.msgid)
  const mistake = await cid.send(team, 'a mistake')
  await cid.recall(team, mistake.msgid)
  await ann.group('team').remove(['cid'])
  const { code } = await ann.group('team').invite()
  await dan.group('team').join({ invitation: code })
  await dan.send(team, 'thanks')
  await eventually('bob has the last message', 5_000, async () => {
    const { items } = await bob.conversations()
    return items[0]?.latest?.text === 'thanks'
  })
}

/** Archived messages with files and later amendments, threads, mentions and a timer. */
export async function fillLibrary(
  mei: BasicClient,
  raj: BasicClient,
  isArchived: IsArchived
): Promise<void> {
  const sendFile = async (session: string, text: string) => {
    const file = await new Files(mei).upload(session, new Blob([text]))
    return (await mei.send(session, { text, files: [file] })).msgid
  }
  const kept = await sendFile(library, 'an archived file')
  const recalled = await sendFile(library, 'a recalled file')
  const edited = (await raj.send(library, 'an archived draft')).msgid
  await raj.send(library, { text: 'an archived reply', thread: kept })
  await raj.react(library, kept, '📚')
  const mistake = (await raj.send(library, 'a mistake')).msgid
  await raj.recall(library, mistake)
  for (let i = 0; i < 3 * keptMessages; i++)
    await raj.send(library, { text: 'a page', thread: kept }, { key: `page ${i}` })
  const last = await raj.send(library, 'the last page')
  // Otherwise the unread count would change when further replies move to the archive.
  await eventually('the thread is read', 30_000, async () => {
    await mei.markThreadRead(library, kept, last.msgid - 1)
    return (await mei.threads()).some(thread => thread.readTo >= last.msgid - 1)
  })
  await eventually('messages have left the routers', 30_000, () => isArchived(library, mistake + 1))
  await mei.recall(library, recalled)
  await raj.edit(library, edited, 'an archived text')
  const root = await sendFile(library, 'a recent file')
  const reply = await raj.send(library, { text: 'read', thread: root })
  await mei.markThreadRead(library, root, reply.msgid)
  await raj.send(library, { text: 'unread', thread: root, mentions: ['mei'] })
  await new Personal(mei).save({ session: library, msgid: kept })

  const brief = 'group/brief'
  await raj.group('brief').create({ members: ['mei'] })
  await raj.setRetention(brief, { maxCount: 1 })
  await sendFile(brief, 'a file that disappears')
  for (let i = 0; i < 3; i++) await raj.send(brief, `note ${i}`)
}

/** Returns the key of a bot, and the path of an incoming webhook. */
export async function addBots({ test }: ReleaseSite, mei: BasicClient, webhookUrl: string) {
  const { api } = test.cluster.control
  const { uid, key } = await api.createBot({ uid: 'helper', webhookUrl })
  await api.setBotCommands({ uid, commands: [{ name: 'ask', description: 'Ask a question' }] })
  await mei.group('library').add([uid])
  await mei.send(library, '/ask why')
  // Enough pieces to fill a block of digests.
  const pieces = 34
  for (let index = 0; index < pieces; index++) {
    await api.streamMessage({
      from: uid,
      to: 'raj',
      id: 'answer',
      index,
      text: 'because '.repeat(30),
      last: index === pieces - 1
    })
  }
  const { url } = await new Bots(mei).createWebhook('library', 'CI')
  await fetch(url, { method: 'POST', body: '{"text":"The build has passed"}' })
  return { botKey: key, webhookPath: new URL(url).pathname }
}

/** A thread in a direct conversation, a link preview, notification levels and slow mode. */
export async function chatInPair(mei: BasicClient, raj: BasicClient, link: string): Promise<void> {
  const root = await mei.send({ to: 'raj' }, `see ${link}`)
  assert(await new Personal(mei).addPreview(root, link), 'the link has a preview')
  const reply = await raj.send({ to: 'mei' }, { text: 'read', thread: root.msgid })
  await mei.markThreadRead(root.session, root.msgid, reply.msgid)
  await raj.send({ to: 'mei' }, { text: 'unread', thread: root.msgid })
  await mei.updateSettings(root.session, { notify: 'nothing' })
  await mei.setNotifyLevel('mentions')
  await raj.group('brief').update({ slowMode: '1h', reading: 'anyone' })
  await mei.send({ group: 'brief' }, 'slowly')
}

/**
 * Grows a large group in its home set. Another set gets a base, because the joins have left the
 * routers.
 */
export async function addLargeGroup({ test }: ReleaseSite, isArchived: IsArchived): Promise<void> {
  const { control } = test.cluster
  const view = compileTable(await control.any(node => node.table()))
  const setOf = (key: string) => view.owner(view.slotOf(key))!.setId
  const home = setOf(parseSession('group/large').routingKey)
  const uids = Array.from({ length: 3 * groupLimits.listedMembers }, (_, i) => `m${i}`)
  const members = uids.filter(uid => setOf(uid) === home).slice(0, groupLimits.listedMembers + 1)
  await control.api.createGroup({ group: 'large', owner: members[0]!, members })
  for (let i = 0; i < 2 * keptMessages; i++)
    await control.api.sendMessage({ from: members[0]!, group: 'large', text: `note ${i}` })
  await eventually('the joins have left the routers', 30_000, () => isArchived('group/large', 1))
  const guest = uids.find(uid => setOf(uid) !== home)!
  await test.logicClient().group('large').add([guest, 'mei'])
  await control.api.sendMessage({ from: guest, group: 'large', text: 'hello, all' })
}

export async function call(caller: BasicClient, callee: BasicClient): Promise<void> {
  const place = `p2p/${caller.uid}/${callee.uid}`
  const legOf = (client: BasicClient) => (client === caller ? 'a' : 'b').repeat(12)
  const post = (client: BasicClient, name: string, fields: object) =>
    client.request<CallUpdate>('POST', `calls/${name}`, {
      body: { place, leg: legOf(client), ...fields }
    })
  const { id } = (await post(caller, 'start', { hasVideo: true })).call
  await post(callee, 'answer', { id })
  const media = { isMuted: true, video: 'camera', feed: 0 }
  await post(caller, 'sync', {
    id,
    media,
    pieces: [{ leg: legOf(callee), number: 1, text: 'offer' }]
  })
  await post(callee, 'leave', { id })
}

/** A room, a sequence, an MQTT session, a group with data, and a user with many conversations. */
export async function useBackEnds({ test, mqttPorts }: ReleaseSite): Promise<void> {
  const { api } = test.cluster.control
  await api.updateRoom({ room: 'lobby', keep: 5, ban: ['dan'], exact: true })
  await api.sendRoomMessage({ room: 'lobby', from: 'mei', text: 'welcome' })
  const backend = test.logicClient()
  await backend.sequence('orders', 100)
  await backend.append({ uid: 'desk', to: 'sensor', body: 'report' })
  const sensor = new RawMqtt(mqttPorts[test.setIds.indexOf(await test.setOf('sensor'))]!, {
    username: 'sensor',
    password: Buffer.from(test.token('sensor')),
    clientId: 'device',
    clean: false,
    properties: { sessionExpiryInterval: 86_400 }
  })
  await sensor.subscribe('inbox/#')
  sensor.send({ cmd: 'disconnect' })
  await sensor.closed
  await api.createGroup({ group: 'former', owner: 'raj', members: ['desk'] })
  await backend.group('former').mute(['desk'])
  await api.leaveGroup({ group: 'former', uid: 'desk' })
  const settings = { title: 'Teapot', data: { state: 'paid' } }
  await api.createGroup({ group: 'order', owner: 'desk', members: ['mei'], settings })
  const customers = Array.from({ length: 1_100 }, (_, i) => `u${i}`)
  await Promise.all(customers.map(to => backend.append({ uid: 'desk', to, body: 'hi' })))
  // So many conversations have just changed that a new device makes the sets log a time floor.
  await using device = test.client('desk', { startAt: 'newest' })
  await device.connect()
}

/** A conversation of which `mei` has not read the last message. */
export async function importUnread({ test }: ReleaseSite): Promise<void> {
  const { api } = test.cluster.control
  const conversation = { source: 'crm', id: 'ticket' }
  const members = ['raj', 'mei']
  const { session } = await api.importConversation({ ...conversation, members, name: 'ticket' })
  const messages = [
    { position: 1, from: 'raj', atMs: 1.5e12, text: 'read' },
    { position: 2, from: 'raj', atMs: 1.6e12, text: 'unread', unreadBy: ['mei'] }
  ]
  await api.importMessages({ ...conversation, session, messages, last: true })
}

export async function importWorkspace({ test }: ReleaseSite): Promise<void> {
  const path = join(test.directory, 'export.zip')
  // The export lacks the root, so the first reply replaces it.
  const message = { user: 'U1', thread_ts: '1500000000.000100' }
  await writeZip(path, [
    ['users.json', () => [{ id: 'U1', name: 'old', profile: { email: 'old@example.com' } }]],
    ['channels.json', () => [{ id: 'C1', name: 'imported', members: ['U1'], creator: 'U1' }]],
    [
      'imported/2017-07-14.json',
      () => [1, 2].map(i => ({ ...message, ts: `150000000${i}.000100`, text: `old ${i}` }))
    ]
  ])
  await importSlack({
    api: test.cluster.control.api,
    path,
    prefix: '',
    files: false,
    uids: new Map(),
    confirm: async () => true,
    onLoss: () => {},
    onProgress: () => {}
  })
}
