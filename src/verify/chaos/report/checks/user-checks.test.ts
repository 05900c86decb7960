import { facts, kill, traffic } from '@ringset/test/support/drill-facts.ts'
import { describe, expect, it } from 'vitest'
import type { MessageSample } from '#traffic/message-sample.ts'
import { buildReport } from '../report.ts'
import type { RunFacts } from '../report-checks.ts'
import { longestWaitText } from '../report-words.ts'

const named = (name: string, change: Partial<RunFacts>) =>
  buildReport(facts(change)).checks.find(check => check.name === name)

/** Every tenth message is from user `c`, and is acknowledged after `ackMs`. */
function withOther(ackMs: number, change: Partial<MessageSample> = {}): MessageSample[] {
  return traffic(6_000, 6_200, 12_000).map((message, i) => {
    const ackedMs = message.dueMs + ackMs
    const other = { sender: 'c', receiver: 'a', session: 'p2p/a/c', ackedMs, ...change }
    return i % 10 > 0 ? message : { ...message, ...other, deliveredMs: ackedMs + 3 }
  })
}

describe('acknowledgement', () => {
  it('fails if all users wait without a fault', () => {
    const waiting = (ms: number) =>
      traffic(6_000, 6_200, 12_000).map(message => ({ ...message, ackedMs: message.dueMs + ms }))
    expect(named('acknowledgement', { samples: waiting(900) })?.ok).toBe(true)
    expect(named('acknowledgement', { samples: waiting(1_100) })?.ok).toBe(false)
  })
})

describe('reading', () => {
  it('fails if users of a set without a fault wait for history', () => {
    const read = (set: string, ms: number) => ({ reads: [{ uid: 'a', set, atMs: 7_000, ms }] })
    expect(named('reading', read('s2', 2_900))?.ok).toBe(true)
    expect(named('reading', read('s2', 3_100))?.ok).toBe(false)
    expect(named('reading', read('s1', 3_100))).toBeUndefined()
  })

  it('leaves out the time that slow elections take after a fault', () => {
    const reads = [{ uid: 'a', set: 's1', atMs: 25_000, ms: 3_100 }]
    expect(named('reading', { reads })?.ok).toBe(false)
    expect(named('reading', { reads, electionMinMs: 10_000 })).toBeUndefined()
  })
})

describe('fairness', () => {
  it('fails if one user waits much longer than the others without a fault', () => {
    expect(named('fairness', { samples: withOther(400) })?.ok).toBe(true)
    expect(named('fairness', { samples: withOther(3_000) })).toMatchObject({
      ok: false,
      examples: ['c waited 3.0\u00a0s for the acknowledgement of a message (median)']
    })
  })

  it('passes if all users wait', () => {
    const samples = withOther(3_000).map(message => ({
      ...message,
      ackedMs: message.dueMs + 3_000
    }))
    expect(named('fairness', { samples })?.ok).toBe(true)
  })

  it('ignores messages that were due during a fault or its recovery', () => {
    const faults = [{ ...kill, atMs: 1_500, repairedMs: 2_000 }]
    expect(named('fairness', { samples: withOther(3_000), faults })).toBeUndefined()
  })

  it('keeps a slow user from raising the limit of delivery, and from blaming a fault', () => {
    const samples = withOther(3_000)
    const late = samples.find(({ dueMs, sender }) => dueMs > 9_000 && sender === 'a')!
    Object.assign(late, { liveWaitMs: 5_000 })
    const report = buildReport(facts({ samples }))
    expect(report.checks.find(({ name }) => name === 'delivery')).toMatchObject({
      ok: false,
      examples: [expect.stringMatching(/^a connected device of b received msgid \d+ of p2p\/a\/b /)]
    })
    const text = longestWaitText(buildReport(facts({ samples: withOther(3_000) })))
    expect(text).toContain('this user usually waits 3.0\u00a0s')
  })
})

describe('the order of sending', () => {
  /** All of `a`'s messages are acknowledged together, and `count` pairs have swapped msgids. */
  const swapped = (count: number): MessageSample[] => {
    const samples = traffic(6_000, 6_200, 12_000).map(message => ({ ...message, ackedMs: 12_000 }))
    for (let i = 0; i < 2 * count; i += 2) {
      const first = samples[i]!
      const second = samples[i + 1]!
      samples[i] = { ...first, msgid: second.msgid }
      samples[i + 1] = { ...second, msgid: first.msgid }
    }
    return samples
  }

  it('is checked for messages that were in flight together', () => {
    const check = named('sending-order', { samples: swapped(0) })
    expect(check).toMatchObject({
      ok: true,
      detail: expect.stringMatching(/^0 of 1,099 messages/)
    })
  })

  it('must not differ for any', () => {
    const check = named('sending-order', { samples: swapped(1) })
    expect(check?.ok).toBe(false)
    expect(check?.examples[0]).toBe(
      'a sent message 1 of p2p/a/b before message 2, but their msgids are 2 and 1'
    )
    expect(buildReport(facts({ samples: swapped(1) })).messages.reversed).toBe(1)
  })
})
