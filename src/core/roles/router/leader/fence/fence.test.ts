import { codeOf } from '@ringset/test/support/codes.ts'
import { twoSetTable, uidsOf } from '@ringset/test/support/router-table.ts'
import { RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'
import { p2pSession, parseSession } from '#protocol/session.ts'
import { compileTable } from '#protocol/table/compile-table.ts'

const table = twoSetTable()
const waitMs = 3_000
const [ann, bob] = uidsOf(table, 's1', 2) as [string, string]
const homeOf = (uid: string): string =>
  table.owner(table.slotOf(parseSession(p2pSession(ann, uid)).routingKey))!.setId
/** Users of s2. The session of Ann with the first has its home in s1, with the second in s2. */
const [guest, host] = ['s1', 's2'].map(setId => {
  return uidsOf(table, 's2', 20).find(uid => homeOf(uid) === setId)!
}) as [string, string]

class World extends RouterWorld {
  #ids = 0

  constructor() {
    super(table, ['s1', 's2'], { limits: { witnessWaitMs: waitMs } })
    this.pass(200)
  }

  /** Ann's message: its msgid, or the code of the error. */
  send(to: string): number | string | undefined {
    const { endpoint } = this.leader(to === host ? 's2' : 's1')
    const answer = this.append(endpoint, ann, to, ++this.#ids)
    return answer.kind === 'APPEND_OK' ? answer.payload.msgid : codeOf(answer)
  }

  get fence() {
    return this.leader('s1').router.status().fence
  }

  cutOff(setId: string): void {
    for (const replicaId of [1, 2, 3]) this.cut.add(`router/${setId}/${replicaId}`)
  }
}

describe('a set that has gone back in time', () => {
  it.each([
    ['sent', guest],
    ['received', host]
  ])('is fenced by the set with which it has exchanged one lost message: %s', (_, peer) => {
    const world = new World()
    world.send(peer)
    world.pass(2_000)
    const restore = world.snapshot('s1')
    world.send(peer)
    restore()
    expect(world.send(bob)).toBe('SET_UNAVAILABLE')
    expect(world.fence).toMatchObject({ witness: 's2' })
  })

  it('is fenced by the arbiters, and counts the messages that it lacks', () => {
    const world = new World()
    world.send(bob)
    const restore = world.snapshot('s1')
    for (const to of [guest, guest, guest, bob, bob]) world.send(to)
    world.pass(1_200)
    restore()
    expect(world.fence).toMatchObject({ witness: '', messages: 5, uncopied: 2 })
  })

  it('stays fenced under a leader that reaches no witness', () => {
    const world = new World()
    const restore = world.snapshot('s1')
    world.send(guest)
    restore()
    world.cutOff('s2')
    world.cut.add('arbiter/1')
    world.lead('s1', 2)
    world.pass(2 * waitMs)
    expect(world.send(bob)).toBe('SET_UNAVAILABLE')
  })

  it('serves without its witnesses, and sends them nothing before the first contact fences it', () => {
    const world = new World()
    const restore = world.snapshot('s1')
    world.send(guest)
    world.cutOff('s2')
    world.cut.add('arbiter/1')
    restore()
    expect(world.send(guest)).toBe('ROUTER_BEHIND')
    world.pass(waitMs)
    expect([world.send(guest), world.send(guest)]).toEqual([1, 2])
    world.carried = []
    world.cut.clear()
    world.pass(3_000)
    expect(world.send(guest)).toBe('SET_UNAVAILABLE')
    expect(world.carried.filter(({ packet }) => packet.kind === 'CHANNEL')).toEqual([])
  })

  it('serves again with its newest disks', () => {
    const world = new World()
    const restoreOlder = world.snapshot('s1')
    world.send(guest)
    world.pass(1_200)
    const restoreNewest = world.snapshot('s1')
    restoreOlder()
    world.pass(2_000)
    expect(world.fence).toBeDefined()
    restoreNewest()
    expect(world.send(guest)).toBe(2)
  })
})

describe('a healthy set', () => {
  it('does not wait for its witnesses after an ordinary election', () => {
    const world = new World()
    world.send(guest)
    world.pass(2 * waitMs + 100)
    world.cutOff('s2')
    world.cut.add('arbiter/1')
    world.lead('s1', 2)
    expect(world.send(bob)).toBe(1)
  })

  it('is not fenced by the marks in a restored backup', () => {
    const world = new World()
    const restore = world.snapshot('s1')
    world.send(guest)
    world.marks.clear()
    world.adopt(compileTable({ ...table.table!, clusterId: 'ba9876543210' }))
    world.lead('s2', 2)
    restore()
    expect(world.send(bob)).toBe(1)
  })
})
