import { Prng, RingsetError } from '@ringset/base'
import { OutboxWorld } from '@ringset/test/support/outbox-world.ts'
import { pick } from '@ringset/test/support/random-cases.ts'
import { repetitions, testSeed } from '@ringset/test/support/seed.ts'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import type { OutboxMessage } from './outbox-api.ts'

const sessions = ['group/a', 'group/b'] as const
const [a, b] = sessions
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms)
const message = (session: string, text: string, file?: string): OutboxMessage => ({
  kind: 'message',
  session,
  content: { text },
  files: file ? [{ id: file, name: file }] : undefined
})

let world: OutboxWorld
const texts = (session: string) =>
  world.messagesOf(session).map(({ content, recalled }) => (recalled ? 'recalled' : content.text))

beforeEach(() => {
  vi.useFakeTimers()
  world = new OutboxWorld(new Prng(1))
})
afterEach(() => {
  for (const tab of world.tabs) tab.close()
  vi.useRealTimers()
})

it("finishes a closed tab's upload in its place, and holds up no other conversation", async () => {
  const [first, second] = [world.openTab(), world.openTab()]
  world.slowFiles.add('plan')
  first.outbox.add(message(a, 'file', 'plan'))
  second.outbox.add(message(a, 'after it'))
  second.outbox.add(message(b, 'elsewhere'))
  await pass(60_000)
  expect([texts(a), texts(b)]).toEqual([[], ['elsewhere']])
  first.close()
  world.slowFiles.clear()
  await pass(60_000)
  expect(texts(a)).toEqual(['file', 'after it'])
})

it.each([
  ['down', []],
  ['loses requests', ['recalled']],
  ['loses responses', ['recalled']]
] as const)('takes back a message while the link is %s', async (link, expected) => {
  world.setLink(link)
  const { outbox } = world.openTab()
  const id = outbox.add(message(a, 'oops'))
  await pass(6_000)
  outbox.remove(id)
  expect([outbox.entries, outbox.size]).toEqual([[], expected.length])
  world.setLink('up')
  await pass(60_000)
  expect(texts(a)).toEqual(expected)
  expect(world.messagesOf(a)[0]?.sent.text === 'oops').toBe(link === 'loses responses')
  expect([...world.values.values()].join()).not.toContain('oops')
})

it('edits and recalls a waiting message that was sent before the user confirmed', async () => {
  world.setLink('down')
  const [first, second] = [world.openTab(), world.openTab()]
  const ids = ['typo', 'oops'].map(text => first.outbox.add(message(a, text)))
  world.setLink('up')
  await pass(60_000)
  expect(second.outbox.revise(ids[0]!, { text: 'fixed' })).toBe(true)
  expect(second.outbox.remove(ids[1]!)).toBe(true)
  await pass(60_000)
  expect(texts(a)).toEqual(['fixed', 'recalled'])
})

it.each([
  ['edit', 'new', ['new']],
  ['edit', 'forbidden', []],
  ['recall', '', []]
] as const)('forwards after an earlier %s (%s) of the original', async (kind, text, expected) => {
  const original = { session: a, msgid: world.append(a, 'key', { text: 'old' }).msgid }
  const { outbox } = world.openTab()
  world.slowFiles.add('plan')
  outbox.add(message(a, 'file', 'plan'))
  outbox.add({ kind, ...original, text })
  outbox.add({ kind: 'forward', session: b, original })
  await pass(60_000)
  world.slowFiles.clear()
  await pass(60_000)
  expect(texts(b)).toEqual(expected)
  expect(outbox.entries.some(one => one.kind === 'forward' && one.error)).toBe(text !== 'new')
})

it('keeps a refused message for a retry, and sends the next one', async () => {
  const { outbox } = world.openTab()
  const [id] = ['forbidden', 'next'].map(text => outbox.add(message(a, text)))
  await pass(60_000)
  expect(outbox.entries).toMatchObject([{ id, isTried: false, error: { code: 'MESSAGE_REFUSED' } }])
  outbox.revise(id!, { text: 'allowed' })
  await pass(60_000)
  expect(texts(a)).toEqual(['next', 'allowed'])
})

