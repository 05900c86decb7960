import { isInShare, p2pSession } from '@ringset/protocol'
import { type Cursor, type Packet, workOf } from '@ringset/protocol/packets'
import { codeOf } from '@ringset/test/support/codes.ts'
import { entryOf, route } from '@ringset/test/support/router-entries.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import { appendPayload, RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'
import { writeCommand } from './router-machine.ts'

const leader = 'router/s1/1'
const follower = 'router/s1/2'

describe('reads', () => {
  const world = new RouterWorld(oneSetTable(), ['s1'], { limits: { pageBytes: 2_000 } })
  for (let i = 1; i <= 30; i++) world.append(leader, 'ann', 'bob', i, `text ${i}`)
  for (let i = 1; i <= 3; i++) world.append(leader, 'cid', 'ann', i)
  const session = p2pSession('ann', 'bob')
  const bob = route({ deviceId: 'tablet' })
  world.register(leader, 'bob', bob)

  it('LOOKUP returns the routes of each user', () => {
    const answer = world.ask(leader, 'LOOKUP', { uids: ['bob', 'ann'] }, world.routedBy('bob'))
    expect(answer.payload).toEqual({
      users: [
        { uid: 'bob', routes: [bob], bannedSinceMs: 0, notBeforeMs: 0, changes: 0 },
        { uid: 'ann', routes: [], bannedSinceMs: 0, notBeforeMs: 0, changes: 0 }
      ]
    })
    expect(codeOf(world.ask(leader, 'LOOKUP', { uids: [] }, world.routedBy('bob')))).toBe(
      'BAD_PACKET'
    )
    expect(codeOf(world.ask(follower, 'LOOKUP', { uids: ['bob'] }, world.routedBy('bob')))).toBe(
      'NOT_LEADER'
    )
  })

  it('LATEST returns the newest msgid, 0 for an unknown session', () => {
    const unknown = p2pSession('ann', 'nobody')
    const answer = world.ask(
      leader,
      'LATEST',
      { sessions: [session, unknown] },
      world.sessionHeader('ann', 'bob')
    )
    expect(answer.payload).toEqual({
      cursors: [
        { session, msgid: 30 },
        { session: unknown, msgid: 0 }
      ]
    })
  })

  const history = (uid: string, from: number, limit: number) => {
    const range = { uid, session, from, limit, copy: false }
    return world.ask(leader, 'HISTORY_READ', range, world.sessionHeader('ann', 'bob'))
  }

  it('HISTORY_READ returns a bounded run of messages to members only', () => {
    const page = history('bob', 3, 2)
    expect(page.payload).toMatchObject({
      session,
      first: 1,
      latest: 30,
      messages: [{ msgid: 3 }, { msgid: 4 }],
      stale: false
    })
    const bounded = history('ann', 1, 1_000) as Packet<'HISTORY_READ_OK'>
    expect(bounded.payload.messages.length).toBeGreaterThan(5)
    expect(bounded.payload.messages.length).toBeLessThan(12)
    expect(codeOf(history('eve', 1, 10))).toBe('FORBIDDEN')
    expect(codeOf(history('e\nve', 1, 10))).toBe('BAD_UID')
    expect((history('ann', 31, 10) as Packet<'HISTORY_READ_OK'>).payload.messages).toEqual([])
  })

  const sync = (share: number, cursors: Cursor[], fromNewest = false) => {
    const payload = { uid: 'ann', share, cursors, fromNewest, position: undefined, skip: 0 }
    const answer = world.ask(leader, 'SYNC', payload, world.routedBy('ann'))
    return answer.payload as Packet<'SYNC_OK'>['payload']
  }

  it('SYNC sends the missing messages, page by page, until none is missing', () => {
    const held = new Map<string, number>()
    let rounds = 0
    for (let more = true; more; rounds++) {
      const cursors = [...held].map(([one, msgid]) => ({ session: one, msgid }))
      const answer = sync(1, cursors)
      more = answer.more
      for (const { session: one, messages } of answer.pages) {
        for (const { msgid } of messages) {
          expect(msgid).toBe((held.get(one) ?? 0) + 1)
          held.set(one, msgid)
        }
      }
    }
    expect(held).toEqual(
      new Map([
        [session, 30],
        [p2pSession('ann', 'cid'), 3]
      ])
    )
    expect(rounds).toBeGreaterThan(2)
  })

  it('SYNC examines a limited number of sessions, and continues after them', () => {
    const peers = Array.from({ length: 4_000 }, (_, i) => `fan-${i}`)
    for (const peer of peers) {
      world.post(
        leader,
        'APPEND',
        appendPayload('star', peer, 1),
        world.sessionHeader('star', peer)
      )
    }
    world.settle()
    const cursors = peers.slice(1).map(peer => ({ session: p2pSession('star', peer), msgid: 1 }))
    const part = (skip: number) => {
      const device = { uid: 'star', share: 1, fromNewest: false, position: undefined }
      const payload = { ...device, cursors, skip }
      return (world.ask(leader, 'SYNC', payload, world.routedBy('star')) as Packet<'SYNC_OK'>)
        .payload
    }
    const first = part(0)
    expect(first.next).toBeGreaterThan(2_000)
    expect(first.costBytes).toBeCloseTo(131_072, -3)
    const second = part(first.next)
    expect(second).toMatchObject({ more: false, next: 0 })
    const unknown = p2pSession('star', 'fan-0')
    expect([...first.pages, ...second.pages]).toMatchObject([{ session: unknown }])
  })

  it('state their work, which grows with the rows, and so do commands', () => {
    const read = (limit: number) => {
      const range = { uid: 'bob', session, from: 1, limit, copy: false }
      return workOf(world.ask(leader, 'HISTORY_READ', range, world.sessionHeader('ann', 'bob')))
    }
    expect(read(1)).toBeLessThanOrEqual(256)
    expect(read(10)).toBeGreaterThan(read(1))
    expect(workOf(world.append(leader, 'fay', 'gus', 1))).toBeGreaterThan(512)
    expect(workOf(world.append(follower, 'fay', 'gus', 2))).toBe(0)
  })

  it('SYNC includes unreported sessions of the requested share', () => {
    const both = [session, p2pSession('ann', 'cid')]
    const shares = [2, 3].map(share => sync(share, []).pages.map(page => page.session))
    expect(shares).toEqual([2, 3].map(share => both.filter(one => isInShare(share, one))))
    expect(shares.flat()).toHaveLength(2)
  })

  it('SYNC names the newest message of sessions that a new device does not have', () => {
    const other = p2pSession('ann', 'cid')
    const start = { session: other, first: 4, latest: 3, messages: [] }
    const held = { session, latest: 30, messages: [{ msgid: 30 }] }
    expect(sync(1, [{ session, msgid: 29 }], true)).toMatchObject({ pages: [held, start] })
    expect(sync(0, [{ session: other, msgid: 0 }], true)).toMatchObject({
      pages: [start],
      more: false
    })
  })

  it('SYNC compares only the reported sessions unless all are, and never moves back', () => {
    expect(sync(0, [{ session, msgid: 29 }])).toMatchObject({
      pages: [{ session, messages: [{ msgid: 30 }] }],
      more: false
    })
    expect(sync(0, [{ session, msgid: 31 }])).toMatchObject({ pages: [], more: false })
    const foreign = [
      { session: p2pSession('bob', 'cid'), msgid: 0 },
      { session: 'nonsense', msgid: 0 }
    ]
    expect(sync(0, foreign)).toMatchObject({ pages: [], more: false })
    const eve = {
      uid: 'eve',
      share: 1,
      cursors: [{ session, msgid: 0 }],
      fromNewest: false,
      position: undefined,
      skip: 0
    }
    const answer = world.ask(leader, 'SYNC', eve, world.routedBy('eve'))
    expect(answer.payload).toMatchObject({ pages: [], more: false })
  })

  it('reads of a turn share one confirmation, and are refused without it', () => {
    const { replica } = world.leader('s1')
    const confirms: ((confirmed: boolean) => void)[] = []
    const read = replica.read.bind(replica)
    replica.read = done => {
      confirms.push(done)
      return undefined
    }
    const asked = [1, 2, 3].map(() =>
      world.post(leader, 'LOOKUP', { uids: ['bob'] }, world.routedBy('bob'))
    )
    world.settle()
    expect(confirms).toHaveLength(1)
    expect(() => world.answer(asked[0]!)).toThrow('no answer')
    confirms[0]!(false)
    world.settle()
    expect(asked.map(one => codeOf(world.answer(one)))).toEqual(Array(3).fill('NO_LEADER'))
    replica.read = read
  })
})

