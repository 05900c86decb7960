import { rolledCluster } from '@ringset/operations/roll'
import { parseSession } from '@ringset/protocol'
import { decodeMessage, encodeMessage } from '@ringset/protocol/content'
import { type BasicClient, Files } from '@ringset/sdk/internal/client'
import { Probe } from '@ringset/verify/traffic'
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { entryPointsOf } from '../../src/operations/cli/im-session.ts'
import { Devices } from '../../src/verify/traffic/devices.ts'
import { CommandLine } from '../support/command-line.ts'
import { filesIn } from '../support/file-cluster.ts'
import { Postgres } from '../support/receivers.ts'
import { TestCluster } from '../support/test-cluster.ts'

let postgres: Postgres
let cluster: TestCluster
let cli: CommandLine
const poll = <T>(read: () => T) => expect.poll(read, { timeout: 30_000, interval: 250 })

beforeAll(async () => {
  postgres = await new Postgres().start()
  const sinks = [{ id: 'archive', type: 'postgres' as const, url: postgres.url }]
  cluster = await TestCluster.startSmall({ events: { sinks }, retention: { graceMs: 0 } })
  cli = new CommandLine(cluster.directory, cluster.directory)
})
afterAll(async () => {
  cli?.close()
  await cluster?.close()
  await postgres?.close()
})

async function connected(setId: string, prefix: string): Promise<BasicClient> {
  const [uid] = await cluster.usersOf(setId, 1, prefix)
  const client = cluster.client(uid!)
  await client.connect()
  return client
}

async function historyOf(client: BasicClient, session: string) {
  const { first, messages } = await client.history(session, { newest: 100 })
  const lines = messages.map(({ msgid, text, recalled, reactions }) => [
    msgid,
    text,
    recalled,
    reactions
  ])
  return { first, lines }
}

it('history continues into the archive, nothing leaves before it is there, and messages disappear', async () => {
  const ann = await connected('s1', 'ann')
  const bob = await connected('s2', 'bob')
  const to = { group: 'team' }
  await ann.group('team').create()
  const { session } = await ann.send(to, 'before bob')
  await ann.group('team').add([bob.uid])
  const edited = await ann.send(to, 'helo')
  const recalled = await ann.send(to, 'secret')
  await ann.send(to, 'newest')
  await ann.edit(to, edited.msgid, 'hello')
  await bob.react(to, edited.msgid, '+')
  await ann.recall(to, recalled.msgid)
  const histories = async () => [await historyOf(ann, session), await historyOf(bob, session)]
  const before = await histories()
  expect(before.map(({ lines }) => lines.length)).toEqual([4, 3])
  const pair = (await ann.send({ to: bob.uid }, 'past')).session
  const live = bob.conversation(pair)
  await live.open()

  await cli.json('config', 'set', 'retention.maxAgeMs', '1000', '--force', '--yes')
  // Pins work only on messages that are still on the routers.
  await poll(() => ann.unpin(to, recalled.msgid).catch(error => error.code)).toBe(
    'MESSAGE_NOT_FOUND'
  )
  expect(await histories()).toEqual(before)
  expect((await bob.conversations()).items.map(({ latest }) => latest?.text)).toEqual([
    'past',
    'newest'
  ])
  const archived = async () =>
    (await postgres.query("SELECT 1 FROM ringset.messages WHERE text = 'past'")).length
  await poll(archived).toBe(1)

  await postgres.kill()
  const kept = await ann.send(to, 'not archived')
  await ann.send(to, 'last')
  const set = await ann.setRetention(pair, { maxAgeMs: 3_000 })
  expect(set).toMatchObject({ maxAgeMs: 3_000, maxCount: 0 })
  const timed = await ann.send(pair, 'vanishes')
  await poll(() => live.snapshot.loadedTo).toBeGreaterThan(timed.msgid)
  await poll(() => live.snapshot.items.map(({ kind }) => kind)).toEqual(['message', 'retention'])
  expect(live.snapshot.timer).toEqual({ maxAgeMs: 3_000, maxCount: 0 })
  const read = (from: number) => ann.history(session, { from, limit: 1 })
  expect((await read(kept.msgid)).messages[0]!.text).toBe('not archived')
  await expect(read(2)).rejects.toMatchObject({ code: 'ARCHIVE_UNAVAILABLE' })
  const opened = bob.conversation(session)
  await opened.open()
  const shown = () =>
    opened.snapshot.items.flatMap(item => (item.kind === 'message' ? item.text : []))
  expect(shown().slice(-2)).toEqual(['not archived', 'last'])
  expect(opened.snapshot.error?.code).toBe('ARCHIVE_UNAVAILABLE')

  await postgres.start()
  await poll(shown).toEqual(['hello', '', 'newest', 'not archived', 'last'])
  const timedRow = `SELECT text FROM ringset.messages WHERE conversation = '${pair}' AND msgid = ${timed.msgid}`
  await poll(() => postgres.query(timedRow)).toEqual([{ text: null }])
  expect((await historyOf(bob, pair)).lines).toEqual([[1, 'past', false, []]])
})

