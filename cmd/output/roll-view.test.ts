import { expect, it } from 'vitest'
import { rollLines, rollReport } from './roll-view.ts'

const restarted = { nodes: [], left: [], seconds: 30 }
const unharmed = { acked: 900, lost: 0, duplicated: 0, errors: 0, ok: true, findings: [] }

it.each([
  [{ longestGapMs: 999 }, 'none', 'no effect on users'],
  [{ longestGapMs: 9_207 }, 'delays', 'users waited up to 9,207 ms, and nothing was lost'],
  [
    { longestGapMs: 9_207, errors: 2, ok: false, findings: ['TIMEOUT 2 times'] },
    'failures',
    'users were affected:\n  TIMEOUT 2 times'
  ]
])('the verdict agrees with %j', (stats, effect, verdict) => {
  const report = rollReport(restarted, { ...unharmed, ...stats })
  expect(report.effect).toBe(effect)
  expect(rollLines(report).slice(2).join('\n')).toBe(verdict)
})
