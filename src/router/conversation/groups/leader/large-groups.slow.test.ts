import { anyMember, blankChange, groupLimits, type Page } from '@ringset/protocol/packets'
import { far, GroupWorld, msgidsOf, near } from '@ringset/test/support/group-world.ts'
import { beforeAll, describe, expect, it } from 'vitest'
import { defaultRouterLimits } from '#kernel/limits.ts'

const [owner, admin, local] = near
const [bob, cid] = far
const uids = Array.from({ length: groupLimits.listedMembers + 200 }, (_, i) => `member-${i}`)

function add(made: GroupWorld, wanted: readonly string[]): string[] {
  const results = new Set<string>()
  for (let at = 0; at < wanted.length; at += groupLimits.changeUsers) {
    results.add(made.change(owner, 'add', { uids: wanted.slice(at, at + groupLimits.changeUsers) }))
  }
  return [...results]
}

const keysOf = (made: GroupWorld, setId: string, kind: string): string[] =>
  [...made.leader(setId).disk.rows.keys()].filter(key => key.includes(`/${kind}/`))

describe('a large group', () => {
  const made = new GroupWorld()
  const first = [owner, admin, local, bob, cid, 'news:bot']
  const small = groupLimits.listedMembers - first.length
  const search = (filter: Partial<typeof anyMember>): string[] =>
    made
      .members(bob, { filter: { ...anyMember, ...filter } })
      .flat()
      .sort()

  beforeAll(() => {
    made.change(owner, 'create', { uids: first })
    made.change(owner, 'role', { uids: [admin], role: 'admin' })
    for (const uid of [local, bob]) made.connect(uid)
  })

  it('lets a reader continue while it becomes large', () => {
    const { name, session } = made
    add(made, uids.slice(0, small))
    const page = made.get(name, 'GROUP_MEMBERS', { uid: bob, session, after: 0 })
    expect(add(made, uids.slice(small))).toEqual(['changed'])
    const rest = made.members(bob, { after: page.next }).flat()
    const read = [...page.members.map(({ uid }) => uid), ...rest]
    const before = new Set([...first, ...uids.slice(0, small)])
    expect(read.filter(uid => before.has(uid)).sort()).toEqual([...before].sort())
    for (const setId of ['s1', 's2']) expect(keysOf(made, setId, 'group-roster')).toEqual([])
  })

  it('is searched', () => {
    expect(search({ prefix: 'Member-519' })).toEqual(
      uids.filter(uid => uid.startsWith('member-519'))
    )
    expect(search({ only: 'admins' })).toEqual([owner, admin].sort())
    expect(search({ only: 'bots' })).toEqual(['news:bot'])
    expect(search({ uids: ['member-5', 'member-', 'ember-5'] })).toEqual(['member-5'])
  })

  it('has a new leader read only the rows of users who are online', () => {
    made.connect(cid)
    const { replica } = made.node('s2', 2)
    const getRow = replica.getRow.bind(replica)
    const read: string[] = []
    replica.getRow = key => {
      read.push(key)
      return getRow(key)
    }
    made.lead('s2', 2)
    const msgid = made.send(owner)
    for (const uid of [bob, cid]) expect(made.pushed(uid).flatMap(msgidsOf).at(-1)).toBe(msgid)
    expect(read.filter(key => key.includes('/presence/member-'))).toEqual([])
  })

  it.each([bob, local])('sends nothing to %s after the removal', uid => {
    made.change(admin, 'remove', { uids: [uid] })
    const removal = (made.send(owner, 'secret') as number) - 1
    expect(made.pushed(uid).flatMap(msgidsOf).at(-1)).toBe(removal)
    expect(made.listed(uid)).toMatchObject({ state: { latest: removal } })
    expect(made.send(uid)).toBe('NOT_MEMBER')
  })

  it('passes to its admin, in several turns', () => {
    const change = { ...blankChange, action: 'leave' } as const
    const request = { uid: owner, session: made.session, id: 9_000, change }
    made.post(made.leader('s1').endpoint, 'GROUP_CHANGE', request, made.routedBy(made.name))
    made.leader('s1').router.flush()
    expect(made.leader('s1').router.status().pendingCommands).toBe(0)
    made.pass(100)
    expect(made.info(cid)).toMatchObject({ owner: admin, memberCount: uids.length + 3 })
  })
})

it('a group becomes large in all copies by the threshold of its home', () => {
  const made = new GroupWorld({ limits: { largeGroupAbove: 2 } })
  made.change(owner, 'create', { uids: [bob] })
  expect(keysOf(made, 's2', 'group-bucket')).toEqual([])
  made.change(owner, 'add', { uids: [cid] })
  for (const setId of ['s1', 's2']) expect(keysOf(made, setId, 'group-roster')).toEqual([])
  expect(made.members(bob).flat().sort()).toEqual([owner, bob, cid].sort())
})

it('a large group with expired events moves to a new set, and leaves no row in the old one', () => {
  const retention = { ...defaultRouterLimits.retention, graceMs: 0, maxCount: 2 }
  const made = new GroupWorld({ limits: { retention } })
  const { session, name } = made
  const nearby = (uid: string): boolean => made.view.owner(made.view.slotOf(uid))!.setId === 's1'
  const locals = Array.from({ length: 11_000 }, (_, i) => `member-${i}`).filter(nearby)
  made.change(owner, 'create')
  expect(add(made, locals)).toEqual(['changed'])
  made.change(owner, 'remove', { uids: [locals[0]!] })
  for (const uid of locals.slice(1, 6)) made.send(uid)
  made.pass(5_000)
  expect((made.history(owner) as Page).first).toBeGreaterThan(20)

  made.change(owner, 'add', { uids: [bob] })
  made.pass(3_000)
  const atCopy = made.get(bob, 'GROUP_MEMBERS', { uid: bob, session, after: 0 })
  expect(atCopy).toEqual(made.get(name, 'GROUP_MEMBERS', { uid: bob, session, after: 0 }))
  made.connect(bob)
  const msgid = made.send(locals[1]!)
  expect(made.pushed(bob).flatMap(msgidsOf)).toContain(msgid)
  expect(made.send(bob)).toEqual(expect.any(Number))
  expect(keysOf(made, 's2', 'group-activity')).not.toEqual([])

  made.move(bob, 's1')
  made.pass(15_000)
  for (const kind of ['group-bucket', 'group-activity', 'group-info', 'replaced-bucket']) {
    expect(keysOf(made, 's2', kind), kind).toEqual([])
  }

  made.move(name, 's2')
  expect(made.send(locals[0]!)).toBe('NOT_MEMBER')
  expect(made.send(locals[1]!)).toEqual(expect.any(Number))
  made.pass(1_000)
  expect(made.members(bob).flat().sort()).toEqual([owner, bob, ...locals.slice(1)].sort())
  const [home] = keysOf(made, 's2', 'group-home')
  expect(made.leader('s2').disk.rows.get(home!)!.at(-1)).toBe(made.view.epoch)
})
