import { type AppendOrder, firstKeyId } from '@ringset/protocol'
import { MapRows } from '@ringset/test/support/map-rows.ts'
import {
  type AppendSpec,
  append,
  entryOf,
  entryWallMs,
  homeSlot,
  ownAll
} from '@ringset/test/support/router-entries.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import { describe, expect, it } from 'vitest'
import { RouterMachine } from '#router-machine.ts'
import { isCommandError } from '../commands/command.ts'
import { slotPrefix } from '../rows/row-keys.ts'
import { advanceStream, fenceMs, orderRefusal, streamsMax } from './streams.ts'

/**
 * Returns a function that applies one message, and returns its msgid or error. Each call uses a new
 * machine, so that all state comes from the rows.
 */
function sender(rows = new MapRows()) {
  const table = oneSetTable()
  const listener = {
    appended() {},
    queued() {},
    registered() {},
    unregistered() {},
    changed() {},
    ended() {}
  }
  let index = 0
  new RouterMachine(listener).apply(++index, entryOf(ownAll), rows)
  return (position: number, after: number, given: Partial<AppendOrder & AppendSpec> = {}) => {
    const order = { stream: 1, position, after, window: 8, connSeq: 1, ...given }
    const spec = { from: 'ann', to: 'bob', clientMsgId: position, ...given, order }
    const [result] = new RouterMachine(listener).apply(++index, entryOf(append(table, spec)), rows)
    return isCommandError(result) ? result.error : (result as { msgid: number }).msgid
  }
}

describe('the state of a sender', () => {
  const hasOwnRow = (rows: MapRows) =>
    rows.get(
      `${slotPrefix(homeSlot(oneSetTable(), 'ann', 'bob'))}/dedup/p2p/ann/bob/\x03ann\x01d`
    ) !== undefined

  it('has its own row only while many messages are open', () => {
    const rows = new MapRows()
    const send = sender(rows)
    send(1, 0, { deviceId: 'd' })
    expect(hasOwnRow(rows)).toBe(false)
    for (let position = 2; position <= 8; position++) send(position, 0, { deviceId: 'd' })
    expect(hasOwnRow(rows)).toBe(true)
    expect(send(2, 0, { deviceId: 'd' })).toBe(2)
    expect(send(9, 0, { deviceId: 'd', window: 1 })).toBe(9)
    expect(hasOwnRow(rows)).toBe(false)
  })

  it('is kept when other senders take its place in the row of the session', () => {
    const rows = new MapRows()
    const send = sender(rows)
    send(1, 0, { deviceId: 'd' })
    for (let i = 0; i < 20; i++) send(1, 0, { deviceId: `other-${i}` })
    expect(hasOwnRow(rows)).toBe(true)
    expect([send(1, 0, { deviceId: 'd' }), send(2, 1, { deviceId: 'd' })]).toEqual([1, 22])
  })
})

describe('ordered messages', () => {
  it('are stored only after their predecessor', () => {
    const send = sender()
    expect([send(2, 1), send(1, 0), send(3, 2), send(2, 1), send(3, 2)]).toEqual([
      'OUT_OF_ORDER',
      1,
      'OUT_OF_ORDER',
      2,
      3
    ])
  })

  it.each([0, firstKeyId])(
    'skip one that was given up, which then cannot follow (ids from %i)',
    id => {
      const send = sender()
      send(1, 0, { clientMsgId: id + 1 })
      expect(send(3, 0, { clientMsgId: id + 3 })).toBe(2)
      expect(send(2, 1, { clientMsgId: id + 2 })).toBe('DUPLICATE_EXPIRED')
    }
  )

  it('keep their msgids while they are open, and need one id afterwards', () => {
    const send = sender()
    const positions = Array.from({ length: 512 }, (_, i) => i + 1)
    for (let round = 0; round < 2; round++) {
      expect(positions.map(at => send(at, at - 1, { window: at }))).toEqual(positions)
    }
    expect(send(513, 0, { window: 1 })).toBe(513)
    expect(send(513, 0, { window: 1 })).toBe(513)
    expect(send(512, 0, { stream: 9 })).toBe('DUPLICATE_EXPIRED')
  })

  it('follow a key that an earlier run has stored', () => {
    const send = sender()
    send(1, 0, { clientMsgId: firstKeyId })
    expect(send(1, 0, { clientMsgId: firstKeyId, stream: 2 })).toBe(1)
    expect(send(2, 1, { stream: 2 })).toBe(2)
  })

  it('do not skip an open message because a later one is a duplicate', () => {
    const send = sender()
    send(1, 0, { clientMsgId: firstKeyId, stream: 2 })
    expect(send(2, 1, { clientMsgId: firstKeyId })).toBe(1)
    expect([send(3, 2), send(1, 0)]).toEqual(['OUT_OF_ORDER', 2])
  })

  it('of an earlier run cannot follow those of the next one', () => {
    const send = sender()
    expect(send(1, 0, { clientMsgId: firstKeyId + 1, stream: 2, connSeq: 6 })).toBe(1)
    expect(send(1, 0, { clientMsgId: firstKeyId + 2, stream: 1, connSeq: 5 })).toBe('OUT_OF_ORDER')
  })

  it('of a device whose clock was set back are accepted after a time', () => {
    const row = { streams: [], connSeq: 0, connSinceMs: 0 }
    const order = { stream: 1, position: 1, after: 0, window: 1, connSeq: 9 }
    advanceStream(row, order, entryWallMs)
    const older = { ...order, stream: 2, connSeq: 8 }
    expect(orderRefusal(row, older, entryWallMs + fenceMs - 1)).toBe('OUT_OF_ORDER')
    expect(orderRefusal(row, older, entryWallMs + fenceMs)).toBeUndefined()
  })

  it('of several tabs are independent, and a forgotten tab continues', () => {
    const send = sender()
    const tab = (stream: number, position: number, after: number) =>
      send(position, after, { stream, clientMsgId: firstKeyId + stream * 10 + position })
    for (let stream = 0; stream <= streamsMax; stream++) tab(stream, 1, 0)
    expect(tab(1, 2, 1)).toBe(streamsMax + 2)
    expect([tab(0, 2, 1), tab(0, 2, 0)]).toEqual(['OUT_OF_ORDER', streamsMax + 3])
  })

  it('of a back end have one order for both members', () => {
    const send = sender()
    const reply = { connSeq: 0, from: 'bob', to: 'ann' }
    expect([send(2, 1, reply), send(1, 0, { connSeq: 0 }), send(2, 1, reply)]).toEqual([
      'OUT_OF_ORDER',
      1,
      2
    ])
  })
})