it('a file stays while its message is in the archive, until that is recalled', async () => {
  const entry = (await entryPointsOf(cluster.cluster.control))!
  const client = cluster.client('cid', { entry })
  await client.connect()
  const files = new Files(client)
  const file = await files.upload({ to: 'dan' }, new Blob(['bytes']))
  const { session } = await client.send({ to: 'dan' }, { text: '', files: [file] })
  const other = await files.upload(session, new Blob(['other']))
  const recalled = await client.send(session, { text: 'regret', files: [other] })
  await client.send(session, 'newest')
  await cli.json('config', 'set', 'retention.maxAgeMs', '1000', '--force', '--yes')
  await poll(() => client.unpin(session, recalled.msgid).catch(error => error.code)).toBe(
    'MESSAGE_NOT_FOUND'
  )
  expect(await (await files.download(session, file)).text()).toBe('bytes')
  await client.recall(session, recalled.msgid)
  await expect(files.download(session, other)).rejects.toMatchObject({ code: 'FILE_NOT_FOUND' })
  await poll(() => filesIn(cluster.directory)).toHaveLength(1)
  await poll(() => postgres.query("SELECT 1 FROM ringset.messages WHERE text = 'regret'")).toEqual(
    []
  )
  await client.setRetention(session, { maxAgeMs: 1_000 })
  const timed = await files.upload(session, new Blob(['timed']))
  await client.send(session, { text: '', files: [timed] })
  await poll(() => filesIn(cluster.directory)).toHaveLength(1)
  expect(await (await files.download(session, file)).text()).toBe('bytes')
})

it('a thread continues across the archive, and can begin at an archived root', async () => {
  const ann = await connected('s1', 'tia')
  const bob = await connected('s2', 'tom')
  const to = { group: 'forum' }
  await ann.group('forum').create({ members: [bob.uid] })
  const root = (await ann.send(to, 'root')).msgid
  const lonely = (await ann.send(to, 'lonely')).msgid
  const thread = bob.thread(to, root)
  const newcomer = await connected('s2', 'tess')
  await ann.group('forum').add([newcomer.uid])
  const kept = await thread.send('olld')
  const recalled = await thread.send('wrong')
  await ann.send(to, 'newest')
  await cli.json('config', 'set', 'retention.maxAgeMs', '1000', '--force', '--yes')
  await poll(() => ann.unpin(to, recalled.msgid).catch(error => error.code)).toBe(
    'MESSAGE_NOT_FOUND'
  )
  const late = await newcomer.thread(to, root).send('of a newcomer')
  await newcomer.recall(to, late.msgid)
  await expect(newcomer.thread(to, lonely).send('unreadable')).rejects.toMatchObject({
    code: 'MESSAGE_NOT_FOUND'
  })
  await thread.edit(kept.msgid, 'old')
  await thread.recall(recalled.msgid)
  await thread.send('new')
  await expect(bob.thread(to, kept.msgid).send('nested')).rejects.toMatchObject({
    code: 'MESSAGE_NOT_FOUND'
  })
  await bob.thread(to, lonely).send('first')
  await poll(() => ann.threads()).toMatchObject([
    { root: lonely, unread: 1 },
    { root, unread: 1 }
  ])
  const read = ann.thread(to, root)
  await read.open()
  expect(read.snapshot.items).toMatchObject([
    { replies: { count: 2, uids: [bob.uid] } },
    { text: 'old' },
    { text: 'new' }
  ])
  expect((await ann.search('old')).messages).toMatchObject([{ thread: { root } }])
})

