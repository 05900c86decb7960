import { counted } from '@ringset/base'
import type { ClusterControl } from '@ringset/control/interface'
import { findingText } from '@ringset/control/status'
import { type ClusterOptions, sampleOf, withCluster, withControl } from '@ringset/operations/cli'
import { arbiterGroup, type ComparisonReport, ReplicaOperator } from '@ringset/operations/operators'
import { exitCodes, note, print, printJson, withProgress } from '@ringset/operations/terminal'
import type { Command } from 'commander'

type Options = ClusterOptions & { readonly arbiters?: true }

export function configureCompare(parent: Command): void {
  const command = parent
    .command('compare [set]')
    .description('compare all rows of the replicas now, in one group or in all')
    .option('--arbiters', 'use the arbiter group instead of a set')
  withCluster(command, 'ringset set replica compare', 'ringset set replica compare s1')
  command.action(async (set: string | undefined, options: Options) => {
    if (set !== undefined && options.arbiters) command.error('specify a set or use --arbiters')
    const named = options.arbiters ? arbiterGroup : set
    const groups = await withControl(options, async control =>
      compare(control, named === undefined ? await allGroups(control) : [named])
    )
    if (options.json) printJson({ groups })
    else for (const group of groups) print(`${group.set}: ${findingText(group)}`)
    if (groups.every(({ differingRows, missed }) => differingRows + missed.length === 0)) return
    if (!options.json) note('`ringset doctor` says what to do')
    process.exitCode = exitCodes.refused
  })
}

async function allGroups(control: ClusterControl): Promise<string[]> {
  const sets = (await sampleOf(control)).table?.sets ?? []
  return [...sets.filter(({ state }) => state !== 'lost').map(({ id }) => id), arbiterGroup]
}

function compare(control: ClusterControl, groups: readonly string[]): Promise<ComparisonReport[]> {
  return withProgress('Ctrl-C stops waiting; the pass continues', async (line, stop) => {
    const operator = new ReplicaOperator(control, undefined, stop)
    const reports: ComparisonReport[] = []
    for (const group of groups) {
      const show = (rows: number): void =>
        line.show(`${group || 'arbiter'}: ${counted(rows, 'row')} compared`)
      reports.push(await operator.compare(group, show))
    }
    return reports
  })
}
