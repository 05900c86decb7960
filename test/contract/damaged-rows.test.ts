import { p2pSession, wholeShare } from '@ringset/protocol'
import { messageKinds, plainHeader } from '@ringset/protocol/packets'
import { damagedKey, marksKey } from '@ringset/raft'
import { RouterMachine } from '@ringset/router/rows'
import { describe, expect, it } from 'vitest'
import { addMarks } from '../../src/raft/damage/marks.ts'
import { slotRowKey } from '../../src/router/kernel/state/rows/row-keys.ts'
import { codeOf } from '../support/codes.ts'
import { MapRows } from '../support/map-rows.ts'
import { append, entryOf, importItems, ownAll, ownRange } from '../support/router-entries.ts'
import { oneSetTable } from '../support/router-table.ts'
import { appendPayload, RouterWorld } from '../support/router-world.ts'

const table = oneSetTable()
const garbage = Buffer.from([1, 0xff])
const keyOf = (kind: string, uid: string): string => slotRowKey(table.slotOf(uid), kind, uid)

describe('a leader with a damaged row', () => {
  function withDamage(text: string, value: Buffer | undefined) {
    const world = new RouterWorld(table, ['s1'])
    const { endpoint, replica, disk } = world.leader('s1')
    for (const id of [1, 2, 3]) world.append(endpoint, 'ann', 'bob', id)
    world.append(endpoint, 'cy', 'dan', 1)
    const key = [...disk.rows.keys()].find(key => key.endsWith(text)) ?? text
    replica.damaged = []
    replica.tamper(new Map([[key, value]]))
    const read = (uid: string, peer: string) => {
      const range = { uid, session: p2pSession(uid, peer), from: 1, limit: 9, copy: false }
      return world.ask(endpoint, 'HISTORY_READ', range, world.sessionHeader(uid, peer))
    }
    return { world, endpoint, key, read, blamed: () => replica.damaged!.map(damagedKey) }
  }

  it.each([
    ['a missing message', '/timeline/p2p/ann/bob/a2', undefined],
    ['a garbled message', '/timeline/p2p/ann/bob/a2', garbage],
    ['a garbled session', '/session/p2p/ann/bob', garbage]
  ])('refuses a read of %s, and serves the other conversations', (_, text, value) => {
    const { key, read, blamed } = withDamage(text, value)
    const refusal = read('ann', 'bob')
    expect([codeOf(refusal), codeOf(read('cy', 'dan'))]).toEqual(['DATA_DAMAGED', 'OK'])
    expect(refusal.payload, 'the key can name another user').toMatchObject({ text: '' })
    expect(blamed()).toEqual([key])
  })

  it.each([undefined, garbage])('lets a device catch up beside a damaged message: %o', value => {
    const { world, endpoint, key, blamed } = withDamage('/timeline/p2p/ann/bob/a2', value)
    world.append(endpoint, 'cy', 'bob', 1)
    const [damaged, sound] = [p2pSession('ann', 'bob'), p2pSession('bob', 'cy')]
    const blank = { uid: 'bob', share: 0, cursors: [], fromNewest: false, skip: 0 }
    const sync = (fields: object) =>
      world.ask(endpoint, 'SYNC', { ...blank, ...fields }, world.routedBy('bob'))
    const { pages, heads } = sync({ share: wholeShare }).payload
    expect(pages.map(({ session }) => session)).toEqual([sound])
    expect(heads).toContainEqual({ session: damaged, msgid: 3 })
    expect(blamed()).toEqual([key])
    expect(codeOf(sync({ cursors: [{ session: damaged, msgid: 0 }] }))).toBe('DATA_DAMAGED')
  })

  it('refuses a recall of a damaged message before it reaches the log', () => {
    const { world, endpoint, key, blamed } = withDamage('/timeline/p2p/ann/bob/a2', garbage)
    const header = { ...plainHeader, kind: messageKinds.recall, target: 2 }
    const recall = { ...appendPayload('ann', 'bob', 4), header, body: Buffer.alloc(0) }
    const answer = world.ask(endpoint, 'APPEND', recall, world.sessionHeader('ann', 'bob'))
    expect(codeOf(answer)).toBe('DATA_DAMAGED')
    expect(blamed()).toEqual([key])
    expect(codeOf(world.append(endpoint, 'cy', 'dan', 2))).toBe('OK')
  })

  it('does not take an unreadable ban for none', () => {
    const { world, endpoint, key, blamed } = withDamage(keyOf('access', 'eve'), garbage)
    expect(codeOf(world.append(endpoint, 'eve', 'bob', 1))).toBe('DATA_DAMAGED')
    expect(codeOf(world.append(endpoint, 'ann', 'bob', 4))).toBe('OK')
    expect(blamed()).toEqual([key])
  })

  it('does not take an unreadable page of slots for one without slots', () => {
    const { read } = withDamage('group/ownership/0', garbage)
    for (const _ of [1, 2]) expect(codeOf(read('cy', 'dan'))).toBe('DATA_DAMAGED')
  })
})

describe('an entry that meets a damaged row', () => {
  /** Returns a machine whose row of the user `bob` is garbled. */
  function machines(own = ownAll) {
    const events: string[] = []
    const machine = new RouterMachine({
      appended: ({ session }, msgid) => void events.push(`${session} ${msgid}`),
      refused: error => void events.push(`refused ${damagedKey(error)}`)
    })
    const rows = new MapRows()
    machine.apply(1, entryOf(own), rows)
    const key = keyOf('user', 'bob')
    rows.put(key, garbage)
    const mark = (): void => {
      addMarks(rows, [key])
      machine.reset()
    }
    return { machine, rows, key, events, mark }
  }
  const send = (from: string, to: string, clientMsgId = 1) =>
    append(table, { from, to, clientMsgId })

  it('fails with the key, unless that row is marked', () => {
    const { machine, rows, key } = machines()
    addMarks(rows, ['0000/user/other'])
    machine.reset()
    expect(() => machine.apply(2, entryOf(send('ann', 'bob')), rows)).toThrow(
      expect.objectContaining({ code: 'DATA_DAMAGED', facts: { key } })
    )
  })

  it('refuses only the command that needs a marked row, and leaves no trace of it', () => {
    const { machine, rows, key, events, mark } = machines()
    mark()
    const commands = [send('ann', 'cy'), send('ann', 'bob'), send('ann', 'cy', 2)]
    expect(machine.apply(2, entryOf(...commands), rows)).toMatchObject([
      { msgid: 1 },
      { error: 'DATA_DAMAGED' },
      { msgid: 2 }
    ])
    expect(events).toEqual(['p2p/ann/cy 1', 'p2p/ann/cy 2', `refused ${key}`])

    const control = machines()
    control.machine.apply(2, entryOf(commands[0]!, commands[2]!), control.rows)
    rows.delete(marksKey)
    expect(rows.dump()).toEqual(control.rows.dump())
  })

  it('drops only the item of a channel that needs a marked row', () => {
    const { machine, rows, key, events, mark } = machines(ownRange(0, 1))
    mark()
    const items = ['cy', 'bob', 'dan'].map(b => ({ a: 'ann', b, msgid: 1 }))
    expect(machine.apply(2, entryOf(importItems(table, 's2', 1, items)), rows)).toEqual([
      { applied: 3 }
    ])
    expect(events).toEqual(['p2p/ann/cy 1', 'p2p/ann/dan 1', `refused ${key}`])
  })
})
