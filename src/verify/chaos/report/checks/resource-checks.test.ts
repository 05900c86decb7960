import { facts, kill } from '@ringset/test/support/drill-facts.ts'
import { describe, expect, it } from 'vitest'
import { buildReport } from '../report.ts'
import type { RunFacts } from '../report-checks.ts'

const named = (name: string, change: Partial<RunFacts>) =>
  buildReport(facts(change)).checks.find(check => check.name === name)

const kib = 1_024
const mib = 2 ** 20

describe('the logs of nodes', () => {
  const logs = (bytes: number, ms = 20_000) => {
    const nodes = [
      { node: 'a', bytes },
      { node: 'b', bytes: 10 }
    ]
    return { logs: { ms, nodes } }
  }

  it('must not grow with the messages', () => {
    expect(named('logs', logs(50 * kib))?.ok).toBe(true)
    expect(named('logs', logs(550 * kib))).toMatchObject({
      ok: false,
      examples: ['a logged 550 KiB, or 512 bytes for each message of the drill']
    })
    expect(named('logs', {})).toBeUndefined()
  })

  it('may grow with time and with moved slots', () => {
    expect(named('logs', logs(550 * kib, 600_000))?.ok).toBe(true)
    expect(named('logs', { ...logs(550 * kib), sealedMs: Array(200).fill(20) })?.ok).toBe(true)
  })
})

describe('the memory of nodes', () => {
  /** Simulates a process whose memory grows steadily during the drill. */
  const sights = (node: string, grownMib: number) => {
    const memory = Array.from({ length: 12 }, (_, second) => {
      return { atMs: 1_000 + second * 1_000, rssBytes: (100 + (grownMib * second) / 11) * mib }
    })
    return { node, pid: 1, epochs: [], memory, answered: [], lastMs: 12_000 }
  }

  it('is checked for each process, even without a fault', () => {
    const grown = (one: number) => ({ faults: [], sights: [sights('a', one), sights('b', 0)] })
    expect(named('memory', grown(40))?.ok).toBe(true)
    expect(named('memory', grown(200))).toMatchObject({
      ok: false,
      examples: [expect.stringMatching(/^a grew from 1\d\d MiB to 2\d\d MiB$/)]
    })
  })

  it('may grow by a fault that fills it', () => {
    const faults = [{ ...kill, action: 'memoryPressure' as const, atMs: 1_000 }]
    expect(named('memory', { faults, sights: [sights('a', 200)] })?.ok).toBe(true)
  })
})
