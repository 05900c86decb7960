import { groupSession, p2pSession } from '@ringset/protocol'
import { blankChange, messageKinds, type PayloadOf, plainHeader } from '@ringset/protocol/packets'
import { searchMessages, withOpenGroups } from '@ringset/sdk/internal/client'
import { expect, test } from 'vitest'
import type { Call } from '../../src/sdk/client/calls.ts'
import { far, GroupWorld, near } from '../support/group-world.ts'

const [ann, cid] = near
const [bob] = far
let ids = 1_000

function send(world: GroupWorld, uid: string, to: string, text: string): void {
  const session = p2pSession(uid, to)
  const message = { session, uid, deviceId: 'd', clientMsgId: ++ids, type: 0, header: undefined }
  world.get(world.homeKey(session), 'APPEND', { ...message, body: Buffer.from(text) })
}

function found(world: GroupWorld, uid: string, words: string, limit = 100): string[] {
  const texts: string[] = []
  let after = ''
  do {
    const page = world.get(uid, 'SEARCH', { uid, words, session: '', limit, after })
    texts.push(...page.results.map(({ message }) => message.body.toString()))
    after = page.next
  } while (after !== '')
  return texts
}

test('finds the messages of all conversations, the newest first, in pages of any size', () => {
  const world = new GroupWorld()
  world.change(ann, 'create', { uids: [bob] })
  for (let i = 0; i < 4; i++) {
    world.send(ann, `plan g${i}`)
    send(world, cid, bob, `plan c${i}`)
    send(world, bob, ann, i === 2 ? 'airplane' : `plan a${i}`)
    send(world, ann, cid, 'plan of others')
  }
  const expected = 'a3 c3 g3 c2 g2 a1 c1 g1 a0 c0 g0'.split(' ').map(name => `plan ${name}`)
  for (const limit of [1, 4, 100]) expect(found(world, bob, 'PLAN', limit)).toEqual(expected)
  const request = { uid: bob, words: 'plan', session: p2pSession(ann, cid), limit: 5, after: '' }
  expect(world.request(bob, 'SEARCH', request)).toBe('FORBIDDEN')
  expect(world.request(bob, 'SEARCH', { ...request, words: '?!' })).toBe('BAD_SEARCH')
})

test('follows edits, recalls, memberships, blocks and cleared messages', () => {
  const world = new GroupWorld()
  const amend = (kind: number, target: number | string, text = '') =>
    world.send(ann, text, { ...plainHeader, kind, target: target as number })
  world.change(ann, 'create')
  world.send(ann, 'word before')
  world.change(ann, 'add', { uids: [bob] })
  amend(messageKinds.edit, world.send(ann, 'word old'), 'word new')
  amend(messageKinds.recall, world.send(ann, 'word recalled'))
  const last = world.send(ann, 'word last')
  world.change(bob, 'leave')
  amend(messageKinds.edit, last, 'word secret')
  world.send(ann, 'word after')
  world.pass(2_000)
  expect(found(world, bob, 'word')).toEqual(['word last', 'word new'])
  expect([...found(world, bob, 'old'), ...found(world, bob, 'secret')]).toEqual([])

  const session = p2pSession(bob, cid)
  send(world, cid, bob, 'note cleared')
  send(world, cid, bob, 'note kept')
  const patch = { clearedTo: 1, blocked: true }
  world.get(bob, 'SETTINGS', { uid: bob, session, version: 0, patch })
  world.get(cid, 'RESTRICT', { uid: bob, session, version: 1, ...patch })
  send(world, cid, bob, 'note withheld')
  expect(found(world, bob, 'note')).toEqual(['note kept'])
  expect(found(world, cid, 'note')).toHaveLength(3)
})

/** Starts a search of Bob's, and returns a function that reads its response. */
function startSearch(world: GroupWorld, words: string) {
  const request = { uid: bob, words, session: '', limit: 10, after: '' }
  const sequence = world.post(world.leader('s2').endpoint, 'SEARCH', request, world.routedBy(bob))
  return () => {
    const { results, isPartial } = world.answer(sequence).payload as PayloadOf<'SEARCH_OK'>
    return { texts: results.map(({ message }) => message.body.toString()), isPartial }
  }
}

