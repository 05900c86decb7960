import { describe, expect, it } from 'vitest'
import { MapRows } from '../../../../test/support/map-rows.ts'
import {
  append,
  type CommandWriter,
  channelAcked,
  entryOf,
  entryTelling,
  entryWallMs,
  fill,
  homeSlot,
  importItems,
  ownAll,
  ownRange,
  raiseSequence,
  register,
  route,
  unregister
} from '../../../../test/support/router-entries.ts'
import { oneSetTable, twoSetTable, uidsOf } from '../../../../test/support/router-table.ts'
import { decodeMessage, encodeMessage } from '../../../protocol/content/stored-message.ts'
import { nextOrBreak } from '../../../protocol/eras.ts'
import { firstKeyId } from '../../../protocol/message-key.ts'
import { defaultWindow } from '../../../protocol/message-order.ts'
import { p2pSession } from '../../../protocol/session.ts'
import { slotOfKey } from '../../../protocol/table/slot-of.ts'
import type { SlotRange } from '../../../protocol/table/table.ts'
import { RouterMachine } from './router-machine.ts'
import { keyWindow } from './sessions/dedup.ts'
import { getMessage, putMessage, timelineRow } from './sessions/timelines.ts'

class Bench {
  readonly rows = new MapRows()
  readonly seen: string[] = []
  readonly queued: string[] = []
  readonly machine = new RouterMachine({
    appended: (row, msgid) => this.seen.push(`${row.session} ${msgid}`),
    queued: (targetSet, position) => this.queued.push(`${targetSet} ${position}`),
    registered() {},
    unregistered() {},
    changed() {},
    ended() {}
  })
  #index = 0

  apply(...commands: CommandWriter[]): unknown[] {
    return this.machine.apply(++this.#index, entryOf(...commands), this.rows)
  }

  tell(tenants: readonly SlotRange[], ...commands: CommandWriter[]): void {
    this.machine.apply(++this.#index, entryTelling(tenants, ...commands), this.rows)
  }

  body(slot: number, session: string, msgid: number): string | undefined {
    const row = getMessage(this.rows, slot, session, msgid)
    return row && decodeMessage(row).body.toString()
  }
}

const table = oneSetTable()
const session = p2pSession('ann', 'bob')
const slot = homeSlot(table, 'ann', 'bob')

function home(): Bench {
  const bench = new Bench()
  bench.apply(ownAll)
  return bench
}

describe('append', () => {
  it('assigns 1, 2, 3 … within and across entries and keeps the messages', () => {
    const bench = home()
    const results = bench.apply(
      append(table, { from: 'ann', to: 'bob', clientMsgId: 1 }),
      append(table, { from: 'bob', to: 'ann', clientMsgId: 1 })
    )
    expect(results).toEqual([
      { msgid: 1, duplicate: false, atMs: entryWallMs },
      { msgid: 2, duplicate: false, atMs: entryWallMs }
    ])
    expect(bench.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 2 }))).toEqual([
      { msgid: 3, duplicate: false, atMs: entryWallMs }
    ])
    expect([1, 2, 3].map(msgid => bench.body(slot, session, msgid))).toEqual([
      'ann 1',
      'bob 1',
      'ann 2'
    ])
    expect(bench.seen).toEqual([`${session} 1`, `${session} 2`, `${session} 3`])
    expect(decodeMessage(getMessage(bench.rows, slot, session, 3)!)).toMatchObject({
      msgid: 3,
      from: 'ann',
      deviceId: 'phone',
      clientMsgId: 2,
      type: 0,
      atMs: entryWallMs
    })
  })

  it('answers a repeated id with the first msgid, also after the caches are lost', () => {
    const bench = home()
    const one = append(table, { from: 'ann', to: 'bob', clientMsgId: 7 })
    bench.apply(one)
    bench.machine.reset()
    expect(bench.apply(one, one)).toEqual([
      { msgid: 1, duplicate: true, atMs: entryWallMs },
      { msgid: 1, duplicate: true, atMs: entryWallMs }
    ])
    expect(bench.seen).toHaveLength(1)
  })

  it('distinguishes devices, users and sessions', () => {
    const bench = home()
    const results = bench.apply(
      append(table, { from: 'ann', to: 'bob', clientMsgId: 7 }),
      append(table, { from: 'ann', to: 'bob', clientMsgId: 7, deviceId: 'laptop' }),
      append(table, { from: 'bob', to: 'ann', clientMsgId: 7 }),
      append(table, { from: 'ann', to: 'cid', clientMsgId: 7 })
    )
    expect(results.map(result => (result as { msgid: number }).msgid)).toEqual([1, 2, 3, 1])
  })

