import { packagePath } from '@ringset/control/machine'
import { expect, it } from 'vitest'
import { searchIndirectCosts } from '../support/costs/indirect.ts'
import { type Finding, searchCosts, worstOf } from '../support/costs/search.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'

/**
 * The work that one user may cause per second, with any request sent as fast as its rate limit
 * allows. If an operation exceeds one of these, make it cheaper, or count its work where it is
 * done.
 */
const ceilings = {
  allocatedBytes: 96 * 1024 * 1024,
  rowsRead: 40_000,
  answerBytes: 2.5 * 1024 * 1024
} as const

/** Each kind of caller gets a node of its own, because the probes change the stored data. */
const callers = { 'a user or an anonymous client': '^(?!key )', 'an API key': '^(?=key )' }

it.each(Object.entries(callers))(
  'no request of %s causes much more work than it is charged',
  async (_, names) => {
    const program = packagePath('dist', 'bin', 'ringset.js')
    const only = new RegExp(`${names}.*(${process.env.RINGSET_PROBES ?? ''})`)
    const columns = Object.entries(ceilings) as [keyof typeof ceilings, number][]
    const needsConfirmation = (finding: Finding): boolean =>
      columns.some(([column, ceiling]) => finding[column] > ceiling)
    const findings = await searchCosts({ program, isCounting: true, only, needsConfirmation })
    for (const [column, ceiling] of columns) {
      console.table(worstOf(findings, column, 10))
      const above = findings.filter(finding => !(finding[column] <= ceiling))
      expect.soft(worstOf(above, column, 20), column).toEqual({})
    }
    const failed = findings.filter(({ outcome }) => /INTERNAL|TIMEOUT|closed/.test(outcome))
    expect.soft(failed.map(({ probe, outcome }) => `${probe.name}: ${outcome}`)).toEqual([])
    // Otherwise the probes do not reach the hostile state, or the counting is broken.
    expect(Math.max(...findings.map(({ rowsRead }) => rowsRead))).toBeGreaterThan(1_000)
    const mostBytes = Math.max(...findings.map(({ allocatedBytes }) => allocatedBytes))
    expect(mostBytes).toBeGreaterThan(ceilings.allocatedBytes / 100)
  },
  hangTimeoutMs(1_200_000)
)

const mib = 1024 * 1024
/**
 * The bytes that the node may allocate per second of an attack, by its audience, and for one read
 * of another user. If a cause exceeds one, add a price to later-work.ts.
 */
const indirectCeilings = {
  'no reader': 12 * mib,
  '32 own streams': 48 * mib,
  'the stream of a bot': 24 * mib,
  read: 4 * mib
}

it(
  'no request causes much work later, or for other users',
  async () => {
    const program = packagePath('dist', 'bin', 'ringset.js')
    const { attacks, reads } = await searchIndirectCosts(program, true)
    console.table({ ...attacks, ...reads })
    for (const [name, { allocatedBytes }] of Object.entries({ ...attacks, ...reads })) {
      const kind = name in reads ? 'read' : name.split(' for ')[1]
      const ceiling = indirectCeilings[kind as keyof typeof indirectCeilings]
      expect.soft(allocatedBytes, name).toBeLessThan(ceiling)
      expect.soft(allocatedBytes, name).toBeGreaterThan(0)
    }
  },
  hangTimeoutMs(600_000)
)
