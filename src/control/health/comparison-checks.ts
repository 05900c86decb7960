import { timeUnits } from '@ringset/base'
import type { RaftGroupView } from '../interface/views/cluster-views.ts'
import {
  type ComparisonView,
  endText,
  findingText,
  heldSlotTexts,
  needsChoice,
  nodesJudged,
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

/** The pass that explains why a replica is in doubt, or null if none is. */
function openDifference(comparison: ComparisonView): PassView | null {
  const { running, last, lastDiffering } = comparison
  if (nodesJudged(comparison, 'outvoted', 'disputed').length === 0) return null
  return [running, last, lastDiffering].find(pass => pass?.differingRows) ?? null
}

/** Whether no replica will be rebuilt without an operator. */
function isUndecided(pass: PassView, view: RaftGroupView): boolean {
  return pass.undecidedRows > 0 || needsChoice(view)
}

/** Names the replicas whose verdict is older than the last pass. */
function standingText({ last }: ComparisonView, pass: PassView): string {
  return pass === last || pass.endedAtMs === 0 ? '' : `. In the last pass, ${findingText(last!)}`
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
      if (pass === null || isUndecided(pass, view)) return false
      return `differ: ${differenceText(pass)}${standingText(comparison, pass)}`
    })
  },
  ReplicasDisagree: {
    severity: 'critical',
    alertMinutes: 0,
    remedy: `nothing is overwritten: snapshots, splits and moves of the differing rows wait. Start any replica that is down, or choose the right one with \`ringset set replica compare SET --trust REPLICA\` (${guide})`,
    find: perGroup((comparison, view) => {
      const pass = openDifference(comparison)
      if (pass === null || !isUndecided(pass, view)) return false
      return `disagree: ${differenceText(pass)}${standingText(comparison, pass)}`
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
      const equal = nodesJudged(comparison, 'equal').join(', ')
      const now = equal ? `on ${equal} are equal again` : 'are no longer in doubt'
      return isRecent && `${now}, but ${differenceText(pass)}`
    })
  },
  SlotMoveHeld: {
    severity: 'warning',
    alertMinutes: 10,
    remedy: `the slots stay where they are. Settle the dispute, or repair the rows (${guide})`,
    find: ({ status }) =>
      status.sets.flatMap(set => {
        const text = heldSlotTexts(set).join('; ')
        return text ? [{ subject: `set ${set.id}`, text }] : []
      })
  },
  ComparisonOverdue: {
    severity: 'warning',
    alertMinutes: 60,
    remedy: [
      {
        words: 'run: ringset set replica compare',
        label: 'Compare the replicas',
        action: { do: 'compare' }
      }
    ],
    find: perGroup(
      ({ isOverdue, last }) =>
        isOverdue && `have not been compared ${last ? `since ${endText(last)}` : 'yet'}`
    )
  }
})
