import { defaultWindow, firstKeyId, nextOrBreak, p2pSession } from '@ringset/protocol'
import { decodeMessage, encodeMessage } from '@ringset/protocol/content'
import { type SlotRange, slotOfKey } from '@ringset/routing-table'
import { MapRows } from '@ringset/test/support/map-rows.ts'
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
} from '@ringset/test/support/router-entries.ts'
import { oneSetTable, twoSetTable, uidsOf } from '@ringset/test/support/router-table.ts'
import { describe, expect, it } from 'vitest'
import { keyWindow } from '#kernel/state/sessions/dedup.ts'
import { getMessage, putMessage, timelineRow } from '#kernel/state/sessions/timelines.ts'
import { RouterMachine } from './router-machine.ts'

class Harness {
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

function home(): Harness {
  const harness = new Harness()
  harness.apply(ownAll)
  return harness
}

describe('append', () => {
  it('assigns 1, 2, 3 … within and across entries and keeps the messages', () => {
    const harness = home()
    const results = harness.apply(
      append(table, { from: 'ann', to: 'bob', clientMsgId: 1 }),
      append(table, { from: 'bob', to: 'ann', clientMsgId: 1 })
    )
    expect(results).toEqual([
      { msgid: 1, duplicate: false, atMs: entryWallMs },
      { msgid: 2, duplicate: false, atMs: entryWallMs }
    ])
    expect(harness.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 2 }))).toEqual([
      { msgid: 3, duplicate: false, atMs: entryWallMs }
    ])
    expect([1, 2, 3].map(msgid => harness.body(slot, session, msgid))).toEqual([
      'ann 1',
      'bob 1',
      'ann 2'
    ])
    expect(harness.seen).toEqual([`${session} 1`, `${session} 2`, `${session} 3`])
    expect(decodeMessage(getMessage(harness.rows, slot, session, 3)!)).toMatchObject({
      msgid: 3,
      from: 'ann',
      deviceId: 'phone',
      clientMsgId: 2,
      type: 0,
      atMs: entryWallMs
    })
  })

  it('answers a repeated id with the first msgid, even after the caches are lost', () => {
    const harness = home()
    const one = append(table, { from: 'ann', to: 'bob', clientMsgId: 7 })
    harness.apply(one)
    harness.machine.reset()
    expect(harness.apply(one, one)).toEqual([
      { msgid: 1, duplicate: true, atMs: entryWallMs, sameDevice: true },
      { msgid: 1, duplicate: true, atMs: entryWallMs, sameDevice: true }
    ])
    expect(harness.seen).toHaveLength(1)
  })

  it('distinguishes devices, users and sessions', () => {
    const harness = home()
    const results = harness.apply(
      append(table, { from: 'ann', to: 'bob', clientMsgId: 7 }),
      append(table, { from: 'ann', to: 'bob', clientMsgId: 7, deviceId: 'laptop' }),
      append(table, { from: 'bob', to: 'ann', clientMsgId: 7 }),
      append(table, { from: 'ann', to: 'cid', clientMsgId: 7 })
    )
    expect(results.map(result => (result as { msgid: number }).msgid)).toEqual([1, 2, 3, 1])
  })

  it('refuses different content under a used id', () => {
    const harness = home()
    harness.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 1, body: 'x' }))
    const results = harness.apply(
      append(table, { from: 'ann', to: 'bob', clientMsgId: 1, body: 'y' }),
      append(table, { from: 'ann', to: 'bob', clientMsgId: 1, body: 'x', type: 1 })
    )
    expect(results).toEqual([{ error: 'MESSAGE_ID_REUSED' }, { error: 'MESSAGE_ID_REUSED' }])
  })

  it('answers a repeated id even when damage has replaced its message by a break', () => {
    const harness = home()
    const one = append(table, { from: 'ann', to: 'bob', clientMsgId: 1 })
    harness.apply(one)
    const made = encodeMessage(nextOrBreak(undefined, 0, 1, 5_000))
    putMessage(harness.rows, slot, session, 1, timelineRow(made))
    expect(harness.apply(one)).toEqual([{ msgid: 1, duplicate: true, atMs: 0 }])
  })

  it('accepts late ids inside the window and refuses those below a full one', () => {
    const harness = home()
    for (let id = 1; id <= defaultWindow; id++) {
      harness.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: id * 10 }))
    }
    expect(harness.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 5 }))).toEqual([
      { error: 'DUPLICATE_EXPIRED' }
    ])
    expect(harness.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 15 }))).toEqual([
      { msgid: defaultWindow + 1, duplicate: false, atMs: entryWallMs }
    ])
    expect(harness.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 10 }))).toEqual([
      { error: 'DUPLICATE_EXPIRED' }
    ])
    harness.machine.reset()
    expect(harness.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 15 }))).toMatchObject(
      [{ msgid: defaultWindow + 1, duplicate: true }]
    )
  })

  it('remembers idempotency keys in the order of use, for all devices', () => {
    const harness = home()
    const send = (key: number, deviceId = 'phone', body = 'hi') => {
      const clientMsgId = firstKeyId + key
      return harness.apply(
        append(table, { from: 'ann', to: 'bob', deviceId, clientMsgId, body })
      )[0]
    }
    for (let i = 1; i <= keyWindow; i++) {
      expect(send((i * 7_919) % 100_003)).toMatchObject({ msgid: i, duplicate: false })
    }
    harness.machine.reset()
    expect(send(7_919, 'laptop')).toMatchObject({ msgid: 1, duplicate: true })
    expect(send(7_919, 'laptop', 'other')).toEqual({ error: 'MESSAGE_ID_REUSED' })
    expect(send(1, 'laptop')).toMatchObject({ msgid: keyWindow + 1, duplicate: false })
    // The first key has left the window, but the second is still in it.
    expect(send(2 * 7_919)).toMatchObject({ msgid: 2, duplicate: true })
    expect(send(7_919)).toMatchObject({ msgid: keyWindow + 2, duplicate: false })
  })

  it('keeps the ids that a device counts apart from keys', () => {
    const harness = home()
    const send = (clientMsgId: number) =>
      harness.apply(append(table, { from: 'ann', to: 'bob', clientMsgId }))[0]
    for (let i = 1; i <= defaultWindow + 1; i++) send(firstKeyId + i)
    expect(send(1)).toMatchObject({ duplicate: false })
    expect(send(firstKeyId + 1)).toMatchObject({ msgid: 1, duplicate: true })
  })

  it('writes a row once that several commands of an entry changed', () => {
    const harness = home()
    const many = Array.from({ length: 20 }, (_, i) =>
      append(table, { from: 'ann', to: 'bob', clientMsgId: i + 1 })
    )
    harness.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 100 }))
    harness.rows.puts = 0
    harness.apply(...many)
    // Expect one put for each message, one each for the session and its sender, and two for the
    // change log.
    expect(harness.rows.puts).toBe(20 + 4)
  })

  it('indexes a session once for each member of this set', () => {
    const harness = home()
    harness.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 1, localMembers: 1 }))
    harness.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 2, localMembers: 3 }))
    harness.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 3, localMembers: 3 }))
    const sessionsOf = (uid: string): string[] => [
      ...harness.machine.users.sessions(harness.rows, table.slotOf(uid), uid)
    ]
    expect(sessionsOf('ann')).toEqual([session])
    expect(sessionsOf('bob')).toEqual([session])
    expect(harness.machine.counters.get(harness.rows)).toMatchObject({ users: 2, sessions: 1 })
  })

  it('indexes a conversation with oneself once, and more sessions than fit one page', () => {
    const harness = home()
    harness.apply(append(table, { from: 'ann', to: 'ann', clientMsgId: 1 }))
    for (let i = 0; i < 100; i++) {
      harness.apply(append(table, { from: 'ann', to: `peer${i}`, clientMsgId: 1 }))
    }
    harness.machine.reset()
    const found = [...harness.machine.users.sessions(harness.rows, table.slotOf('ann'), 'ann')]
    expect(found).toHaveLength(101)
    expect(new Set(found).size).toBe(101)
    expect(harness.machine.counters.get(harness.rows)).toMatchObject({ users: 101, sessions: 101 })
  })
})

