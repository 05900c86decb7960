import { groupSession } from '@ringset/protocol'
import { summaryIn } from '@ringset/protocol/content'
import { blankChange, groupLimits } from '@ringset/protocol/packets'
import { GroupWorld, near } from '@ringset/test/support/group-world.ts'
import { route } from '@ringset/test/support/router-entries.ts'
import { uidsOf } from '@ringset/test/support/router-table.ts'
import { describe, expect, it } from 'vitest'

const [owner, bob, cid] = near

function create(world: GroupWorld, name: string, uids: string[]): void {
  const change = { ...blankChange, action: 'create', uids } as const
  world.get(name, 'GROUP_CHANGE', { uid: owner, session: groupSession(name), id: 1, change })
}

let clientMsgId = 10_000

/** Passes a message to the leader without running a turn. */
function post(world: GroupWorld, name: string): void {
  const sent = { uid: owner, deviceId: 'phone', clientMsgId: ++clientMsgId, type: 0 }
  const message = { ...sent, session: groupSession(name), body: Buffer.from('hi') }
  world.post(world.leader('s1').endpoint, 'APPEND', message, world.routedBy(name))
}

/** Runs `count` leader turns. For each, returns how many connections got a page, by session. */
function turnsOf(world: GroupWorld, count: number): Record<string, number>[] {
  const { router, env } = world.leader('s1')
  return Array.from({ length: count }, () => {
    router.flush()
    const served: Record<string, number> = {}
    for (const { packet } of env.take()) {
      for (const { page, connIds } of packet.kind === 'DELIVER' ? packet.payload.items : []) {
        served[page.session] = (served[page.session] ?? 0) + connIds.length
      }
    }
    return served
  })
}

describe('the groups of one leader', () => {
  it('take turns while a new leader looks up the members of a large one', () => {
    const world = new GroupWorld({ limits: { largeGroupAbove: 100 } })
    const crowd = uidsOf(world.view, 's1', 4_400).slice(near.length)
    world.change(owner, 'create')
    for (let at = 0; at < crowd.length; at += groupLimits.changeUsers) {
      world.change(owner, 'add', { uids: crowd.slice(at, at + groupLimits.changeUsers) })
    }
    for (const [i, uid] of [bob, ...crowd].entries()) {
      const payload = { uid, route: route({ connId: i + 1, transferId: 's1-t1' }), issuedAtMs: 1 }
      world.post(world.leader('s1').endpoint, 'REGISTER', payload, world.routedBy(uid))
    }
    create(world, cid, [bob])
    world.pass(6_000)
    world.lead('s1', 2)
    post(world, world.name)
    post(world, cid)
    const turns = turnsOf(world, 20)
    expect(turns.findIndex(served => served[groupSession(cid)] === 1)).toBeLessThan(3)
    const large = turns.flatMap(served => served[world.session] ?? [])
    expect(large.reduce((sum, count) => sum + count)).toBe(crowd.length)
    expect(Math.max(...large)).toBeLessThanOrEqual(4_096)
  })

  it.each([
    ['full', 4],
    ['full twice over', 1]
  ])('keep their digests when the cache is %s', (_, cachedListeners) => {
    const world = new GroupWorld({ limits: { largeGroupAbove: 2, cachedListeners } })
    world.change(owner, 'create', { uids: [bob, cid] })
    create(world, cid, [bob, cid])
    for (const uid of [bob, cid]) world.connect(uid)
    world.send(owner)
    world.report(bob, 'hidden')
    const first = world.send(owner) as number
    post(world, cid)
    world.pass(100)
    const second = world.send(owner) as number
    world.pass(8_000)
    const known = (uid: string) =>
      world
        .pushed(uid)
        .filter(({ session }) => session === world.session)
        .flatMap(({ messages }) => messages.flatMap(one => summaryIn(one)?.counted ?? one.msgid))
    for (const uid of [bob, cid])
      expect(known(uid)).toEqual(expect.arrayContaining([first, second]))
    expect(world.pushed(bob).some(({ session }) => session === groupSession(cid))).toBe(true)
  })
})
