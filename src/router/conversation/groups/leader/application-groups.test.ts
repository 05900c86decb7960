import { groupSession, routingKeyOf } from '@ringset/protocol'
import { blankChange } from '@ringset/protocol/packets'
import { far, GroupWorld, near } from '@ringset/test/support/group-world.ts'
import { describe, expect, it } from 'vitest'

const [shop, ann] = near
const [bob, eve] = far

function asBackEnd<T>(made: GroupWorld, work: () => T): T {
  made.caller = 'client/a'
  const result = work()
  made.caller = 'logic/l1'
  return result
}

const originOf = (made: GroupWorld): unknown =>
  made.request(routingKeyOf(made.session), 'GROUP_ORIGIN', { uid: bob, session: made.session })

describe("a back end's creation of a group", () => {
  it.each([
    ['other members', [shop, bob]],
    ['some of its members', [eve, bob]]
  ])("is refused if a user's group has that name and %s", (_, uids) => {
    const made = new GroupWorld()
    made.change(eve, 'create', { uids: [bob, ann] })
    expect(asBackEnd(made, () => made.change('', 'create', { uids }))).toBe('GROUP_NAME_TAKEN')
    expect(made.change(ann, 'create')).toBe('GROUP_EXISTS')
    expect(originOf(made)).toEqual({ isTrusted: false })
  })

  it.each(['', shop])('recognizes the group that it has created as %j', uid => {
    const made = new GroupWorld()
    const create = (as: string, uids: string[]) =>
      asBackEnd(made, () => made.change(as, 'create', { uids }))
    expect(originOf(made)).toEqual({ isTrusted: false })
    expect(create(uid, [shop, bob])).toBe('changed')
    expect(originOf(made)).toEqual({ isTrusted: true })
    expect(create('', [shop, bob])).toBe('unchanged')
    expect(create('', [shop, ann])).toBe('GROUP_EXISTS')
  })

  it.each([
    ['Order-3', 'order-3'],
    ['order-3', 'Order-3']
  ])('is refused if %s exists and the new name is %s', (taken, wanted) => {
    const made = new GroupWorld()
    const change = { ...blankChange, action: 'create' as const, uids: [shop] }
    const create = (uid: string, name: string) =>
      made.request(name, 'GROUP_CHANGE', { uid, session: groupSession(name), id: 1, change })
    expect(create(eve, taken)).toMatchObject({ changed: true })
    expect(asBackEnd(made, () => create('', wanted))).toBe('GROUP_NAME_TAKEN')
  })
})

describe("a group's data", () => {
  const data = { state: 'paid', items: [1, 2] }

  it('is set only by a back end, and reaches the members in all sets', () => {
    const made = new GroupWorld()
    const update = (uid: string) => made.change(uid, 'update', { settings: { data } })
    expect(made.change(shop, 'create', { settings: { data } })).toBe('FORBIDDEN')
    made.change(shop, 'create', { uids: [ann, bob] })
    expect(update(shop)).toBe('FORBIDDEN')
    expect(asBackEnd(made, () => [update(''), update('')])).toEqual(['changed', 'unchanged'])
    made.change(shop, 'update', { settings: { slowMode: '10s' } })
    for (const uid of [ann, bob]) expect(made.listed(uid)?.group?.data).toEqual(data)
  })

  it('is hidden from outsiders and former members', () => {
    const made = new GroupWorld()
    const settings = { joining: 'open', data } as const
    asBackEnd(made, () => made.change('', 'create', { uids: [shop, bob], settings }))
    made.change(bob, 'leave')
    const shown = [shop, bob, eve].map(uid =>
      JSON.stringify([made.info(uid), made.listed(uid)?.group])
    )
    expect(shown.map(text => text.includes('paid'))).toEqual([true, false, false])
  })
})
