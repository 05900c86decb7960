import { sinksOf } from '@ringset/control/config'
import { decodeMessage } from '@ringset/protocol/content'
import { Archive } from '@ringset/services/adapters'
import type { PublicEvent } from '@ringset/services/foundation'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { sinkTypes } from '../../src/control/config/feature-settings.ts'
import { eventsSection } from '../../src/control/config/schema/events-schema.ts'
import { NatsSink } from '../../src/features/nats-sink/nats-sink.ts'
import { WebhookSink } from '../../src/features/webhook-sink/webhook-sink.ts'
import { CommandLine } from '../support/command-line.ts'
import { eventually } from '../support/eventually.ts'
import { startReceivers, withoutDuplicates } from '../support/receivers.ts'
import { TestCluster } from '../support/test-cluster.ts'

const withinMs = 30_000

describe('the sinks of a cluster', () => {
  let receivers: Awaited<ReturnType<typeof startReceivers>>
  let cluster: TestCluster
  let ringset: CommandLine

  beforeAll(async () => {
    receivers = await startReceivers()
    const events = { keepMs: 3_600_000, sinks: receivers.sinks }
    cluster = await TestCluster.startSmall({ cluster: { name: 'events', slotCount: 64 }, events })
    ringset = new CommandLine(cluster.directory, cluster.directory)
  })
  afterAll(async () => {
    ringset?.close()
    await cluster?.close()
    await receivers?.close()
  })

  const connected = async (uid: string) => {
    const client = cluster.client(uid)
    await client.connect()
    return client
  }
  const sinksAreUpToDate = (except = '') =>
    eventually('the sinks are up to date', withinMs, async () => {
      const { sinks } = await cluster.status()
      const others = sinks.filter(({ id }) => id !== except)
      return (
        sinks.length === 3 && others.every(other => other.state === 'ok' && other.waiting === 0)
      )
    })
  const inConversation = (events: readonly PublicEvent[], conversation: string) =>
    withoutDuplicates(events).filter(({ data }) => data.conversation === conversation)
  const archived = (conversation: string) =>
    receivers.postgres.query<{ text: string | null; withheld: boolean; encoded: Buffer }>(
      'SELECT * FROM ringset.messages WHERE conversation = $1 ORDER BY msgid',
      [conversation]
    )

  it('get what happens in a group, as the command line prints it', async () => {
    const [ann, bob] = await Promise.all([connected('ann'), connected('bob')])
    const team = { group: 'team' }
    await ann.group('team').create({ members: ['bob'] })
    const { msgid } = await ann.send(team, 'hello\0')
    await ann.edit(team, msgid, { text: 'hello, Bob' })
    await bob.history(team)
    await bob.react(team, msgid, '+')
    await sinksAreUpToDate()

    const hooked = inConversation(receivers.webhook.events, 'group/team')
    expect(hooked).toMatchObject([
      { type: 'group.changed', data: { group: 'team', action: 'create', uids: ['ann', 'bob'] } },
      { type: 'message.created', data: { from: 'ann', msgid, text: 'hello\0' } },
      { type: 'message.edited', data: { target: msgid, text: 'hello, Bob' } },
      { type: 'reaction.added', data: { from: 'bob', emoji: '+' } }
    ])
    expect(inConversation(await receivers.nats.events(), 'group/team')).toEqual(hooked)
    const texts = (await archived('group/team')).map(({ text }) => text)
    expect(texts).toEqual([null, 'hello\ufffd', 'hello, Bob', null])
    const { stdout } = await ringset.run('app', 'events', 'list', '--from', 'oldest', '--json')
    const listed = stdout.trim().split('\n')
    const printed = listed.map(line => JSON.parse(line))
    expect(inConversation(printed, 'group/team')).toEqual(hooked)

    const last = ['--type', 'conversation.read', '--count', '1', '--json']
    const following = ringset.start('app', 'events', 'list', '--follow', ...last)
    bob.markRead(team, msgid)
    await bob.flushReads()
    expect(JSON.parse((await following.finished).stdout).data).toMatchObject({ uid: 'bob', msgid })
  })

  it('get no recalled body and no withheld one, and the archive erases what it had', async () => {
    const [cid, dan] = await Promise.all([connected('cid'), connected('dan')])
    await ringset.json('app', 'events', 'pause', 'hook')
    // A split would block all slot moves until the sink has caught up.
    const tenant = await ringset.run('tenant', 'add', 'acme', '--prefix', 'acme-')
    expect(tenant.stderr).toMatch(/SINK_BEHIND.*hook is paused/)
    const { msgid } = await cid.send({ to: 'dan' }, 'secret')
    await cid.edit({ to: 'dan' }, msgid, 'secret, edited')
    await sinksAreUpToDate('hook')
    expect(await archived('p2p/cid/dan')).toHaveLength(2)
    await cid.recall({ to: 'dan' }, msgid)
    await dan.block('cid')
    await cid.send({ to: 'dan' }, 'unwanted')
    await ringset.json('app', 'events', 'resume', 'hook')
    await sinksAreUpToDate()

    const hooked = inConversation(receivers.webhook.events, 'p2p/cid/dan')
    const types = ['message.created', 'message.recalled', 'message.withheld']
    expect(hooked.map(({ type }) => type)).toEqual(types)
    expect(JSON.stringify(hooked)).not.toMatch(/secret|unwanted/)
    const rows = await archived('p2p/cid/dan')
    expect(rows.map(({ encoded }) => `${decodeMessage(encoded).body}`).join()).toBe(',,,unwanted')
    expect(rows.map(({ text }) => text)).toEqual([null, null, null, 'unwanted'])
    expect(rows[3]!.withheld).toBe(true)
  })

  it('report a failing receiver, which delays no other, and then gets full batches', async () => {
    const { webhook } = receivers
    webhook.status = 503
    const backend = cluster.logicClient()
    const sends = Array.from({ length: 600 }, (_, i) =>
      backend.append({ session: 'p2p/eve/fay', uid: 'eve', body: `${i}`.padEnd(200) })
    )
    await Promise.all(sends)
    await sinksAreUpToDate('hook')
    // The exporter reports an error when it renews its lease, once a second.
    await expect
      .poll(async () => (await ringset.json<{ warnings: string[] }>('status')).warnings.join())
      .toMatch(/sink hook fails: status 503; waiting: 600 events/)
    const { stdout } = await ringset.run('app', 'events', 'attempts', 'hook', '--failed')
    expect(stdout).toContain('status 503')

    const before = webhook.requests.length
    webhook.status = 204
    await sinksAreUpToDate()
    const msgids = inConversation(webhook.events, 'p2p/eve/fay').map(({ data }) => data.msgid)
    expect(msgids).toEqual(sends.map((_, i) => i + 1))
    expect(webhook.requests.length - before).toBeLessThan(5)
    expect(Math.max(...webhook.requests.map(({ bytes }) => bytes))).toBeLessThan(100 * 1024)
  })

  it('get the same ids in a replay, and a new archive gets all stored messages', async () => {
    const { webhook, nats, postgres } = receivers
    const count = async () => (await postgres.query('SELECT 1 FROM ringset.messages')).length
    const stored = await count()
    const published = (await nats.events()).length
    const ids = new Set(webhook.events.splice(0).map(({ id }) => id))
    await postgres.query('TRUNCATE ringset.messages')
    await Promise.all([
      ringset.json('app', 'events', 'replay', 'hook', '--from', 'oldest'),
      ringset.json('app', 'events', 'replay', 'queue', '--from', '1h'),
      ringset.json('app', 'events', 'replay', 'archive', '--from', 'oldest')
    ])
    await sinksAreUpToDate()
    expect(new Set(webhook.events.map(({ id }) => id))).toEqual(ids)
    expect(await nats.events()).toHaveLength(published)
    expect(await count()).toBe(stored)
  })

  const sinkOf = async (sink: string) =>
    (await cluster.status()).sinks.find(({ id }) => id === sink)
  const poll = <T>(read: () => T) => expect.poll(read, { timeout: withinMs, interval: 200 })

  it('get large events with their whole content, below the usual limit of a receiver', async () => {
    const gus = await connected('gus')
    const texts = ['\x01'.repeat(18_000), '\x01'.repeat(65_536), 'x'.repeat(45_000)]
    for (const text of texts.slice(0, 2)) await gus.send({ to: 'hal' }, text)
    await gus.send({ to: 'hal' }, { text: texts[2]!, replyTo: 1 })
    await sinksAreUpToDate()
    const hooked = inConversation(receivers.webhook.events, 'p2p/gus/hal')
    const isWhole = hooked.map(
      ({ data }, i) => data.truncated && Buffer.from(`${data.body}`, 'base64').includes(texts[i]!)
    )
    expect(isWhole).toEqual([true, true, true])
  })

  it('set an event aside only for its own content, and send it again', async () => {
    const { webhook, nats } = receivers
    const setLimit = (limitBytes: number) => {
      webhook.limitBytes = limitBytes
      return nats.withStreams(streams => streams.update('RINGSET', { max_msg_size: limitBytes }))
    }
    const received = async () =>
      [webhook.events, await nats.events()].map(all =>
        inConversation(all, 'p2p/ida/jon')
          .map(({ data }) => data.msgid)
          .join()
      )
    const ida = await connected('ida')
    await setLimit(8_000)
    webhook.status = 400
    for (const size of [5_000, 20_000, 5_000]) await ida.send({ to: 'jon' }, 'x'.repeat(size))
    await poll(() => sinkOf('hook')).toMatchObject({ error: 'status 400', setAside: 0 })
    webhook.status = 204
    await sinksAreUpToDate()
    expect(await received()).toEqual(['1,3', '1,3'])
    const [status, test, listed] = await Promise.all([
      ringset.json<{ warnings: string[] }>('status'),
      ringset.run('app', 'events', 'test', 'hook', '--json'),
      ringset.json<{ events: { id: string }[] }>('app', 'events', 'refused', 'hook')
    ])
    expect(status.warnings.join()).toMatch(/hook has refused 1 event.*queue has refused 1 event/)
    expect(test.stdout).toContain('status 413 for a request of 98304 bytes')
    expect(listed.events).toMatchObject([{ subject: 'p2p/ida/jon #2', reason: 'status 413' }])

    await setLimit(100 * 1024)
    await Promise.all([
      ringset.json('app', 'events', 'resend', 'hook', listed.events[0]!.id),
      ringset.json('app', 'events', 'resend', 'queue')
    ])
    await poll(received).toEqual(['1,3,2', '1,3,2'])
    for (const id of ['hook', 'queue']) await poll(() => sinkOf(id)).toMatchObject({ setAside: 0 })
  })

  it.each([
    ['narrow', { subjects: ['narrow.sink.*'] }, /lacks the subject narrow.message.created/],
    ['small', { max_msg_size: 1_000 }, /max_msg_size/],
    ['full', { max_bytes: 1_000, discard: 'new' }, /is full/],
    ['short', { duplicate_window: 1e9 }, /duplicate_window/],
    ['volatile', { storage: 'memory' }, /memory/],
    ['unread', { retention: 'interest' }, /drops all events/],
    ['silent', { no_ack: true }, /no_ack/],
    ['denied', {}, /Permissions Violation.*denied.user/]
  ])('find out that a stream is %s', async (name, settings: object, problem) => {
    const { nats } = receivers
    await nats.withStreams(streams => streams.add({ name, subjects: [`${name}.>`], ...settings }))
    const given = { id: name, type: 'nats', url: nats.url, stream: name, subject: name }
    const sink = new NatsSink(eventsSection(sinkTypes()).parse({ sinks: [given] }).sinks[0]!)
    await expect(sink.check(90_000)).rejects.toThrow(problem)
  })

  it('count a message whose timer has ended before they got it', async () => {
    const kim = await connected('kim')
    const { session } = await kim.send({ to: 'lou' }, 'first')
    await kim.setRetention(session, { maxAgeMs: 1_000 })
    receivers.webhook.status = 503
    await kim.send(session, 'fleeting')
    const texts = async () => (await kim.history(session)).messages.map(({ text }) => text)
    await poll(texts).not.toContain('fleeting')
    receivers.webhook.status = 204
    await sinksAreUpToDate()
    const expired = inConversation(receivers.webhook.events, session).filter(
      ({ type }) => type === 'message.expired'
    )
    expect(expired).not.toEqual([])
    expect(await sinkOf('hook')).toMatchObject({ missed: expired.length })
  })

  it('take records of the request log', async () => {
    const requestsIn = (events: readonly PublicEvent[]) =>
      events.filter(({ type }) => type.startsWith('request.'))
    const stored = async () =>
      [receivers.webhook.events, await receivers.nats.events()].map(requestsIn)
    const [hook, queue] = sinksOf({
      events: eventsSection(sinkTypes()).parse({ sinks: receivers.sinks })
    })
    const record = {
      id: 'r1',
      type: 'request.api',
      timestamp: '',
      data: { name: 'GetKey' }
    } as const
    for (const sink of [new WebhookSink(hook!), new NatsSink(queue!)]) {
      await sink.log([record]).finally(() => sink.close())
    }
    expect(await stored()).toEqual([[record], [record]])
  })

  it('can be tested, and the archive refuses another cluster', async () => {
    await Promise.all(receivers.sinks.map(({ id }) => ringset.json('app', 'events', 'test', id)))
    expect(receivers.webhook.events.at(-1)!.type).toBe('sink.test')
    const options = { url: receivers.postgres.url, schema: 'ringset', timeoutMs: withinMs }
    const archive = new Archive(options, () => ({ clusterId: 'other' }))
    await expect(archive.write(async () => {})).rejects.toMatchObject({ code: 'ARCHIVE_FOREIGN' })
    await archive.close()
  })
})