  it('refuses different content under a used id', () => {
    const bench = home()
    bench.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 1, body: 'x' }))
    const results = bench.apply(
      append(table, { from: 'ann', to: 'bob', clientMsgId: 1, body: 'y' }),
      append(table, { from: 'ann', to: 'bob', clientMsgId: 1, body: 'x', type: 1 })
    )
    expect(results).toEqual([{ error: 'MESSAGE_ID_REUSED' }, { error: 'MESSAGE_ID_REUSED' }])
  })

  it('answers a repeated id also when damage has replaced its message by a break', () => {
    const bench = home()
    const one = append(table, { from: 'ann', to: 'bob', clientMsgId: 1 })
    bench.apply(one)
    const made = encodeMessage(nextOrBreak(undefined, 0, 1, 5_000))
    putMessage(bench.rows, slot, session, 1, timelineRow(made))
    expect(bench.apply(one)).toEqual([{ msgid: 1, duplicate: true, atMs: 0 }])
  })

  it('accepts late ids inside the window and refuses those below a full one', () => {
    const bench = home()
    for (let id = 1; id <= defaultWindow; id++) {
      bench.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: id * 10 }))
    }
    expect(bench.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 5 }))).toEqual([
      { error: 'DUPLICATE_EXPIRED' }
    ])
    expect(bench.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 15 }))).toEqual([
      { msgid: defaultWindow + 1, duplicate: false, atMs: entryWallMs }
    ])
    expect(bench.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 10 }))).toEqual([
      { error: 'DUPLICATE_EXPIRED' }
    ])
    bench.machine.reset()
    expect(bench.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 15 }))).toMatchObject([
      { msgid: defaultWindow + 1, duplicate: true }
    ])
  })

  it('remembers idempotency keys in the order of use, for all devices', () => {
    const bench = home()
    const send = (key: number, deviceId = 'phone', body = 'hi') => {
      const clientMsgId = firstKeyId + key
      return bench.apply(append(table, { from: 'ann', to: 'bob', deviceId, clientMsgId, body }))[0]
    }
    for (let i = 1; i <= keyWindow; i++) {
      expect(send((i * 7_919) % 100_003)).toMatchObject({ msgid: i, duplicate: false })
    }
    bench.machine.reset()
    expect(send(7_919, 'laptop')).toMatchObject({ msgid: 1, duplicate: true })
    expect(send(7_919, 'laptop', 'other')).toEqual({ error: 'MESSAGE_ID_REUSED' })
    expect(send(1, 'laptop')).toMatchObject({ msgid: keyWindow + 1, duplicate: false })
    // The first key has left the window, the second one is still in it.
    expect(send(2 * 7_919)).toMatchObject({ msgid: 2, duplicate: true })
    expect(send(7_919)).toMatchObject({ msgid: keyWindow + 2, duplicate: false })
  })

  it('keeps the ids that a device counts apart from keys', () => {
    const bench = home()
    const send = (clientMsgId: number) =>
      bench.apply(append(table, { from: 'ann', to: 'bob', clientMsgId }))[0]
    for (let i = 1; i <= defaultWindow + 1; i++) send(firstKeyId + i)
    expect(send(1)).toMatchObject({ duplicate: false })
    expect(send(firstKeyId + 1)).toMatchObject({ msgid: 1, duplicate: true })
  })

  it('writes a row once that several commands of an entry changed', () => {
    const bench = home()
    const many = Array.from({ length: 20 }, (_, i) =>
      append(table, { from: 'ann', to: 'bob', clientMsgId: i + 1 })
    )
    bench.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 100 }))
    bench.rows.puts = 0
    bench.apply(...many)
    // The messages, the session, its sender, and the two rows of the change log.
    expect(bench.rows.puts).toBe(20 + 4)
  })

  it('indexes a session once for each member of this set', () => {
    const bench = home()
    bench.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 1, localMembers: 1 }))
    bench.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 2, localMembers: 3 }))
    bench.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 3, localMembers: 3 }))
    const sessionsOf = (uid: string): string[] => [
      ...bench.machine.users.sessions(bench.rows, table.slotOf(uid), uid)
    ]
    expect(sessionsOf('ann')).toEqual([session])
    expect(sessionsOf('bob')).toEqual([session])
    expect(bench.machine.counters.get(bench.rows)).toMatchObject({ users: 2, sessions: 1 })
  })

  it('indexes a conversation with oneself once, and more sessions than fit one page', () => {
    const bench = home()
    bench.apply(append(table, { from: 'ann', to: 'ann', clientMsgId: 1 }))
    for (let i = 0; i < 100; i++) {
      bench.apply(append(table, { from: 'ann', to: `peer${i}`, clientMsgId: 1 }))
    }
    bench.machine.reset()
    const found = [...bench.machine.users.sessions(bench.rows, table.slotOf('ann'), 'ann')]
    expect(found).toHaveLength(101)
    expect(new Set(found).size).toBe(101)
    expect(bench.machine.counters.get(bench.rows)).toMatchObject({ users: 101, sessions: 101 })
  })
})