it('amendments of archived messages count at once, even while the archive does not get them', async () => {
  const eve = await connected('s1', 'eve')
  const fay = await connected('s2', 'fay')
  const { session, msgid: edited } = await eve.send({ to: fay.uid }, 'helo')
  const { msgid: recalled } = await eve.send(session, 'secret one')
  await fay.react(session, edited, '+')
  await eve.edit(session, recalled, 'secret two')
  await eve.send(session, 'newest')
  await eve.edit(session, recalled, 'secret three')
  const codeOf = (call: Promise<unknown>) => call.catch(error => error.code)
  const archived = (msgid: number) =>
    poll(() => codeOf(eve.unpin(session, msgid))).toBe('MESSAGE_NOT_FOUND')
  await archived(recalled)
  await cli.json('app', 'events', 'pause', 'archive')

  expect(await codeOf(fay.recall(session, recalled))).toBe('NOT_AUTHOR')
  expect(await codeOf(fay.edit(session, edited, 'mine'))).toBe('NOT_AUTHOR')
  await Promise.all([
    eve.edit(session, recalled, 'secret four'),
    eve.edit(session, edited, 'greetings'),
    eve.react(session, edited, '+'),
    fay.unreact(session, edited, '+')
  ])
  await eve.recall(session, recalled)
  expect(await codeOf(fay.react(session, recalled, '+'))).toBe('MESSAGE_RECALLED')
  const expectAmended = async () => {
    for (const client of [eve, fay]) {
      const page = await client.history(session, { from: 1, limit: 100 })
      expect(page.messages.slice(0, 2)).toMatchObject([
        { text: 'greetings', reactions: [{ emoji: '+', uids: [eve.uid] }] },
        { text: '', recalled: true }
      ])
      const found = async (words: string) => (await client.search(words)).messages.length
      await poll(() => Promise.all(['greetings', 'helo', 'secret'].map(found))).toEqual([1, 0, 0])
      expect(await client.reactors(session, edited, '+')).toEqual([eve.uid])
    }
  }
  // A recall of another timeline has no effect.
  const [{ encoded }] = (await postgres.query(
    'SELECT encoded FROM ringset.messages WHERE kind = 3'
  )) as [{ encoded: Buffer }]
  const recall = decodeMessage(encoded)
  const foreign = { ...recall, msgid: 1_000, header: { ...recall.header!, target: edited } }
  await postgres.query(
    `INSERT INTO ringset.messages SELECT (jsonb_populate_record(m, $2)).*
     FROM ringset.messages m WHERE encoded = $1`,
    [
      encoded,
      {
        conversation: session,
        msgid: foreign.msgid,
        target: edited,
        encoded: `\\x${encodeMessage(foreign).toString('hex')}`
      }
    ]
  )
  expect((await historyOf(eve, session)).lines[0]![1]).toBe('greetings')
  await postgres.query('DELETE FROM ringset.messages WHERE msgid = $1', [foreign.msgid])
  await expectAmended()
  // The home slot moves out of its set, which builds a new copy when the slot returns.
  const uid = parseSession(session).routingKey
  const { slot } = await cluster.cluster.control.any(({ calls }) => calls.route({ uid }))
  for (const setId of uid === eve.uid ? ['s2', 's1'] : ['s1', 's2'])
    await cli.json('set', 'slot', 'move', `${slot}`, setId)
  await expectAmended()
  const events = await cli.run('app', 'events', 'list', '--from', 'oldest', '--json')
  expect(JSON.stringify(events)).not.toContain('secret')

  await cli.json('app', 'events', 'resume', 'archive')
  const { msgid } = await eve.send(session, 'after the amendments')
  await eve.send(session, 'last')
  await archived(msgid)
  await expectAmended()
})

it('the test users of a restart and the console do not take an expiry for a fault', async () => {
  await cli.json('config', 'set', 'retention.maxCount', '8', '--yes')
  const { control } = cluster.cluster
  const add = vi.spyOn(Devices.prototype, 'add')
  onTestFinished(() => add.mockRestore())
  const probe = await Probe.start(rolledCluster(control, await control.sample(), undefined))
  onTestFinished(() => probe.close())
  await poll(() => probe.acked).toBeGreaterThan(300)
  // Like a device that was disconnected for too long, a new one gets a gap.
  const devices = add.mock.contexts[0] as Devices
  const { uid, client } = devices.all[0]!
  const unpinFirst = () => client.unpin(devices.sessionsOf(uid)[0]!, 1).catch(error => error.code)
  await poll(unpinFirst).toBe('MESSAGE_NOT_FOUND')
  devices.connect(devices.add(uid, 'd2'))
  expect(await probe.end()).toMatchObject({ ok: true, findings: [] })
})