describe('tenants', () => {
  const tenants = [{ prefix: 'acme-', first: 60, count: 4 }]
  const space = { slotCount: 64, tenants }
  const sessionsAt = (harness: Harness, at: number, uid: string): string[] => [
    ...harness.machine.users.sessions(harness.rows, at, uid)
  ]

  it('have their users in their own slots, from the first entry that names them', () => {
    const harness = new Harness()
    harness.tell(tenants, ownAll)
    harness.apply(append(table, { from: 'acme-ann', to: 'bob', clientMsgId: 1, localMembers: 3 }))
    const own = slotOfKey('acme-ann', space)
    expect(own).toBeGreaterThanOrEqual(60)
    const talk = [p2pSession('acme-ann', 'bob')]
    harness.machine.reset()
    for (const uid of ['acme-ann', 'bob']) {
      expect(sessionsAt(harness, slotOfKey(uid, space), uid)).toEqual(talk)
    }
    harness.machine.reset()
    harness.apply(append(table, { from: 'acme-ann', to: 'zoe', clientMsgId: 1, localMembers: 1 }))
    harness.machine.reset()
    expect(sessionsAt(harness, own, 'acme-ann')).toHaveLength(2)
  })
})

describe('ownership at apply (E-5)', () => {
  it('executes only at the logged slot epoch and leaves no trace otherwise', () => {
    const harness = new Harness()
    harness.apply(ownRange(0, 64, 5))
    const before = harness.rows.dump()
    const at = (slotEpoch: number) =>
      harness.apply(append(table, { from: 'ann', to: 'bob', clientMsgId: 1, slotEpoch }))
    expect(at(4)).toEqual([{ error: 'STALE_SLOT' }])
    expect(at(6)).toEqual([{ error: 'ROUTER_BEHIND' }])
    expect(harness.rows.dump()).toEqual(before)
    expect(at(5)).toMatchObject([{ msgid: 1 }])
  })

  it('refuses every command of a slot that was never taken', () => {
    const harness = new Harness()
    const one = route()
    const results = harness.apply(
      append(table, { from: 'ann', to: 'bob', clientMsgId: 1 }),
      register(table, 'ann', one),
      unregister(table, 'ann', one),
      raiseSequence(table, 'ids', 10)
    )
    expect(results).toEqual(Array(4).fill({ error: 'MOVED' }))
    expect(harness.rows.dump()).toEqual([])
  })

  it('takes only slots without a row', () => {
    const harness = new Harness()
    expect(harness.apply(ownRange(0, 10, 1), ownRange(5, 10, 9))).toEqual([
      { taken: 10 },
      { taken: 5 }
    ])
    harness.machine.reset()
    const { ownership } = harness.machine
    expect(ownership.slotEpoch(harness.rows, 7)).toBe(1)
    expect(ownership.slotEpoch(harness.rows, 12)).toBe(9)
    expect(ownership.count(harness.rows, 'owned')).toBe(15)
    expect(ownership.state(harness.rows, 15)).toBe('none')
  })
})

