import { counted } from '@ringset/base'
import { findingText } from '@ringset/control/status'
import type { RowDamage } from '../../faults/row-damage.ts'
import type { GroupComparison, Pass } from '../../observe/compare-replicas.ts'
import { examplesMax, type ReportCheck, type RunFacts } from '../report-checks.ts'

/** Checks the final comparison, and the repair of damaged rows. A check without data is omitted. */
export function replicaChecks({ comparisons, rowDamages = [] }: RunFacts): ReportCheck[] {
  return [
    ...(comparisons === undefined ? [] : [compared(comparisons, rowDamages)]),
    ...(rowDamages.length === 0 ? [] : [repaired(rowDamages)])
  ]
}

/** A pass over a running cluster's own data could take hours, so a drill starts none there. */
export function uncomparedReplicas({ isAttached }: RunFacts): string[] {
  return isAttached ? ['equal replicas (run `ringset set replica compare`)'] : []
}

function compared(groups: readonly GroupComparison[], damages: readonly RowDamage[]): ReportCheck {
  const differences = groups.flatMap(({ group, earlier, differing }) => {
    const damaged = damages.filter(({ set }) => set === group)
    const unrepaired = damaged.filter(({ outcome }) => outcome === 'open')
    const passes = [
      ...(earlier === undefined || isExplained(earlier, damaged) ? [] : [earlier]),
      ...(differing === undefined || isExplained(differing, unrepaired) ? [] : [differing])
    ]
    return passes.map(pass => `${group}: ${findingText(pass)}`)
  })
  const open = groups.flatMap(({ group, open }) => (open === undefined ? [] : `${group}: ${open}`))
  const rows = groups.reduce((sum, group) => sum + group.rows, 0)
  const ok = differences.length === 0 && (open.length === 0 || 'unknown')
  const details = {
    true: `${counted(rows, 'row is', 'rows are')} equal on all replicas of ${counted(groups.length, 'group')}`,
    false: 'replicas have different rows',
    unknown: 'not all replicas were found equal'
  }
  const examples = (ok === false ? differences : open).slice(0, examplesMax)
  return { name: 'replicas', ok, detail: details[`${ok}`], examples }
}

/** Whether a pass has only outvoted replicas that the drill has damaged. */
function isExplained({ outvoted, undecidedRows }: Pass, damages: readonly RowDamage[]): boolean {
  const nodes = damages.map(({ node }) => node)
  return undecidedRows === 0 && outvoted.length > 0 && outvoted.every(id => nodes.includes(id))
}

const outcomeTexts = {
  overlooked: 'a comparison found the replicas equal, although the damage was still there',
  vanished: 'the damaged rows were replaced before a comparison',
  open: 'not repaired in time'
}

function repaired(damages: readonly RowDamage[]): ReportCheck {
  const has = (wanted: RowDamage['outcome']) => damages.some(({ outcome }) => outcome === wanted)
  const problems = damages.flatMap(({ node, outcome, reason }) =>
    outcome === 'repaired' ? [] : [node, outcomeTexts[outcome], reason ?? []].flat().join(': ')
  )
  return {
    name: 'repair',
    ok: !has('overlooked') && !has('open') && (!has('vanished') || 'unknown'),
    detail: `${damages.length - problems.length} of ${counted(damages.length, 'damaged replica')} outvoted and rebuilt`,
    examples: problems.slice(0, examplesMax),
    timeLimit: has('open') && !has('overlooked')
  }
}