describe('tenants', () => {
  const tenants = [{ prefix: 'acme-', first: 60, count: 4 }]
  const space = { slotCount: 64, tenants }
  const sessionsAt = (bench: Bench, at: number, uid: string): string[] => [
    ...bench.machine.users.sessions(bench.rows, at, uid)
  ]

  it('have their users in their own slots, from the first entry that names them', () => {
    const bench = new Bench()
    bench.tell(tenants, ownAll)
    bench.apply(append(table, { from: 'acme-ann', to: 'bob', clientMsgId: 1, localMembers: 3 }))
    const own = slotOfKey('acme-ann', space)
    expect(own).toBeGreaterThanOrEqual(60)
    const talk = [p2pSession('acme-ann', 'bob')]
    bench.machine.reset()
    for (const uid of ['acme-ann', 'bob']) {
      expect(sessionsAt(bench, slotOfKey(uid, space), uid)).toEqual(talk)
    }
    bench.machine.reset()
    bench.apply(append(table, { from: 'acme-ann', to: 'zoe', clientMsgId: 1, localMembers: 1 }))
    bench.machine.reset()
    expect(sessionsAt(bench, own, 'acme-ann')).toHaveLength(2)
  })
})

describe('ownership at apply (E-5)', () => {
  it('executes only at the logged slot epoch and leaves no trace otherwise', () => {
    const bench = new Bench()
    bench.apply(ownRange(0, 64, 5))
    const before = bench.rows.dump()
    const at = (slotEpoch: number) =>
      bench.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 1, slotEpoch }))
    expect(at(4)).toEqual([{ error: 'STALE_SLOT' }])
    expect(at(6)).toEqual([{ error: 'ROUTER_BEHIND' }])
    expect(bench.rows.dump()).toEqual(before)
    expect(at(5)).toMatchObject([{ msgid: 1 }])
  })

  it('refuses every command of a slot that was never taken', () => {
    const bench = new Bench()
    const one = route()
    const results = bench.apply(
      append(table, { from: 'ann', to: 'bob', clientMsgId: 1 }),
      register(table, 'ann', one),
      unregister(table, 'ann', one),
      raiseSequence(table, 'ids', 10)
    )
    expect(results).toEqual(Array(4).fill({ error: 'MOVED' }))
    expect(bench.rows.dump()).toEqual([])
  })

  it('takes only slots without a row', () => {
    const bench = new Bench()
    expect(bench.apply(ownRange(0, 10, 1), ownRange(5, 10, 9))).toEqual([
      { taken: 10 },
      { taken: 5 }
    ])
    bench.machine.reset()
    const { ownership } = bench.machine
    expect(ownership.slotEpoch(bench.rows, 7)).toBe(1)
    expect(ownership.slotEpoch(bench.rows, 12)).toBe(9)
    expect(ownership.count(bench.rows, 'owned')).toBe(15)
    expect(ownership.state(bench.rows, 15)).toBe('none')
  })
})