it.each([
  ['TOKEN_REVOKED', 0],
  ['TOKEN_EXPIRED', 1]
] as const)('after %s keeps %i entries', (code, size) => {
  world.setLink('down')
  const tab = world.openTab()
  tab.outbox.add(message(a, 'secret'))
  tab.setState('closed', new RingsetError(code))
  expect(world.values.size).toBe(size)
})

const seeds = Array.from(
  { length: repetitions({ usual: 40, explore: 1_000 }) },
  (_, i) => testSeed() * 10_000 + i
)

it.each(seeds)('does each thing once and in order, with seed %i', async seed => {
  const random = new Prng(seed)
  world = new OutboxWorld(random)
  /** What the user wants of each message, by id. */
  const wanted = new Map<string, { session: string; text: string; isRemoved?: boolean }>()
  const order: string[] = []
  /** For each forward, the number of its original's edits that were made before it. */
  const forwards = new Map<string, number>()
  const original = { session: a, msgid: world.append(a, 'original', { text: '0' }).msgid }
  const target = world.append(b, 'target', { text: 'target' }).msgid
  world.effects.length = 0
  let edits = 0
  /** The texts that the user has taken back, with the number of transmissions until then. */
  const withdrawn = new Map<string, number>()
  for (let step = 0; step < 60; step++) {
    const tab = world.tabs.size > 0 ? pick(random, [...world.tabs]) : world.openTab()
    const { outbox } = tab
    const session = pick(random, sessions)
    const shown = outbox.entries.filter(({ id }) => wanted.get(id) && !wanted.get(id)!.isRemoved)
    const chosen = shown.length > 0 ? pick(random, shown).id : undefined
    const send = (file?: string): void => {
      const id = outbox.add(message(session, `text ${step}`, file))
      wanted.set(id, { session, text: `text ${step}` })
      order.push(`${session} ${id}`)
    }
    const actions = [
      () => send(),
      () => send(),
      () => send(`file ${step}`),
      () => {
        if (!chosen || !outbox.remove(chosen)) return
        wanted.get(chosen)!.isRemoved = true
        withdrawn.set(wanted.get(chosen)!.text, world.transmitted.length)
      },
      () => {
        if (chosen && outbox.revise(chosen, { text: `revised ${step}` }))
          wanted.get(chosen)!.text = `revised ${step}`
      },
      () => outbox.add({ kind: 'edit', ...original, text: `${++edits}` }),
      () => {
        const id = outbox.add({ kind: 'forward', session: b, original })
        forwards.set(id, edits)
        order.push(`${b} ${id}`)
      },
      () => {
        outbox.add({ kind: 'react', session: b, msgid: target, emoji: `e${step}` })
        order.push(`${b} e${step}`)
      },
      () => world.tabs.size < 3 && world.openTab(),
      () => tab.close(),
      () => world.setLink(pick(random, ['up', 'down', 'loses requests', 'loses responses'])),
      () => world.setLink('up')
    ]
    pick(random, actions)()
    await pass(pick(random, [0, 3, 30, 300, 4_000]))
  }
  world.setLink('up')
  const { outbox } = world.openTab()
  await pass(300_000)

  expect([outbox.entries, outbox.size]).toEqual([[], 0])
  const stored = new Map(sessions.flatMap(one => world.messagesOf(one)).map(one => [one.key, one]))
  for (const [id, { text, isRemoved }] of wanted) {
    if (isRemoved) expect(stored.get(id)?.recalled, text).not.toBe(false)
    else expect(stored.get(id), text).toMatchObject({ recalled: false, content: { text } })
  }
  // A removed text is transmitted again only to learn the msgid under which it is stored.
  for (const [text, count] of withdrawn)
    if (!world.transmitted.slice(0, count).includes(text))
      expect(world.transmitted).not.toContain(text)
  expect(stored.get('original')!.content.text).toBe(`${edits}`)
  for (const [id, before] of forwards)
    expect(Number(stored.get(id)!.content.text)).toBeGreaterThanOrEqual(before)
  for (const session of sessions) {
    const happened = (all: string[]) =>
      all.filter(one => one.startsWith(session) && world.effects.includes(one))
    expect(happened(world.effects)).toEqual(happened(order))
  }
})
