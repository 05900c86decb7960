import { botSuffix } from '@ringset/protocol'
import { plainHeader } from '@ringset/protocol/packets'
import { far, GroupWorld, msgidsOf, near } from '@ringset/test/support/group-world.ts'
import { expect, test } from 'vitest'

const [ann, amy] = near
const [bob] = far
const open = { joining: 'open', history: 'all', reading: 'anyone' } as const

/** The root of a thread is message 2, and its reply is message 3. */
function openGroup() {
  const world = new GroupWorld()
  world.change(ann, 'create', { settings: open })
  world.send(ann)
  world.send(ann, 'reply', { ...plainHeader, thread: { root: 2, broadcast: false, author: '' } })
  const readsOf = (uid: string) => {
    const of = { uid, session: world.session }
    const thread = { ...of, root: 2, msgid: 0, backward: false, limit: 10 }
    return [
      world.history(uid),
      world.request(world.name, 'THREAD', thread),
      world.request(world.name, 'PINS', of),
      world.request(world.name, 'REACTIONS', { ...of, msgid: 2, emoji: '👍' })
    ]
  }
  return { world, readsOf }
}
const refused = Array(4).fill('NOT_MEMBER')

test.for([amy, bob])('%s reads an open group without joining it, and cannot write', uid => {
  const { world, readsOf } = openGroup()
  expect(readsOf(uid)).toMatchObject([
    { messages: [{ msgid: 1 }, { msgid: 2, header: { replies: { count: 1 } } }, { msgid: 3 }] },
    { page: { messages: [{ msgid: 2 }, { msgid: 3 }] }, state: { following: false } },
    { msgids: [] },
    { uids: [] }
  ])
  expect(world.send(uid)).toBe('NOT_MEMBER')
  expect([world.listed(uid), world.catchUp(uid)]).toEqual([undefined, []])
})

test.for([
  { history: 'joined' },
  { reading: 'members' },
  { joining: 'approval' },
  { joining: 'closed' },
  { status: 'archived' }
] as const)('a group with %j has no visitors', settings => {
  const { world, readsOf } = openGroup()
  world.change(ann, 'update', { settings })
  for (const uid of [amy, bob]) expect(readsOf(uid)).toEqual(refused)
})

test('a bot is no visitor, and a removed user reads nothing new', () => {
  const { world, readsOf } = openGroup()
  expect(readsOf(`helper${botSuffix}`)).toEqual(refused)
  world.change(bob, 'join')
  world.change(ann, 'remove', { uids: [bob] })
  world.send(ann, 'later')
  const [history, ...others] = readsOf(bob)
  expect(msgidsOf(history as Parameters<typeof msgidsOf>[0])).toEqual([1, 2, 3, 4, 5])
  expect(others).toEqual(refused.slice(1))
})

test('the copy of a group admits no visitor', () => {
  const { world } = openGroup()
  world.change(far[1], 'join')
  expect(msgidsOf(world.history(bob, true))).toEqual([])
  expect(world.request(bob, 'PINS', { uid: bob, session: world.session })).toBe('NOT_MEMBER')
})
