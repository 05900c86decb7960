import { describe, expect, it } from 'vitest'
import { MessageLog } from './message-log.ts'
import type { MessagePath } from './message-sample.ts'

const path: MessagePath = {
  session: 'p2p:ann:bob',
  sender: 'ann',
  receiver: 'bob',
  senderSet: 's1',
  homeSet: 's1',
  receiverSet: 's2'
}

describe('the log of messages', () => {
  it('returns the recorded messages', () => {
    const log = new MessageLog()
    const back = { ...path, sender: 'bob', receiver: 'ann' }
    const count = 20_000
    for (let i = 0; i < count; i++) expect(log.add(i % 2 ? back : path, i + 1, i / 2)).toBe(i)
    log.acked(9_000, 5_000.5, 7)
    expect(log.delivered(9_000, 5_001)).toBe(true)
    expect(log.delivered(9_000, 6_000)).toBe(false)
    log.delivered(count - 1, 20_000)
    const samples = log.samples()
    expect(log.count).toBe(count)
    expect(samples).toHaveLength(count)
    const nothing = { ackedMs: 0, msgid: 0, deliveredMs: 0, liveWaitMs: 0, ownWait: false }
    expect(samples[0]).toEqual({ ...path, number: 1, dueMs: 0, ...nothing })
    const seen = { ackedMs: 5_000.5, msgid: 7, deliveredMs: 5_001, liveWaitMs: 0, ownWait: false }
    expect(samples[9_000]).toEqual({ ...path, number: 9_001, dueMs: 4_500, ...seen })
    const last = { number: count, dueMs: (count - 1) / 2, ...nothing, deliveredMs: 20_000 }
    expect(samples.at(-1)).toEqual({ ...back, ...last })
  })
  it('finds a message by its number', () => {
    const log = new MessageLog()
    for (let row = 0; row < 20_000; row++) log.add(path, row * 3 + 2, 0)
    for (const row of [0, 8_191, 8_192, 19_999]) expect(log.rowOf(row * 3 + 2)).toBe(row)
    for (const number of [0, 3, 59_999 + 1, Number.MAX_SAFE_INTEGER]) {
      expect(log.rowOf(number), `${number}`).toBeUndefined()
    }
  })

  it('measures how long the slowest connected device waited after the acknowledgement', () => {
    const log = new MessageLog()
    const waited = (): number => log.samples()[0]!.liveWaitMs
    log.add(path, 1, 10)
    log.reached(0, 5, 12, false)
    expect(waited()).toBe(0)
    log.acked(0, 20, 1)
    log.reached(0, 5, 50, false)
    expect(waited()).toBe(30)
    // This device was not yet connected when the message was acknowledged.
    log.reached(0, 40, 95, false)
    expect(waited()).toBe(30)
    log.reached(0, 5, 95, false)
    expect(waited()).toBe(75)
  })
})
