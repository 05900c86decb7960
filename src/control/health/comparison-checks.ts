import { timeUnits } from '@ringset/base'
import type { RaftGroupView } from '../interface/views/cluster-views.ts'
import {
  type ComparisonView,
  endText,
  findingText,
  type PassView
} from '../interface/views/comparison-view.ts'
import { activeRaftGroups } from './availability-checks.ts'
import { type Check, type Facts, topic } from './check.ts'

const guide = 'docs/operate/troubleshooting.md#replicas-differ'

/** Builds a condition from the words that follow "the replicas", for each group. */
function perGroup(
  describe: (comparison: ComparisonView, view: RaftGroupView, facts: Facts) => string | false | null
): Check['find'] {
  return facts =>
    activeRaftGroups(facts).flatMap(({ name, view }) => {
      const text = view.comparison && describe(view.comparison, view, facts)
      return text ? [{ subject: name, text: `${name}: the replicas ${text}` }] : []
    })
}

/** The latest pass with a difference, unless a later one has found the replicas equal. */
function openDifference({ running, last }: ComparisonView): PassView | null {
  return [running, last].find(pass => pass !== null && pass.differingRows > 0) ?? null
}

/** Whether the replicas cannot tell which of them is right. */
function isUndecided(pass: PassView, { replicas }: Pick<RaftGroupView, 'replicas'>): boolean {
  const isAllWrong = replicas.every(({ node, voter }) => !voter || pass.outvoted.includes(node))
  return pass.undecidedRows > 0 || isAllWrong
}

function differenceText(pass: PassView): string {
  const when = pass.endedAtMs === 0 ? 'the running pass' : `the pass that ended at ${endText(pass)}`
  const kept = pass.keptBy.length > 0 ? `; the rows are kept on ${pass.keptBy.join(', ')}` : ''
  return `in ${when}, ${findingText(pass)}${kept}`
}

/** Checks that the replicas of each group have the same rows. */
export const comparisonChecks: Check[] = topic('comparison', {
  ReplicaOutvoted: {
    severity: 'critical',
    alertMinutes: 0,
    remedy: `the replica is rebuilt as soon as all other replicas of its group are healthy. Check its disk and memory (${guide})`,
    find: perGroup((comparison, view) => {
      const pass = openDifference(comparison)
      return pass && !isUndecided(pass, view) && `differ: ${differenceText(pass)}`
    })
  },
  ReplicasDisagree: {
    severity: 'critical',
    alertMinutes: 0,
    remedy: `nothing is overwritten. Start any replica that is down, or choose the right one (${guide})`,
    find: perGroup((comparison, view) => {
      const pass = openDifference(comparison)
      return pass && isUndecided(pass, view) && `disagree: ${differenceText(pass)}`
    })
  },
  // A repair can be over before the next scrape, so the alert must outlast it.
  ReplicasDiffered: {
    severity: 'warning',
    alertMinutes: 0,
    remedy: `check the disk and memory of that node, and the kept rows (${guide}). This warning ends after a day`,
    find: perGroup((comparison, _, { reports }) => {
      const pass = comparison.lastDiffering
      if (pass === null || openDifference(comparison) !== null) return false
      const isRecent = reports.some(({ wallMs }) => wallMs - pass.endedAtMs < timeUnits.d)
      return isRecent && `are equal again, but ${differenceText(pass)}`
    })
  },
  ComparisonOverdue: {
    severity: 'warning',
    alertMinutes: 60,
    remedy: 'run: ringset set replica compare',
    find: perGroup(
      ({ isOverdue, last }) =>
        isOverdue && `have not been compared ${last ? `since ${endText(last)}` : 'yet'}`
    )
  }
})
