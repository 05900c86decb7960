import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { silentLog } from '@ringset/base'
import type { Health } from '@ringset/control/health'
import { p2pSession } from '@ringset/protocol'
import { SearchQuery } from '@ringset/protocol/features'
import { compileTable } from '@ringset/routing-table/codec'
import { RouterArchive } from '@ringset/services/adapters'
import { ArchiveSink } from '@ringset/services/events'
import pMap from 'p-map'
import pg from 'pg'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { BotReceiver } from '../support/bot-receiver.ts'
import { wholeHistory } from '../support/life/life-model.ts'
import { Site, withinMs } from '../support/life/site.ts'
import { Postgres } from '../support/receivers.ts'
import { commandsIn } from '../support/remedies.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-archive-'))
const poll = <T>(read: () => T) => expect.poll(read, { timeout: withinMs, interval: 250 })
const sites: Site[] = []
let postgres: Postgres
let site: Site

async function start(backup?: string): Promise<Site> {
  const sinks = [{ id: 'archive', type: 'postgres' as const, url: postgres.url }]
  const settings = {
    cluster: { name: 'archive', slotCount: 16 },
    events: { sinks },
    retention: { maxCount: 4, graceMs: 0 }
  }
  sites.push(await Site.start(folder, settings, ['s1'], backup))
  return sites.at(-1)!
}

beforeAll(async () => {
  postgres = await new Postgres().start()
  site = await start()
  await site.sinksAreUpToDate()
})
afterAll(async () => {
  await Promise.all(sites.map(site => site.close()))
  await postgres?.close()
  rmSync(folder, { recursive: true, force: true })
})

/** Keeps sending until all earlier messages have been removed from the routers. */
async function archiveAll(session: string, at = site): Promise<void> {
  const ann = await at.client('ann')
  const { msgid } = await ann.send(session, 'filler')
  for (let i = 0; i < 6; i++) await ann.send(session, 'filler')
  // Pins work only on messages that are still on the routers.
  await poll(() => ann.unpin(session, msgid).catch(error => error.code)).toBe('MESSAGE_NOT_FOUND')
  await at.sinksAreUpToDate()
}

/** Returns the archive proof that a leader gets before a session's first message expires. */
async function provenOf(session: string): Promise<unknown> {
  const view = compileTable(await site.cluster.newestTable())
  const host = { log: silentLog, view: () => view, run: queueMicrotask, onReplaced() {} }
  const archive = new RouterArchive(site.cluster.cluster.config.events.sinks[0]!, host)
  return new Promise(done => archive.prove([{ session, from: 1, to: 1 }], done)).finally(() =>
    archive.close()
  )
}

async function textsOf(uid: string, session: string, at = site): Promise<string[]> {
  const history = await wholeHistory(await at.client(uid), session)
  return history
    .map(({ type, text }) => (type === 'break' ? '…' : text))
    .filter(text => text !== 'filler')
}

/** Holds the migration of search keys back, until the client or the test ends. */
async function holdMigration(): Promise<pg.Client> {
  const holder = new pg.Client(postgres.url)
  onTestFinished(() => holder.end())
  await holder.connect()
  await holder.query(`SELECT pg_advisory_lock(hashtext('ringset rekeying ringset'))`)
  return holder
}

async function migrateSome(): Promise<void> {
  const table = await site.cluster.newestTable()
  const sink = new ArchiveSink(site.cluster.cluster.config.events.sinks[0]!, () => table)
  await sink.upkeep().finally(() => sink.close())
}

it('the search keys of version 5.0.0 are migrated, and results are complete meanwhile', async () => {
  const ann = await site.client('ann')
  const session = p2pSession('ann', 'zoe')
  const texts = {
    علي: 'سلام علی',
    4711: 'ORD004711',
    '🍕': 'lunch 🍕',
    donaudampf: 'Donau\u00addampf'
  }
  for (const text of Object.values(texts)) await ann.send(session, text)
  await archiveAll(session)
  const expectAllFound = async (): Promise<void> => {
    for (const [words, text] of Object.entries(texts)) {
      expect(await ann.search(words)).toMatchObject({ messages: [{ text }], partial: false })
    }
  }
  const countKeyed = async (): Promise<number> => {
    const keys = Object.keys(texts).flatMap(words => new SearchQuery(words).keys())
    return (await postgres.query('SELECT FROM ringset.messages WHERE word_keys && $1', [keys]))
      .length
  }
  const storeFormerKeys = async (): Promise<void> => {
    for (const text of Object.values(texts)) {
      const values = [text, new SearchQuery(text).formerKeys()]
      await postgres.query('UPDATE ringset.messages SET word_keys = $2 WHERE text = $1', values)
    }
    expect(await countKeyed()).toBe(0)
  }
  const holder = await holdMigration()
  await storeFormerKeys()
  await holder.query('TRUNCATE ringset.rekeying, ringset.rekeying_queue')
  await expectAllFound()
  await holder.end()
  await poll(() => migrateSome().then(countKeyed)).toBe(4)
  await expectAllFound()

  // A node of 5.0.0 writes these rows after the pass has ended.
  const late = await holdMigration()
  await storeFormerKeys()
  await expectAllFound()
  await late.end()
  await poll(() => migrateSome().then(countKeyed)).toBe(4)
  await expectAllFound()
})