describe('channels', () => {
  const two = twoSetTable()
  const [a1] = uidsOf(two, 's1', 1) as [string]
  const [b1, b2] = uidsOf(two, 's2', 2) as [string, string]

  it('gives each message one position per target set and trims what is acknowledged', () => {
    const bench = home()
    const to = (targetSets: string[], clientMsgId: number) =>
      append(table, { from: 'ann', to: 'bob', clientMsgId, targetSets, localMembers: 1 })
    bench.apply(to(['s2'], 1), to(['s2', 's3'], 2), to([], 3))
    bench.apply(to(['s2'], 4))
    expect(bench.queued).toEqual(['s2 1', 's2 2', 's3 1', 's2 3'])
    bench.machine.reset()
    const { channels } = bench.machine
    expect(channels.targetSets(bench.rows)).toEqual(['s2', 's3'])
    expect(channels.block(bench.rows, 's2', 1)).toEqual([
      { slot, session, msgid: 1 },
      { slot, session, msgid: 2 }
    ])
    expect(bench.apply(channelAcked('s2', 1))).toEqual([{ acked: 1 }])
    expect(channels.outbox(bench.rows, 's2')).toMatchObject({ last: 3, acked: 1, firstBlock: 1 })
    expect(bench.apply(channelAcked('s2', 2), channelAcked('s2', 1))).toEqual([
      { acked: 2 },
      { acked: 2 }
    ])
    expect(channels.outbox(bench.rows, 's2')).toMatchObject({ last: 3, acked: 2, firstBlock: 3 })
    expect(bench.apply(channelAcked('s2', 999))).toEqual([{ acked: 3 }])
    expect([...bench.rows.map.keys()].filter(key => key.includes('outbox-block/s2'))).toEqual([])
    bench.apply(to(['s2'], 5))
    expect(channels.block(bench.rows, 's2', 4)).toEqual([{ slot, session, msgid: 5 }])
  })

  it('are acknowledged across a block that damage has destroyed', () => {
    const bench = home()
    const to = (clientMsgId: number) =>
      append(table, { from: 'ann', to: 'bob', clientMsgId, targetSets: ['s2'], localMembers: 1 })
    bench.apply(to(1), to(2), to(3))
    bench.apply(to(4), to(5))
    const lost = [...bench.rows.map.keys()].find(key => key.endsWith('outbox-block/s2/1'))!
    bench.rows.map.delete(lost)
    const { channels } = bench.machine
    expect(bench.apply(channelAcked('s2', 2))).toEqual([{ acked: 2 }])
    expect(bench.apply(channelAcked('s2', 4))).toEqual([{ acked: 4 }])
    expect(channels.outbox(bench.rows, 's2')).toMatchObject({ last: 5, acked: 4, firstBlock: 4 })
    expect(bench.apply(channelAcked('s2', 5))).toEqual([{ acked: 5 }])
    expect([...bench.rows.map.keys()].filter(key => key.includes('outbox-block/s2'))).toEqual([])
  })

  it('imports each position exactly once and refuses a gap in positions', () => {
    const bench = new Bench()
    const items = [1, 2, 3].map(msgid => ({ a: a1, b: b1, msgid }))
    expect(bench.apply(importItems(two, 's1', 1, items))).toEqual([{ applied: 3 }])
    expect(bench.apply(importItems(two, 's1', 1, items))).toEqual([{ applied: 3 }])
    expect(bench.seen).toHaveLength(3)
    const next = { a: a1, b: b1, msgid: 5 }
    expect(bench.apply(importItems(two, 's1', 5, [next]))).toEqual([{ applied: 3 }])
    bench.machine.reset()
    const overlap = [3, 4].map(msgid => ({ a: a1, b: b1, msgid }))
    expect(bench.apply(importItems(two, 's1', 3, overlap))).toEqual([{ applied: 4 }])
    expect(
      bench.machine.sessions.get(bench.rows, homeSlot(two, a1, b1), p2pSession(a1, b1))
    ).toMatchObject({ latest: 4, first: 1 })
  })

  it('remembers a gap in msgids, continues the channel, and closes the gap by a fill', () => {
    const bench = new Bench()
    const other = { a: a1, b: b2, msgid: 1 }
    const pair = p2pSession(a1, b1)
    const copy = () => bench.machine.sessions.get(bench.rows, homeSlot(two, a1, b1), pair).latest
    expect(
      bench.apply(
        importItems(two, 's1', 1, [{ a: a1, b: b1, msgid: 1 }, { a: a1, b: b1, msgid: 4 }, other])
      )
    ).toEqual([{ applied: 3 }])
    expect(copy()).toBe(1)
    expect(bench.machine.gaps.all(bench.rows).get(pair)).toMatchObject({ wanted: 4 })
    expect(bench.apply(fill(two, a1, b1, [2, 3]))).toEqual([{ latest: 3 }])
    expect(bench.machine.gaps.all(bench.rows).has(pair)).toBe(true)
    bench.machine.reset()
    expect(bench.apply(fill(two, a1, b1, [3, 4, 5]))).toEqual([{ latest: 5 }])
    expect(bench.machine.gaps.all(bench.rows).size).toBe(0)
    expect(bench.apply(importItems(two, 's1', 4, [{ a: a1, b: b1, msgid: 5 }]))).toEqual([
      { applied: 4 }
    ])
    expect(copy()).toBe(5)
  })

  it('never lets an import write to a timeline that is at home here', () => {
    const bench = home()
    bench.apply(append(two, { from: a1, to: b1, clientMsgId: 1 }))
    expect(bench.apply(importItems(two, 's9', 1, [{ a: a1, b: b1, msgid: 2 }]))).toEqual([
      { applied: 1 }
    ])
    expect(
      bench.machine.sessions.get(bench.rows, homeSlot(two, a1, b1), p2pSession(a1, b1)).latest
    ).toBe(1)
  })
})

it('an entry of an unknown version or with an unknown command breaks an invariant', () => {
  const bench = home()
  const newer = entryOf(ownAll)
  newer[0] = 3
  expect(() => bench.machine.apply(9, newer, bench.rows)).toThrow('known version')
  const strange = entryOf(w => w.u8(255))
  expect(() => bench.machine.apply(9, strange, bench.rows)).toThrow('unknown command')
})