/**
 * A leader whose clock advances by 1 ms at each reading: a time slice ends after a few readings.
 */
function busy() {
  const world = new RouterWorld(oneSetTable(), ['s1'])
  for (let i = 1; i <= 3; i++) world.append(leader, 'ann', 'bob', i)
  const { env, router } = world.leader('s1')
  env.take()
  env.flushesIn.length = 0
  env.nowMs = () => ++env.now
  const invented = Array.from({ length: 500 }, (_, i) => ({
    session: p2pSession('ann', `nobody-${i}`),
    msgid: 0
  }))
  const lookUp = () => world.post(leader, 'LOOKUP', { uids: ['bob'] }, world.routedBy('bob'))
  const sync = (deadlineMs = 0) => {
    const cursors = [...invented, { session: p2pSession('ann', 'bob'), msgid: 2 }]
    const payload = {
      uid: 'ann',
      share: 1,
      cursors,
      fromNewest: false,
      position: undefined,
      skip: 0
    }
    return world.post(leader, 'SYNC', payload, { ...world.routedBy('ann'), deadlineMs })
  }
  /** Runs one more turn, and returns its responses. */
  const turn = (): Packet[] => {
    env.nowMs()
    router.flush()
    return env.take().map(sent => sent.packet)
  }
  const turns = (count: number): Packet[] => Array.from({ length: count }, turn).flat()
  return { world, env, lookUp, sync, turn, turns }
}