it('a search pages through any number of messages whose keys are not migrated', async () => {
  const ann = await site.client('ann')
  const group = 'orders'
  const session = `group/${group}`
  await ann.group(group).create({ members: ['zoe'] })
  const { msgid: edited } = await ann.send(session, 'no order yet')
  // The large messages exceed a page's bytes, and the others its rows.
  const large = 'long '.repeat(3_000)
  const texts = Array.from({ length: 2_300 }, (_, n) =>
    n % 1_100 === 0 ? `ORD0815 of ${n}` : n < 100 ? large : 'other'
  )
  const backend = site.cluster.logicClient({ deadlineMs: withinMs })
  await pMap(texts, body => backend.append({ uid: 'ann', session, body }), { concurrency: 50 })
  await ann.edit(session, edited, 'ORD0815 at last')
  await archiveAll(session)
  const holder = await holdMigration()
  await holder.query('DELETE FROM ringset.rekeying')
  await holder.query(`UPDATE ringset.messages SET word_keys = '{1}' WHERE text LIKE 'ORD0815%'`)

  expect(await ann.search('815', { in: session })).toMatchObject({
    messages: ['of 2200', 'of 1100', 'of 0', 'at last'].map(end => ({ text: `ORD0815 ${end}` })),
    next: undefined,
    partial: false
  })
})

it('a bot gets the messages that were archived while its receiver was down', async () => {
  const receiver = await new BotReceiver().start()
  onTestFinished(() => receiver.close())
  receiver.isDown = true
  const { api } = site.cluster.cluster.control
  const ann = await site.client('ann')
  const group = 'ops'
  const session = 'group/ops'
  const { uid } = await api.createBot({ uid: 'late' })
  await api.createGroup({ group, owner: 'ann', members: [uid] })
  for (let i = 0; i < 5; i++) await ann.send(session, 'before the webhook')
  await api.updateBot({ uid, webhookUrl: receiver.url })
  const texts = Array.from({ length: 120 }, (_, i) => `${i}`)
  for (const text of texts) await ann.send(session, text)
  const { msgid } = await ann.send(session, 'mistake')
  await ann.recall(session, msgid)
  await api.removeGroupMembers({ group, uids: [uid] })
  await ann.send(session, 'while outside')
  await api.addGroupMembers({ group, uids: [uid] })
  await ann.send(session, 'back')
  await archiveAll(session)
  receiver.isDown = false
  await poll(() => receiver.texts()).toEqual([
    ...texts,
    undefined,
    'back',
    ...Array(7).fill('filler')
  ])
  const ofType = (type: string) => receiver.events.filter(event => event.type === type)
  expect(ofType('message.recalled')).toMatchObject([{ data: { target: msgid } }])
  expect(ofType('conversation.interrupted')).toEqual([])
  await api.deleteBot({ uid })
})

it('a rewound archive is refilled, shows nothing that was removed, and names its gaps', async () => {
  const ann = await site.client('ann')
  const eve = await site.client('eve')
  const { session, msgid } = await ann.send({ to: 'eve' }, 'secret')
  await eve.send(session, 'erased')
  await ann.setRetention(session, { maxCount: 1 })
  await ann.send(session, 'timed')
  await site.sinksAreUpToDate()
  const rewind = postgres.copyArchive()
  await ann.send(session, 'filler')
  await ann.send(session, 'filler')
  await poll(() => textsOf('ann', session)).toEqual(['secret', 'erased'])
  await ann.setRetention(session, { maxCount: 0 })
  const kept = await ann.send(session, 'kept')
  await archiveAll(session)
  const backup = join(folder, 'before-recall')
  await site.cli.json('backup', 'create', backup)
  await ann.recall(session, msgid)
  await ann.send(session, 'lost')
  await archiveAll(session)

  await postgres.emptyArchive()
  await site.erase('eve')
  await site.cli.json('app', 'events', 'pause', 'archive')
  rewind()
  await expect(textsOf('ann', session)).rejects.toMatchObject({ code: 'ARCHIVE_UNAVAILABLE' })
  expect(await ann.search('secret')).toMatchObject({ messages: [], partial: true })
  await ann.send(session, 'later')
  await site.cli.json('app', 'events', 'resume', 'archive')
  const status = await site.cli.run('backup', 'archive', 'status')
  expect(status.stdout).toMatch(/p2p\/ann\/eve +\d+ +\d+ +missing/)
  expect(status.stderr).toContain('ARCHIVE_INCOMPLETE')
  expect([...new Set(await textsOf('ann', session))]).toEqual(['', '…', 'later'])
  await expect(ann.recall(session, kept.msgid)).rejects.toMatchObject({
    code: 'ARCHIVE_UNAVAILABLE'
  })
  await poll(async () =>
    (await site.cli.status<{ problems: string[] }>()).problems.join()
  ).toContain('the archive is missing')
  expect((await site.cli.run('backup', 'create', join(folder, 'incomplete'))).stderr).toContain(
    'ARCHIVE_INCOMPLETE'
  )

  const { findings } = await site.cli.status<Health>()
  const { remedy } = findings.find(({ code }) => code === 'ArchiveLostRows')!
  await site.cli.run(...commandsIn(remedy).at(-1)!.replace('BACKUP', backup).split(' '))
  expect([...new Set(await textsOf('ann', session))]).toEqual(['', 'kept', '…', 'later'])
  expect(await provenOf(session)).toBeUndefined()
  await site.cli.json('backup', 'archive', 'accept-loss', '--yes')
  expect(await provenOf(session)).toEqual(new Set([session]))
})