describe('channels', () => {
  const two = twoSetTable()
  const [a1] = uidsOf(two, 's1', 1) as [string]
  const [b1, b2] = uidsOf(two, 's2', 2) as [string, string]

  it('gives each message one position per target set and trims what is acknowledged', () => {
    const harness = home()
    const to = (targetSets: string[], clientMsgId: number) =>
      append(table, { from: 'ann', to: 'bob', clientMsgId, targetSets, localMembers: 1 })
    harness.apply(to(['s2'], 1), to(['s2', 's3'], 2), to([], 3))
    harness.apply(to(['s2'], 4))
    expect(harness.queued).toEqual(['s2 1', 's2 2', 's3 1', 's2 3'])
    harness.machine.reset()
    const { channels } = harness.machine
    expect(channels.targetSets(harness.rows)).toEqual(['s2', 's3'])
    expect(channels.block(harness.rows, 's2', 1)).toEqual([
      { slot, session, msgid: 1 },
      { slot, session, msgid: 2 }
    ])
    expect(harness.apply(channelAcked('s2', 1))).toEqual([{ acked: 1 }])
    expect(channels.outbox(harness.rows, 's2')).toMatchObject({ last: 3, acked: 1, firstBlock: 1 })
    expect(harness.apply(channelAcked('s2', 2), channelAcked('s2', 1))).toEqual([
      { acked: 2 },
      { acked: 2 }
    ])
    expect(channels.outbox(harness.rows, 's2')).toMatchObject({ last: 3, acked: 2, firstBlock: 3 })
    expect(harness.apply(channelAcked('s2', 999))).toEqual([{ acked: 3 }])
    expect([...harness.rows.map.keys()].filter(key => key.includes('outbox-block/s2'))).toEqual([])
    harness.apply(to(['s2'], 5))
    expect(channels.block(harness.rows, 's2', 4)).toEqual([{ slot, session, msgid: 5 }])
  })

  it('are acknowledged across a block that damage has destroyed', () => {
    const harness = home()
    const to = (clientMsgId: number) =>
      append(table, { from: 'ann', to: 'bob', clientMsgId, targetSets: ['s2'], localMembers: 1 })
    harness.apply(to(1), to(2), to(3))
    harness.apply(to(4), to(5))
    const lost = [...harness.rows.map.keys()].find(key => key.endsWith('outbox-block/s2/1'))!
    harness.rows.map.delete(lost)
    const { channels } = harness.machine
    expect(harness.apply(channelAcked('s2', 2))).toEqual([{ acked: 2 }])
    expect(harness.apply(channelAcked('s2', 4))).toEqual([{ acked: 4 }])
    expect(channels.outbox(harness.rows, 's2')).toMatchObject({ last: 5, acked: 4, firstBlock: 4 })
    expect(harness.apply(channelAcked('s2', 5))).toEqual([{ acked: 5 }])
    expect([...harness.rows.map.keys()].filter(key => key.includes('outbox-block/s2'))).toEqual([])
  })

  it('imports each position exactly once and refuses a gap in positions', () => {
    const harness = new Harness()
    const items = [1, 2, 3].map(msgid => ({ a: a1, b: b1, msgid }))
    expect(harness.apply(importItems(two, 's1', 1, items))).toEqual([{ applied: 3 }])
    expect(harness.apply(importItems(two, 's1', 1, items))).toEqual([{ applied: 3 }])
    expect(harness.seen).toHaveLength(3)
    const next = { a: a1, b: b1, msgid: 5 }
    expect(harness.apply(importItems(two, 's1', 5, [next]))).toEqual([{ applied: 3 }])
    harness.machine.reset()
    const overlap = [3, 4].map(msgid => ({ a: a1, b: b1, msgid }))
    expect(harness.apply(importItems(two, 's1', 3, overlap))).toEqual([{ applied: 4 }])
    expect(
      harness.machine.sessions.get(harness.rows, homeSlot(two, a1, b1), p2pSession(a1, b1))
    ).toMatchObject({ latest: 4, first: 1 })
  })

  it('remembers a gap in msgids, continues the channel, and closes the gap by a fill', () => {
    const harness = new Harness()
    const other = { a: a1, b: b2, msgid: 1 }
    const pair = p2pSession(a1, b1)
    const copy = () =>
      harness.machine.sessions.get(harness.rows, homeSlot(two, a1, b1), pair).latest
    expect(
      harness.apply(
        importItems(two, 's1', 1, [{ a: a1, b: b1, msgid: 1 }, { a: a1, b: b1, msgid: 4 }, other])
      )
    ).toEqual([{ applied: 3 }])
    expect(copy()).toBe(1)
    expect(harness.machine.gaps.all(harness.rows).get(pair)).toMatchObject({ wanted: 4 })
    expect(harness.apply(fill(two, a1, b1, [2, 3]))).toEqual([{ latest: 3 }])
    expect(harness.machine.gaps.all(harness.rows).has(pair)).toBe(true)
    harness.machine.reset()
    expect(harness.apply(fill(two, a1, b1, [3, 4, 5]))).toEqual([{ latest: 5 }])
    expect(harness.machine.gaps.all(harness.rows).size).toBe(0)
    expect(harness.apply(importItems(two, 's1', 4, [{ a: a1, b: b1, msgid: 5 }]))).toEqual([
      { applied: 4 }
    ])
    expect(copy()).toBe(5)
  })

  it('never lets an import write to a timeline that is at home here', () => {
    const harness = home()
    harness.apply(append(two, { from: a1, to: b1, clientMsgId: 1 }))
    expect(harness.apply(importItems(two, 's9', 1, [{ a: a1, b: b1, msgid: 2 }]))).toEqual([
      { applied: 1 }
    ])
    expect(
      harness.machine.sessions.get(harness.rows, homeSlot(two, a1, b1), p2pSession(a1, b1)).latest
    ).toBe(1)
  })
})

it('an entry of an unknown version or with an unknown command breaks an invariant', () => {
  const harness = home()
  const newer = entryOf(ownAll)
  newer[0] = 4
  expect(() => harness.machine.apply(9, newer, harness.rows)).toThrow('known version')
  const strange = entryOf(w => w.u8(255))
  expect(() => harness.machine.apply(9, strange, harness.rows)).toThrow('unknown command')
})
