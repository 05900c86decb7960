/* Searches in each kind of account: the first one, indexed ones, and the same in the archive. */

import { note } from '@ringset/operations/terminal'
import { groupSession } from '@ringset/protocol'
import { messageKinds } from '@ringset/protocol/packets'
import pMap from 'p-map'
import { restart } from './devices.ts'
import { exactly, inArchiveSuffix, type Operation, range, repeated } from './operation.ts'
import {
  chinese,
  chineseWords,
  customer,
  general,
  importHistory,
  market,
  member,
  shop,
  team,
  words
} from './shapes.ts'
import type { World } from './world.ts'

interface Searcher {
  readonly name: string
  readonly uid: string
  readonly shape: (world: World) => Promise<unknown>
  /** For each kind of query, its words and the number of its results. */
  readonly queries: Readonly<Record<string, readonly [words: string, results: number]>>
}

const queriesOf = ({ common, rare, absent }: typeof words): Searcher['queries'] => ({
  'a common word': [common, 20],
  'a rare word': [rare, 3],
  'an absent word': [absent, 0]
})

/** The user `li`, who reads half as many Chinese messages as the team has. @returns the groups. */
async function chineseGroups(world: World): Promise<string[]> {
  const groups = range(10).map(k => ({
    name: `zh${k}`,
    members: ['li', ...range(20).map(i => `zh-user${i}`)],
    count: Math.ceil((k === 0 ? 0.32 : 0.02) * world.size),
    textOf: (i: number) => (k === 0 && i < 3 ? chineseWords.rare : chinese(world))
  }))
  await pMap(groups, history => importHistory(world, history), { concurrency: 4 })
  return groups.map(({ name }) => name)
}

async function shopWithOrder(world: World): Promise<void> {
  await world.logic.append({ uid: 'shop', to: customer(0), body: 'Order A7351902 is delayed' })
  await world.once(shop)
}

async function allGroups(world: World): Promise<string[]> {
  const { groups } = await world.once(team)
  return [...groups.map(({ name }) => name!), ...(await world.once(chineseGroups))]
}

/** The user `auditor`, who reads these groups: 1.2 times as many messages as the team has. */
async function auditor(world: World): Promise<void> {
  for (const group of await allGroups(world)) {
    await world.api.HTTP.updateGroup({ group, settings: { history: 'all' } })
    await world.api.HTTP.addGroupMembers({ group, uids: ['auditor'], exact: true })
  }
}

/** Waits until the groups' messages have left the routers. */
async function expireAll(world: World): Promise<void> {
  const groups = await allGroups(world)
  await world.cli('config', 'set', 'retention.graceMs', '0', '--yes')
  await world.cli('config', 'set', 'retention.maxCount', '1', '--yes')
  const newest = `SELECT count(*)::int AS count FROM (SELECT DISTINCT ON (conversation) kind
    FROM ringset.messages WHERE conversation = ANY ($1) ORDER BY conversation, msgid DESC) AS last
    WHERE kind = ${messageKinds.expiry}`
  const sessions = groups.map(name => groupSession(name))
  let before = ''
  // Each step of an expiry adds a message, so it is over when no group has got one for a while.
  await world.until(async () => {
    const [found] = await world.postgres!.query(newest, [sessions])
    const latest = JSON.stringify(await world.logic.latest(sessions))
    const isOver = found!.count === groups.length && latest === before
    before = latest
    return isOver
  }, 3_000)
  await world.postgres!.query('VACUUM ANALYZE')
}

const inLanguages: readonly Searcher[] = [
  { name: 'English', uid: member, shape: team, queries: queriesOf(words) },
  { name: 'Chinese', uid: 'li', shape: chineseGroups, queries: queriesOf(chineseWords) }
]

const searchers: readonly Searcher[] = [
  ...inLanguages,
  { name: 'all groups', uid: 'auditor', shape: auditor, queries: queriesOf(words) },
  {
    name: 'shop',
    uid: 'shop',
    shape: shopWithOrder,
    queries: { 'a common word': ['shipped', 20], 'one order': ['order A7351902', 1] }
  },
  { name: 'market', uid: 'market', shape: market, queries: { 'an absent word': [words.absent, 0] } }
]

async function indexSize(world: World): Promise<{ bytes: number; messages: number }> {
  const text = await (await fetch(`http://127.0.0.1:${world.ports.monitorPort}/metrics`)).text()
  const sumOf = (name: string): number =>
    [...text.matchAll(new RegExp(`^\\w*${name}\\S* (\\S+)$`, 'gm'))].reduce(
      (sum, [, value]) => sum + Number(value),
      0
    )
  return { bytes: sumOf('search_index_\\w+_bytes'), messages: sumOf('search_indexed_messages') }
}

/** Searches for a word that no message has, which indexes the whole account. */
function firstSearch({ name, uid, shape }: Searcher): Operation {
  return {
    name: `first search, ${name}`,
    via: 'SDK',
    unit: 'search',
    async prepare(world) {
      await world.once(shape)
      await restart(world)
      const client = await world.device(uid)
      return async () => {
        exactly(0, (await client.search(words.absent)).messages.length)
        const { bytes, messages } = await indexSize(world)
        if (messages > 0) note(`  ${messages} messages, ${Math.round(bytes / messages)} bytes each`)
        await client.close()
        return 1
      }
    }
  }
}

/**
 * Like `repeated`, after enough calls for the JIT compiler. Otherwise the operation that follows a
 * restart would run mostly in the interpreter, and the others would not.
 */
function warmed(name: string, callOf: (world: World) => Promise<() => unknown>): Operation {
  return repeated(name, 'LogicClient', async world => {
    const call = await callOf(world)
    await world.once(async () => {
      for (let i = 0; i < 5 * world.calls; i++) await call()
    }, callOf)
    return call
  })
}

function laterSearches({ name, uid, shape, queries }: Searcher, inArchive: boolean): Operation[] {
  return Object.entries(queries).map(([kind, [text, results]]) => ({
    ...warmed(`search for ${kind}, ${name}`, async world => {
      await world.once(shape)
      if (inArchive) await world.once(expireAll)
      await world.once(() => world.logic.search(uid, words.absent), `indexed ${uid}`)
      return async () => {
        const { messages, partial } = await world.logic.search(uid, text)
        exactly(results, partial ? Number.NaN : messages.length)
      }
    }),
    ...(inArchive && { name: `search for ${kind}, ${name}${inArchiveSuffix}`, needsArchive: true })
  }))
}

export const searchOperations: Operation[] = [
  ...searchers.flatMap(searcher => [firstSearch(searcher), ...laterSearches(searcher, false)]),
  // The reference: an indexed search should cost at most three times as much.
  warmed('page of history, beside the searches', async world => {
    const before = 100 + world.random.below((await world.once(team)).inGeneral - 100)
    return () => world.logic.historyBefore(member, { group: general }, before, 50)
  }),
  ...inLanguages.flatMap(searcher => laterSearches(searcher, true))
].map(operation => ({ ...operation, needsNoTeam: true }))