describe('long reads', () => {
  it('are answered in order, some at a time', () => {
    const { env, lookUp, turn, turns } = busy()
    const asked = Array.from({ length: 20 }, lookUp)
    const first = turn()
    expect(first.length).toBeGreaterThan(0)
    expect(first.length).toBeLessThan(10)
    expect(env.flushesIn).toEqual([2])
    const answers = [...first, ...turns(20)]
    expect(answers.map(({ sequence }) => sequence)).toEqual(asked)
    expect(new Set(answers.map(({ kind }) => kind))).toEqual(new Set(['LOOKUP_OK']))
    const wakes = env.flushesIn.length
    turn()
    expect(env.flushesIn).toHaveLength(wakes)
  })

  it('leave half of the time to other work', () => {
    const { env, lookUp, turn } = busy()
    for (let i = 0; i < 20; i++) lookUp()
    const running = env.nowMs
    expect(turn().length).toBeGreaterThan(0)
    env.nowMs = () => env.now
    expect(turn()).toEqual([])
    env.now += env.flushesIn[0]!
    env.nowMs = running
    expect(turn().length).toBeGreaterThan(0)
  })

  it('do not delay the reads after them, and miss nothing', () => {
    const { lookUp, sync, turns } = busy()
    const long = sync()
    const short = lookUp()
    expect(turns(3).map(({ sequence }) => sequence)).toEqual([short])
    const answers = turns(500)
    expect(answers.map(({ sequence }) => sequence)).toEqual([long])
    expect(answers[0]!.payload).toMatchObject({
      pages: [{ session: p2pSession('ann', 'bob'), messages: [{ msgid: 3 }] }],
      more: false
    })
  })

  it.each([
    ['another replica leads', 2, 'NOT_LEADER'],
    ['there is no leader', 0, 'NO_LEADER'],
    ['this replica leads in another term', 1, 'NO_LEADER']
  ])('are refused once %s', (_, next, code) => {
    const { world, lookUp, sync, turn, turns } = busy()
    const asked = [sync(), ...Array.from({ length: 20 }, lookUp)]
    const before = turn()
    world.groups.get('s1')!.lead(next)
    const after = turns(20).filter(({ kind }) => kind === 'ERROR')
    expect(before.length + after.length).toBe(asked.length)
    expect(new Set(after.map(codeOf))).toEqual(new Set([code]))
  })

  it("are dropped after the caller's timeout", () => {
    const { env, lookUp, sync, turn, turns } = busy()
    sync(200)
    turn()
    const now = env.now
    env.now = now + 200
    const short = lookUp()
    expect(turns(500).map(({ sequence }) => sequence)).toEqual([short])
  })

  it('are refused once the slot leaves', () => {
    const { world, sync, turn, turns } = busy()
    sync()
    expect(turn()).toEqual([])
    const group = world.groups.get('s1')!
    const slot = world.routedBy('ann').slot!
    const seal = entryOf(w =>
      writeCommand(w, 'slotStep', { step: 'seal', slot, move: 5, epoch: 0 })
    )
    group.log.push({ term: group.term, data: seal })
    expect(turns(2).map(codeOf)).toEqual(['SLOT_SEALED'])
  })
})

describe('a long page', () => {
  it('is read in steps, and ends with the message that was the latest at its start', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    const header = world.sessionHeader('ann', 'bob')
    const send = (id: number) =>
      world.post(leader, 'APPEND', appendPayload('ann', 'bob', id), header)
    for (let id = 1; id <= 300; id++) send(id)
    world.settle()
    const { env, router } = world.leader('s1')
    // Each step takes a whole slice.
    let runningMs = 0
    env.runningMs = () => runningMs++
    const range = {
      uid: 'bob',
      session: p2pSession('ann', 'bob'),
      from: 1,
      limit: 999,
      copy: false
    }
    const read = world.post(leader, 'HISTORY_READ', range, header)
    router.flush()
    expect(env.take().filter(({ packet }) => packet.sequence === read)).toEqual([])
    send(301)
    world.pass(200)
    const { latest, messages } = (world.answer(read) as Packet<'HISTORY_READ_OK'>).payload
    expect(latest).toBe(300)
    expect(messages.map(({ msgid }) => msgid)).toEqual(Array.from({ length: 300 }, (_, i) => i + 1))
  })
})