it('a message does not leave the routers while its row is missing', async () => {
  const { session } = await (await site.client('ann')).send({ to: 'fay' }, 'deleted by hand')
  await (await site.client('ann')).send(session, 'filler')
  await site.sinksAreUpToDate()
  await postgres.query("DELETE FROM ringset.messages WHERE text = 'deleted by hand'")
  await archiveAll(session)
  expect(await textsOf('ann', session)).toEqual(['deleted by hand'])
})

it('no statement of a search stays behind on a locked table', async () => {
  const lock = new pg.Client(postgres.url)
  onTestFinished(() => lock.end())
  await lock.connect()
  await lock.query('BEGIN; LOCK ringset.messages')
  const ann = await site.client('ann')
  const pages = await Promise.all(Array.from({ length: 10 }, () => ann.search('filler')))
  expect(pages.every(({ partial }) => partial)).toBe(true)
  const waiting =
    "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query LIKE '%unnest%' AND query NOT LIKE '%positions%'"
  await poll(() => postgres.query(waiting)).toEqual([])
})

it.for([
  [
    "CREATE DATABASE latin ENCODING LATIN1 LOCALE 'C' TEMPLATE template0",
    'ringset',
    'latin',
    /LATIN1/
  ],
  [
    'CREATE USER standby; ALTER USER standby SET default_transaction_read_only = on',
    'standby',
    'postgres',
    /read-only/
  ],
  ['CREATE USER reader IN ROLE pg_read_all_data', 'reader', 'postgres', /privilege INSERT/]
] as const)('the test of the sink fails after %s', async ([setUp, username, pathname, reason]) => {
  await postgres.query(setUp)
  const { href: url } = Object.assign(new URL(postgres.url), { username, pathname })
  const table = await site.cluster.newestTable()
  const sink = new ArchiveSink(
    { ...site.cluster.cluster.config.events.sinks[0]!, url },
    () => table
  )
  await expect(sink.test().finally(() => sink.close())).rejects.toThrow(reason)
})

it('an archive from before version 1.1.0 is refused, and not changed', async () => {
  await postgres.query(`CREATE SCHEMA old;
    CREATE TABLE old.cluster (one boolean, id text); INSERT INTO old.cluster VALUES (true, 'a')`)
  const table = await site.cluster.newestTable()
  const config = { ...site.cluster.cluster.config.events.sinks[0]!, schema: 'old' }
  const sink = new ArchiveSink(config, () => table)
  const testing = sink.test().finally(() => sink.close())
  await expect(testing).rejects.toMatchObject({ code: 'FORMAT_TOO_OLD' })
  const tables = await postgres.query("SELECT tablename FROM pg_tables WHERE schemaname = 'old'")
  expect(tables).toEqual([{ tablename: 'cluster' }])
})

it('the timeline that a takeover abandons returns only if its cluster takes the archive back', async () => {
  const team = 'group/team'
  const ann = await site.client('ann')
  await ann.group('team').create({ members: ['bob'] })
  const { msgid } = await ann.send(team, 'shared')
  await archiveAll(team)
  expect((await site.cli.run('group', 'list')).stdout).toContain('team')
  const backup = join(folder, 'before-removal')
  await site.cli.json('backup', 'create', backup)
  await ann.group('team').remove(['bob'])
  await ann.recall(team, msgid)
  await ann.send(team, 'about bob')
  await archiveAll(team)

  const copy = await start(backup)
  await expect(copy.cluster.takeOver()).rejects.toMatchObject({ code: 'TAKEOVER_REFUSED' })
  await copy.cluster.takeOver(backup)
  await copy.cluster.open()
  await ann.send(team, 'fenced')
  await (await copy.client('ann')).group('team').remove(['bob'])
  await archiveAll(team, copy)
  expect(await textsOf('bob', team, copy)).toEqual(['shared', '…'])
  expect(await postgres.query("SELECT 1 FROM ringset.messages WHERE text = 'fenced'")).toEqual([])

  await expect(textsOf('ann', team)).rejects.toMatchObject({ code: 'ARCHIVE_UNAVAILABLE' })
  expect((await site.cli.run('backup', 'create', join(folder, 'replaced'))).stderr).toContain(
    'ARCHIVE_NOT_OWNED'
  )
  await site.cli.json('restore', '--stores-only', '--yes')
  await poll(() => textsOf('ann', team)).toEqual(['', 'about bob', 'fenced'])
})
