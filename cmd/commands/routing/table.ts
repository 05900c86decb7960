import { counted, RingsetError } from '@ringset/base'
import { signalWithTimeout } from '@ringset/base/async'
import { getOrInsert } from '@ringset/base/collections'
import type { ClusterControl } from '@ringset/control/interface'
import {
  type ClusterOptions,
  wholeNumber,
  wholeTime,
  withCluster,
  withControl
} from '@ringset/operations/cli'
import { type Adoption, formerTable, watchAdoptions } from '@ringset/operations/operators'
import {
  clean,
  note,
  paint,
  print,
  printJson,
  StopSignals,
  tableLines
} from '@ringset/operations/terminal'
import { placementText, type RoutingTable, slotTotal } from '@ringset/routing-table'
import { type Command, Option } from 'commander'
import { arrivalText, tableChanges } from '../../output/table-changes.ts'

type TableOptions = ClusterOptions & {
  readonly diff?: number | true
  readonly watch?: true
  readonly seconds?: number
}

/** The maximum number of changes that a watch prints per epoch. */
const changesShown = 5

/**
 * @command route table: print the routing table
 * @order 20
 * @json route table: the table, or `{from, to, changes}`; with `--watch` one line for each:
 * `{epoch, node, atMs, arrival}`
 */
export function configureTable(command: Command): void {
  command
    .option(
      '--diff [epoch]',
      'show the changes since this epoch (default: those of the last operation)',
      wholeNumber(1, Number.MAX_SAFE_INTEGER)
    )
    .addOption(new Option('--watch', 'show how each new epoch reaches each node').conflicts('diff'))
    .option('--seconds <n>', 'with --watch: exit after this time', wholeTime('s', 1, 86_400))
  withCluster(
    command,
    'ringset route table',
    'ringset route table --diff',
    'ringset route table --watch'
  )
  command.action((options: TableOptions) => {
    if (options.seconds !== undefined && !options.watch) {
      throw new RingsetError('USAGE', '--seconds needs --watch')
    }
    return withControl(options, control => show(control, options))
  })
}

async function show(control: ClusterControl, options: TableOptions): Promise<void> {
  const { json, diff } = options
  const table = (await control.sample()).table ?? (await control.any(node => node.table()))
  if (options.watch) await watch(control, table, options)
  else if (diff !== undefined) {
    const former = await formerTable(control, diff === true ? undefined : diff)
    const changes = tableChanges(former, table)
    if (json) return printJson({ from: former.epoch, to: table.epoch, changes })
    print(`epoch ${former.epoch} → ${table.epoch}: ${counted(changes.length, 'change')}`)
    for (const change of changes) print(clean(`  ${change}`))
  } else if (json) printJson(table)
  else for (const line of describe(table)) print(line)
}

async function watch(
  control: ClusterControl,
  first: RoutingTable,
  { json, seconds }: TableOptions
): Promise<void> {
  using signals = new StopSignals()
  const end = signalWithTimeout(signals.stop, seconds && seconds * 1_000)
  if (!json) note(`watching the tables after epoch ${first.epoch}`)
  let table = first
  /** When each epoch was first adopted by any node. */
  const startsMs = new Map<number, number>()
  for await (const adoption of watchAdoptions(control, first.epoch, end)) {
    const { node, epoch, atMs, arrival } = adoption
    if (json) {
      print(JSON.stringify({ epoch, node, atMs, arrival: arrival ?? null }))
      continue
    }
    const next =
      epoch > table.epoch &&
      (await control
        .node(node)
        .table(epoch)
        .catch(() => {}))
    if (next) {
      const changes = tableChanges(table, next)
      const more = changes.length > changesShown ? [`${changes.length - changesShown} more`] : []
      const text = [...changes.slice(0, changesShown), ...more].join('; ')
      print(`${paint(`epoch ${epoch}`, 'bold')}: ${clean(text)}`)
      table = next
    }
    const afterMs = atMs - getOrInsert(startsMs, epoch, () => atMs)
    print(clean(`  ${epoch} reached ${node} after ${afterMs.toFixed(1)} ms ${wayText(adoption)}`))
  }
}

function wayText({ arrival, isStored }: Adoption): string {
  if (arrival === undefined) return isStored ? 'from its disk' : 'from its own arbiter'
  return `from ${arrival.from} with ${arrival.carriedBy}, ${arrivalText(arrival)}`
}

function describe(table: RoutingTable): string[] {
  const { clusterId, epoch, runs, moves, grey, pins, tenants, sets, arbiters } = table
  const owned = (setId: string) =>
    runs.reduce((sum, run) => sum + (run.setId === setId ? run.count : 0), 0)
  const processes = sets.flatMap(set => [
    ...set.routers.map(entry => [
      set.id,
      `router ${entry.replicaId}`,
      entry.nodeId,
      entry.role === 'voter' ? entry.state : `${entry.state}, learner`,
      entry.address
    ]),
    ...set.logics.map(entry => [
      set.id,
      `logic ${entry.id}`,
      entry.nodeId,
      entry.state,
      entry.address
    ]),
    ...set.transfers.map(entry => [
      set.id,
      `transfer ${entry.id}`,
      entry.nodeId,
      entry.state,
      entry.clientAddresses.join(' ')
    ])
  ])
  return [
    `cluster ${paint(clusterId, 'bold')}  epoch ${paint(String(epoch), 'bold')}  ${slotTotal(table)} slots in ${counted(runs.length, 'run')}  ${counted(pins.length, 'pin')}`,
    `arbiters: ${arbiters.map(({ replicaId, nodeId }) => `${replicaId} on ${nodeId}`).join(', ')}`,
    '',
    ...tableLines(
      ['set', 'zone', 'state', 'weight', 'slots'],
      sets.map(set => [set.id, set.zone, set.state, set.weight, owned(set.id)])
    ),
    '',
    ...tableLines(['set', 'process', 'node', 'state', 'address'], processes),
    ...moves.map(({ slot, to }) => `slot ${slot} is moving to ${to}`),
    ...tenants.map(({ id, prefix, first, count }) => {
      return `tenant ${id}: users "${prefix}…" in slots ${first}..${first + count - 1}`
    }),
    ...(table.placements ?? []).map(placementText),
    ...pins.map(pin => `pin ${pin.match} ${pin.value} → ${pin.setId}`),
    ...grey.map(
      ({ version }) =>
        `a rule for logic services of version ${version}: see \`ringset app canary list\``
    )
  ]
}
