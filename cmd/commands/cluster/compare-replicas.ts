import { counted } from '@ringset/base'
import type { ClusterControl } from '@ringset/control/interface'
import { findingText } from '@ringset/control/status'
import {
  type ClusterOptions,
  sampleOf,
  wholeNumber,
  withCluster,
  withControl
} from '@ringset/operations/cli'
import { arbiterGroup, type ComparisonReport, ReplicaOperator } from '@ringset/operations/operators'
import {
  exitCodes,
  mustConfirm,
  note,
  print,
  printJson,
  withProgress,
  withYes
} from '@ringset/operations/terminal'
import type { Command } from 'commander'

interface Options extends ClusterOptions {
  readonly arbiters?: true
  readonly trust?: number
  readonly yes?: true
}

/**
 * @json set replica compare: `{groups: [{set, endedAtMs, rows, differingRows, undecidedRows,
 * outvoted, disputed, chosen, covered, missed, keptBy}]}`
 */
export function configureCompare(parent: Command): void {
  const command = parent
    .command('compare [set]')
    .description('compare all rows of the replicas now, in one group or in all')
    .option('--arbiters', 'use the arbiter group instead of a set')
    .option(
      '--trust <replica>',
      'settle a dispute: overwrite the replicas that differ with the rows of this one',
      wholeNumber(1, 255)
    )
  withCluster(withYes(command), 'ringset set replica compare', 'ringset set replica compare s1')
  command.action(async (set: string | undefined, options: Options) => {
    if (set !== undefined && options.arbiters) command.error('specify a set or use --arbiters')
    const named = options.arbiters ? arbiterGroup : set
    if (named === undefined && options.trust !== undefined)
      command.error('--trust needs a set or --arbiters')
    if (options.trust !== undefined) {
      const plan = `Replica ${options.trust} wins in every differing row, even where the others agree against it, and they are overwritten. Its own wrong rows become permanent.`
      await mustConfirm(options, plan)
    }
    const groups = await withControl(options, async control =>
      compare(control, named === undefined ? await allGroups(control) : [named], options.trust)
    )
    if (options.json) printJson({ groups })
    else for (const group of groups) print(`${group.set}: ${findingText(group)}`)
    if (groups.every(isEqual)) return
    if (options.trust !== undefined && groups.every(isSettled)) {
      if (!options.json) note('they are rebuilt one at a time; `ringset status` shows the progress')
      return
    }
    if (!options.json) note('`ringset doctor` says what to do')
    process.exitCode = exitCodes.refused
  })
}

const isEqual = ({ differingRows, missed, outvoted, disputed }: ComparisonReport): boolean =>
  differingRows + missed.length + outvoted.length + disputed.length === 0

const isSettled = ({ chosen, undecidedRows, missed }: ComparisonReport): boolean =>
  chosen !== null && undecidedRows + missed.length === 0

async function allGroups(control: ClusterControl): Promise<string[]> {
  const sets = (await sampleOf(control)).table?.sets ?? []
  return [...sets.filter(({ state }) => state !== 'lost').map(({ id }) => id), arbiterGroup]
}

function compare(
  control: ClusterControl,
  groups: readonly string[],
  chosen: number | undefined
): Promise<ComparisonReport[]> {
  return withProgress('Ctrl-C stops waiting; the pass continues', async (line, stop) => {
    const operator = new ReplicaOperator(control, undefined, stop)
    const reports: ComparisonReport[] = []
    for (const group of groups) {
      const show = (rows: number): void =>
        line.show(`${group || 'arbiter'}: ${counted(rows, 'row')} compared`)
      reports.push(await operator.compare(group, show, chosen))
    }
    return reports
  })
}