test('reflects what another set has acknowledged, although its copy lags', () => {
  const world = new GroupWorld()
  world.change(ann, 'create', { uids: [bob] })
  world.pass(500)
  const { env, endpoint } = world.leader('s1')
  const take = env.take.bind(env)
  const foundAfter = (write: () => unknown) => {
    const held: ReturnType<typeof take> = []
    env.take = () => take().filter(sent => sent.packet.kind !== 'CHANNEL' || !held.push(sent))
    write()
    const read = startSearch(world, 'word')
    world.pass(50)
    expect(held).not.toEqual([])
    env.take = take
    for (const { to, packet, epoch } of held) {
      world.nodes.get(to)!.router.onPacket(endpoint, { ...packet, epoch })
    }
    world.pass(50)
    return read()
  }
  const amend = (kind: number, text: string) => () =>
    world.send(bob, text, { ...plainHeader, kind, target: 2 })
  const complete = (...texts: string[]) => ({ texts, isPartial: false })
  expect(foundAfter(() => world.send(bob, 'word old'))).toEqual(complete('word old'))
  expect(foundAfter(amend(messageKinds.edit, 'word new'))).toEqual(complete('word new'))
  expect(foundAfter(amend(messageKinds.recall, ''))).toEqual(complete())
})

test('is partial while another set is down, and then waits for it only briefly', () => {
  const world = new GroupWorld()
  send(world, bob, far[1], 'word')
  const foundWithin = (ms: number) => {
    const read = startSearch(world, 'word')
    world.pass(ms)
    return read()
  }
  for (const id of [1, 2, 3]) world.cut.add(world.node('s1', id).endpoint)
  expect(foundWithin(1_200)).toEqual({ texts: ['word'], isPartial: true })
  expect(foundWithin(400)).toEqual({ texts: ['word'], isPartial: true })
  world.cut.clear()
  world.pass(12_000)
  expect(foundWithin(1_200)).toEqual({ texts: ['word'], isPartial: false })
})

test('shows of an open group only what the user could read by joining it', async () => {
  const world = new GroupWorld()
  const [other] = far.slice(1) as [string]
  const second = { uid: ann, session: groupSession(other) }
  const open = { joining: 'open', history: 'all', reading: 'anyone' } as const
  world.change(ann, 'create', { settings: open })
  world.get(other, 'GROUP_CHANGE', {
    ...second,
    id: 1,
    change: { ...blankChange, action: 'create', settings: open }
  })
  for (let i = 0; i < 3; i++) {
    world.send(ann, `plan g${i}`)
    const fields = { deviceId: 'd', clientMsgId: ++ids, type: 0, header: undefined }
    world.get(other, 'APPEND', { ...second, ...fields, body: Buffer.from(`plan o${i}`) })
    send(world, cid, bob, `plan c${i}`)
  }
  const call = (async (kind: 'SEARCH_OPEN', request: PayloadOf<'SEARCH_OPEN'>) =>
    world.get(
      world.homeKey(request.sessions?.[0] ?? groupSession(bob)),
      kind,
      request
    )) as unknown as Call
  const foundBy = async (limit: number, openGroups = [world.name, other, 'missing']) => {
    const texts: string[] = []
    let after: string | undefined
    do {
      const range = { openGroups, limit, after }
      const page = await searchMessages(withOpenGroups(call, range, {}), bob, 'plan', range)
      expect(page.partial).toBe(false)
      texts.push(...page.messages.map(({ text }) => text.slice(5)))
      after = page.next
    } while (after)
    return texts.join(' ')
  }
  for (const limit of [1, 4, 100]) expect(await foundBy(limit)).toBe('c2 o2 g2 c1 o1 g1 c0 o0 g0')

  const named = { in: { group: world.name } }
  const visited = await searchMessages(withOpenGroups(call, named, {}), bob, 'plan', named)
  expect(visited.messages.map(({ text }) => text)).toEqual(['plan g2', 'plan g1', 'plan g0'])

  const inNamed = (group: string) =>
    searchMessages(withOpenGroups(call, {}, {}), bob, 'absent', { in: { group } })
  await expect(inNamed(far[2])).rejects.toThrow('GROUP_NOT_FOUND')
  world.change(ann, 'update', { settings: { reading: 'members' } })
  await expect(inNamed(world.name)).rejects.toThrow('NOT_MEMBER')
  world.change(ann, 'update', { settings: open })

  const inGroup = async () => (await foundBy(100, [world.name])).includes('g')
  for (const settings of [
    { history: 'joined' },
    { reading: 'members' },
    { joining: 'approval' },
    { joining: 'closed' },
    { status: 'archived' }
  ] as const) {
    expect(world.change(ann, 'update', { settings })).toBe('changed')
    expect(await inGroup()).toBe(false)
    world.change(ann, 'update', { settings: { status: 'active' } })
    world.change(ann, 'update', { settings: open })
  }
  world.change(bob, 'join')
  const ofNewMember = startSearch(world, 'g2')
  world.pass(500)
  expect(ofNewMember()).toEqual({ texts: ['plan g2'], isPartial: false })
  expect(await foundBy(100, [world.name])).toBe('c2 g2 c1 g1 c0 g0')
  world.change(ann, 'remove', { uids: [bob] })
  world.send(ann, 'plan secret')
  expect(await foundBy(100, [world.name])).not.toContain('secret')
  expect((await inNamed(world.name)).messages).toEqual([])
})
