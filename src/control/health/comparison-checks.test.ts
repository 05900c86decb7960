import { expect, it } from 'vitest'
import type { ReplicaComparison } from '../interface/control-source.ts'
import { comparedText, comparisonView, verdictsText } from '../interface/views/comparison-view.ts'
import type { Facts } from './check.ts'
import { comparisonChecks } from './comparison-checks.ts'

type Pass = NonNullable<ReplicaComparison['last']>

const passWith = (fields: Partial<Pass>): Pass => ({
  ...{ number: 1, endedMs: 60_000, rows: 9, differingRows: 0, undecidedRows: 0, chosen: 0 },
  ...{ outvoted: [], disputed: [], missed: [], keptBy: [], covered: [1, 2, 3], ...fields }
})

function groupWith(passes: Omit<ReplicaComparison, 'isOverdue'>, ids = [1, 2, 3]) {
  const replicas = ids.map(id => ({ id, node: `n${id}`, role: 'follower', voter: true }))
  return { replicas, comparison: comparisonView({ ...passes, isOverdue: false }, replicas) }
}

function findings(router: object, more: object = {}): string[] {
  const sets = [{ id: 's1', state: 'active', router, ...more }]
  const facts = { status: { sets, arbiter: { replicas: [] } }, reports: [{ wallMs: 60_000 }] }
  return comparisonChecks.flatMap(({ code, find }) =>
    find(facts as unknown as Facts).map(({ text }) => `${code}: ${text}`)
  )
}

const lastDiffering = passWith({ differingRows: 1, outvoted: [3] })

it('reports a verdict that a later pass without its replica has left standing', () => {
  const last = passWith({ number: 2, outvoted: [3], missed: [3], covered: [1, 2] })
  const group = groupWith({ last, lastDiffering })
  expect(findings(group)).toEqual([
    expect.stringMatching(/^ReplicaOutvoted: .*contradicts n3.*equal on n1, n2, without n3/)
  ])
  expect(verdictsText(group.comparison)).toBe('equal on n1, n2; outvoted on n3')
})

it('does not show a replica as equal that joined after the last pass', () => {
  const last = passWith({ number: 2, covered: [1, 2] })
  const group = groupWith({ last, lastDiffering }, [1, 2, 4])
  expect(verdictsText(group.comparison)).toBe('equal on n1, n2; not compared yet on n4')
  expect(comparedText([{ name: 'set s1', view: group }])).toMatch(
    /on n1, n2; not compared yet: n4 in set s1$/
  )
  expect(findings(group)).toEqual([expect.stringContaining('on n1, n2 are equal again')])
  const never = { name: 'set s2', view: groupWith({}) }
  expect(comparedText([never])).toBe('the replicas have not been compared yet')
})

it('reports undecided rows of a pass that has not recorded its replicas', () => {
  const last = passWith({ differingRows: 1, undecidedRows: 1, missed: [2], covered: [] })
  const group = groupWith({ last, lastDiffering: last })
  expect(verdictsText(group.comparison)).toBe('disputed on n1, n3; not compared yet on n2')
  expect(findings(group)).toEqual([expect.stringMatching(/^ReplicasDisagree/)])
})

it('says why slots cannot leave a set', () => {
  const heldSlots = [{ reason: 'differing', count: 3, firstSlot: 7 }]
  expect(findings(groupWith({}), { heldSlots })).toEqual([
    'SlotMoveHeld: slot 7 and 2 more cannot leave s1, because the replicas have different rows'
  ])
})
