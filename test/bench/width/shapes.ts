/* The accounts that the operations work on. Each grows with the size, and varies by the seed. */

import { hashValue } from '@ringset/base/encoding'
import type { AppendOptions } from '@ringset/sdk/backend'
import pMap from 'p-map'
import { range } from './operation.ts'
import type { World } from './world.ts'

/** The measured user of the team, who can read about half of its messages. */
export const member = 'u0'
export const people = range(200).map(i => `u${i}`)
/** The group of all `people`. */
export const general = 'general'
/** A frequent word, one in only the three oldest messages of `general`, and an unused one. */
export const words = { common: 'meeting', rare: 'zebrafish', absent: 'giraffe' }
/** The same in Chinese. The characters of all three are frequent. */
export const chineseWords = { common: '会议', rare: '斑马鱼', absent: '长颈鹿' }
export const customer = (i: number): string => `c${i}`

const yearMs = 365 * 86_400_000
const vocabularySize = 20_000
const importedAtOnce = 2_000

/** About 70 bytes of words whose frequencies follow Zipf's law. */
export function sentence({ random }: World): string {
  const word = (): string => {
    const rank = Math.floor(vocabularySize ** random.float())
    return rank === 40 ? words.common : (rank * 7_919).toString(36)
  }
  return Array.from({ length: 4 + random.below(17) }, word).join(' ')
}

/** 3,500 characters, the most frequent first. */
const alphabet = range(3_500).map(
  rank => '斑马鱼长颈鹿'[rank - 50] ?? String.fromCharCode(0x4e01 + 2 * rank)
)

/** Like `sentence`, in words of two characters, whose frequencies follow Zipf's law too. */
export function chinese({ random }: World): string {
  const character = (seed: number): string =>
    alphabet[Math.floor(alphabet.length ** (hashValue(seed) / 2 ** 32)) - 1]!
  const word = (): string => {
    const rank = Math.floor(vocabularySize ** random.float())
    return rank === 40 ? chineseWords.common : character(2 * rank) + character(2 * rank + 1)
  }
  return Array.from({ length: 4 + random.below(16) }, word).join('')
}

export interface History {
  /** The name of a group. A direct conversation has none. */
  readonly name?: string
  readonly members: string[]
  readonly count: number
  /** The text of each message. By default, a `sentence`. */
  readonly textOf?: (i: number) => string
}

/** Imports a year of messages. @returns the session. */
export async function importHistory(world: World, history: History): Promise<string> {
  const { name, members, count } = history
  const { textOf = i => (name === general && i < 3 ? words.rare : sentence(world)) } = history
  const place = { source: 'width', id: name ?? members.join('-') }
  const { session } = await world.api.HTTP.importConversation({ ...place, name, members })
  const firstMs = Date.now() - yearMs
  for (let done = 0; done < count; done += importedAtOnce) {
    const messages = range(Math.min(importedAtOnce, count - done)).map(i => ({
      position: done + i + 1,
      from: members[world.random.below(members.length)]!,
      atMs: firstMs + Math.floor(((done + i) / count) * 0.99 * yearMs),
      text: textOf(done + i)
    }))
    const last = done + importedAtOnce >= count
    // The request's type demands the lists that a message may omit.
    await world.api.HTTP.importMessages({ ...place, session, messages: messages as never, last })
  }
  return session
}

interface Team {
  /** The messages that `member` can read, and those of `general`. */
  readonly readable: number
  readonly inGeneral: number
  readonly groups: readonly History[]
}

/**
 * A team with long history: 30 % of the messages are in `general`, 40 % in 19 groups of 30, and
 * 30 % in direct conversations.
 */
export async function team(world: World): Promise<Team> {
  const { size, random } = world
  const pairs = Math.min(1_000, Math.ceil(size / 100))
  const groups = range(19).map(k => {
    const first = random.below(199)
    const members = range(30).map(i =>
      i === 0 && k < 9 ? member : people[1 + ((first + i) % 199)]!
    )
    return { name: `team${k}`, members, count: Math.ceil((0.4 * size) / 19) }
  })
  const direct = range(pairs).map(k => ({
    members: [people[k % 200]!, people[(k + 1 + Math.floor(k / 200)) % 200]!],
    count: Math.ceil((0.3 * size) / pairs)
  }))
  const inGeneral = Math.ceil(0.3 * size)
  const all = [{ name: general, members: people, count: inGeneral }, ...groups, ...direct]
  await pMap(people, uid => world.api.HTTP.updateProfile({ uid, name: uid }), { concurrency: 16 })
  await pMap(all, history => importHistory(world, history), { concurrency: 4 })
  const own = all.filter(({ members }) => members.includes(member))
  const readable = own.reduce((sum, { count }) => sum + count, 0)
  return { readable, inGeneral, groups: all.slice(0, groups.length + 1) }
}

/** The user `shop`, who has told each customer about an order. @returns the number of customers. */
export async function shop(world: World): Promise<number> {
  const count = Math.ceil(0.12 * world.size)
  await sendMany(world, count, i => ({ uid: 'shop', to: customer(i), body: `Order ${i} shipped` }))
  return count
}

/** The user `market`, who is in a group of three for each deal. @returns the number of groups. */
export async function market(world: World): Promise<number> {
  const count = Math.ceil(world.size / 100)
  const create = (i: number) => {
    const members = [`buyer${i}`, `seller${world.random.below(count / 10)}`]
    return world.api.HTTP.createGroup({ group: `deal${i}`, owner: 'market', members, exact: true })
  }
  await pMap(range(count), create, { concurrency: 16 })
  await sendMany(world, count, i => ({
    uid: `buyer${i}`,
    group: `deal${i}`,
    body: sentence(world)
  }))
  return count
}

/** The three kinds of account, with the user who has the most data in each. */
export const accounts: readonly {
  readonly name: string
  readonly uid: string
  readonly shape: (world: World) => Promise<unknown>
}[] = [
  { name: 'team', uid: member, shape: team },
  { name: 'shop', uid: 'shop', shape: shop },
  { name: 'market', uid: 'market', shape: market }
]

export async function sendMany(
  world: World,
  count: number,
  draft: (i: number) => AppendOptions
): Promise<number> {
  await world.logic.appendAll(range(count).map(draft))
  return count
}
