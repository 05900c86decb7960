import type { BasicClient, Message } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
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

/** Reads one result at a time. */
async function found(client: BasicClient, words: string): Promise<string[]> {
  const texts: string[] = []
  let after: string | undefined
  do {
    const page = await client.search(words, { limit: 1, after })
    texts.push(...page.messages.map(({ text }) => text), ...(page.partial ? ['partial'] : []))
    after = page.next
  } while (after !== undefined)
  return texts
}

it('search, export and erasure cover the messages that are only in the archive', async () => {
  const ann = await connected('s1', 'ann')
  const bob = await connected('s2', 'bob')
  const to = { group: 'team' }
  await ann.group('team').create()
  await ann.send(to, '上海 before bob')
  await ann.group('team').add([bob.uid])
  const edited = await ann.send(to, '上海 old')
  const recalled = await ann.send(to, '上海 recalled')
  await ann.send({ to: bob.uid }, { text: '我明天去上海开会', replyTo: 1 })
  const ofBob = await bob.send(to, '海上 of bob')
  await ann.edit(to, edited.msgid, '上海 new')
  await ann.recall(to, recalled.msgid)
  await bob.send(to, 'newest')
  const expected = ['我明天去上海开会', '上海 new']
  await poll(() => found(bob, '上海')).toEqual(expected)

  expect((await cli.run('config', 'set', 'retention.maxAgeMs', '90', '--force')).stderr).toContain(
    'DELETION_UNCONFIRMED'
  )
  await cli.json('config', 'set', 'retention.maxAgeMs', '1000', '--force', '--yes')
  // Pins work only on messages that are still on the routers.
  await poll(() => ann.unpin(to, recalled.msgid).catch(error => error.code)).toBe(
    'MESSAGE_NOT_FOUND'
  )
  expect(await found(bob, '上海')).toEqual(expected)
  expect([await found(bob, 'old'), await found(bob, 'NEW')]).toEqual([[], ['newest', '上海 new']])
  expect(await cli.json('chat', 'search', '--as', ann.uid, '上海', 'before')).toMatchObject([
    { msgid: 2 }
  ])
  const filtered = (...flags: string[]) =>
    cli.json('chat', 'search', '--as', bob.uid, '--sender', ann.uid, ...flags)
  expect(await filtered('--since', '2020-01-01')).toHaveLength(2)
  expect(await filtered('--before', '2020-01-01')).toEqual([])
  const [, { atMs }] = (await ann.search('', { from: bob.uid })).messages as [never, Message]
  const range = { from: bob.uid, sinceMs: atMs, beforeMs: atMs + 1 }
  expect((await ann.search('', range)).messages.map(({ text }) => text)).toContain('海上 of bob')

  expect(await cli.json('user', 'export', ann.uid)).toMatchObject({
    user: { uid: ann.uid },
    conversations: [{ with: bob.uid }, { group: 'team', role: 'owner' }],
    messages: expect.arrayContaining([expect.objectContaining({ text: '上海 before bob' })])
  })

  await poll(() => ann.unpin(to, ofBob.msgid).catch(error => error.code)).toBe('MESSAGE_NOT_FOUND')
  await ann.react(to, ofBob.msgid, '+')
  await ann.edit(to, edited.msgid, '上海 late')
  await poll(() => bob.reactors(to, ofBob.msgid, '+')).toEqual([ann.uid])
  await ann.close()
  expect(await cli.json('user', 'erase', ann.uid, '--yes')).toMatchObject({ state: 'finished' })
  const left = `SELECT text FROM ringset.messages
    WHERE text IS NOT NULL OR position(convert_to('上海', 'UTF8') IN encoded) > 0 ORDER BY msgid`
  expect(await postgres.query(left)).toEqual([{ text: '海上 of bob' }, { text: 'newest' }])
  await poll(() => found(bob, '上海')).toEqual([])
  await poll(() => bob.reactors(to, ofBob.msgid, '+')).toEqual([])

  const lastWord = ['chat', 'search', '--as', bob.uid, 'newest']
  expect(await cli.json(...lastWord, '--open-groups')).toHaveLength(1)

  await postgres.kill()
  expect(await cli.run(...lastWord, '--json')).toMatchObject({ code: 5 })
  expect(await found(bob, 'newest')).toEqual(expect.arrayContaining(['newest', 'partial']))
})
