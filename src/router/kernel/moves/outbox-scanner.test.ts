import { MapRows } from '@ringset/test/support/map-rows.ts'
import { describe, expect, it } from 'vitest'
import { Channels } from '../state/channels.ts'
import { Ownership } from '../state/ownership.ts'
import { RowCatalog } from '../state/rows/row-kind.ts'
import { OutboxScanner } from './outbox-scanner.ts'

/** A set with outboxes filled by the test. */
class Sender {
  readonly rows = new MapRows()
  readonly channels = new Channels(new RowCatalog())
  readonly ownership = new Ownership(new RowCatalog())
  readonly watch: OutboxScanner
  blocks = 0

  constructor() {
    const get = this.rows.get.bind(this.rows)
    this.rows.get = key => {
      if (key.includes('/outbox-block/')) this.blocks++
      return get(key)
    }
    const { rows, channels, ownership } = this
    const parts = { rows, machine: { channels, ownership } }
    this.watch = new OutboxScanner(parts as never)
  }

  /** Queues one message for each of these home slots, each in a separate entry. */
  send(targetSet: string, ...slots: number[]): void {
    for (const slot of slots) {
      this.channels.push(this.rows, targetSet, { slot, session: `p2p/a/${slot}`, msgid: 1 })
      this.channels.flush(this.rows)
    }
  }

  acknowledge(targetSet: string, position: number): void {
    this.channels.acknowledge(this.rows, targetSet, position)
    this.channels.flush(this.rows)
  }

  drained(...slots: number[]): boolean {
    this.watch.read()
    return this.watch.drained(slots)
  }
}

describe('messages that wait in outboxes', () => {
  it('are read once, and a limited number per turn', () => {
    const sender = new Sender()
    sender.send('s3', ...Array<number>(5_000).fill(7))
    const known: boolean[] = []
    for (let turn = 1; turn <= 25; turn++) {
      known.push(sender.drained(8))
      expect(sender.blocks).toBe(turn * 200)
    }
    expect(known, 'unknown before all is read').toEqual([...Array(24).fill(false), true])
    expect([sender.drained(8), sender.drained(7)]).toEqual([true, false])
    sender.send('s3', 8)
    expect(sender.drained(8)).toBe(false)
    expect(sender.blocks).toBe(5_001)
  })

  it('block their slot until the last of them is acknowledged', () => {
    const sender = new Sender()
    sender.send('s2', 7, 8)
    sender.send('s3', 8, 9, 7)
    expect([7, 8, 9, 10].map(slot => sender.drained(slot))).toEqual([false, false, false, true])
    sender.acknowledge('s3', 2)
    expect([7, 8, 9].map(slot => sender.drained(slot))).toEqual([false, false, true])
    sender.acknowledge('s2', 2)
    expect([7, 8].map(slot => sender.drained(slot))).toEqual([false, true])
    expect(sender.drained(7, 8)).toBe(false)
    sender.acknowledge('s3', 3)
    expect(sender.drained(7, 8, 9)).toBe(true)
  })

  it('block nothing while their slot is served here, because they stay then', () => {
    const sender = new Sender()
    const { ownership, rows } = sender
    sender.send('s3', 7, 8)
    ownership.own(rows, 64, [{ first: 8, count: 1, slotEpoch: 1 }])
    expect([sender.drained(8), sender.drained(7, 8)]).toEqual([true, false])
    for (const step of ['seal', 'leave'] as const) {
      ownership.step(rows, 64, 8, step, 2, 3)
      expect(sender.drained(8), step).toBe(false)
    }
  })

  it('may have come and gone between two scans', () => {
    const sender = new Sender()
    sender.send('s3', 7)
    expect(sender.drained(7)).toBe(false)
    sender.send('s3', 7, 7, 8)
    sender.acknowledge('s3', 3)
    expect([sender.drained(7), sender.drained(8)]).toEqual([true, false])
  })
})
