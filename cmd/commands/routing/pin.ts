import { RingsetError } from '@ringset/base'
import { type ClusterOptions, withCluster, withControl, withExample } from '@ringset/operations/cli'
import {
  type CarryOptions,
  type Pinned,
  PinOperator,
  type PinReport,
  type PinView,
  SlotOperator,
  slotsText
} from '@ringset/operations/operators'
import {
  exitCodes,
  note,
  paint,
  print,
  printJson,
  tableLines,
  withProgress
} from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { pauseText, planLines, progressText } from '../../output/plan-lines.ts'

interface PinOptions extends ClusterOptions {
  readonly group?: string
  readonly tenant?: string
  readonly prefix?: string
  /** False with `--no-wait`. */
  readonly wait: boolean
}
interface AddOptions extends PinOptions {
  readonly set: string
  readonly dryRun?: true
}
interface RemoveOptions extends PinOptions {
  readonly now?: true
}

/**
 * @command set pin: pin a user, group or tenant to a set
 * @order 40
 * @json set pin add, set pin remove: `{uid, tenant, prefix, first, slots, set, owners: {SET:
 * slots}, moving, moved, total, aborted, changed, seconds}`, where `uid` or `tenant` is empty;
 * with `--dry-run` `moves: [{slot, from, to}]` in place of the last five
 * @json set pin list: `{slotCount, pins: [{uid, tenant, prefix, first, slots, set, owners: {SET:
 * slots}, moving}]}`
 */
export function configurePin(command: Command): void {
  withExample(command, 'ringset set pin add ann --set s2', 'ringset set pin list')
  const add = command
    .command('add')
    .description('pin the slot of a user or group, or the slots of a tenant, to a set')
    .requiredOption('--set <set>', 'target set')
    .option('--dry-run', 'print the plan and change nothing')
    .option('--no-wait', 'return as soon as the moves have started')
  withPinned(add)
  withCluster(add, 'ringset set pin add ann --set s2', 'ringset set pin add --tenant acme --set s2')
  add.action((uid: string | undefined, options: AddOptions) =>
    runAdd(pinnedOf(uid, options), options)
  )
  const remove = command
    .command('remove')
    .description('remove the pin of a user, group or tenant')
    .option('--now', 'move the slots back now instead of at the next rebalance')
    .option('--no-wait', 'with --now: return as soon as the moves have started')
  withPinned(remove)
  withCluster(remove, 'ringset set pin remove ann', 'ringset set pin remove ann --now')
  remove.action((uid: string | undefined, options: RemoveOptions) =>
    runRemove(pinnedOf(uid, options), options)
  )
  const list = command
    .command('list')
    .description('show all pins and tenants, and the sets of their slots')
  withCluster(list, 'ringset set pin list')
  list.action((options: PinOptions) => runList(options))
}

function withPinned(command: Command): void {
  command
    .argument('[uid]', 'uid of the user')
    .option('--group <group>', 'name of a group, instead of a user')
    .option('--tenant <tenant>', 'name of a tenant, instead of a user')
    .option('--prefix <prefix>', 'prefix of a tenant, instead of a user')
}

/** Throws USAGE unless exactly one of the uid, group, tenant and prefix is given. */
function pinnedOf(uid: string | undefined, { group, tenant, prefix }: PinOptions): Pinned {
  const named = [uid, group, tenant, prefix].filter(name => name !== undefined)
  if (named.length !== 1) {
    throw new RingsetError('USAGE', 'specify exactly one of: a user, --group, --tenant, --prefix')
  }
  if (uid !== undefined) return { uid }
  // A group's name is routed like a uid.
  if (group !== undefined) return { uid: group }
  return tenant === undefined ? { prefix: prefix! } : { tenant }
}

async function runAdd(pinned: Pinned, options: AddOptions): Promise<void> {
  const { set, dryRun, json, wait } = options
  if (dryRun) {
    const plan = await withControl(options, async control => {
      const planned = await new PinOperator(control).plan(pinned, set)
      return { ...planned, moves: await new SlotOperator(control).measure(planned.moves) }
    })
    if (json) return printJson(plan)
    print(`${nameOf(plan)} would be pinned to set ${set}: ${rangeText(plan)}`)
    for (const line of planLines(plan.moves)) print(line)
    return
  }
  const report = await carried(options, (operator, how) => operator.add(pinned, set, how))
  if (json) printJson(report)
  else {
    const already = report.changed ? '' : ' already'
    print(
      `${paint(nameOf(report), 'bold')} is pinned to set ${set}${already}: ${rangeText(report)}`
    )
    for (const line of whereLines(report)) print(line)
  }
  if (report.aborted.length > 0) {
    note('moves were aborted, but the pin exists; run the same command again to retry')
  }
  if (wait && report.owners[set] !== report.slots) process.exitCode = exitCodes.refused
}

async function runRemove(pinned: Pinned, options: RemoveOptions): Promise<void> {
  const { now = false, json, wait } = options
  const report = await carried(options, (operator, how) => operator.remove(pinned, now, how))
  if (now && wait && report.moved < report.total) process.exitCode = exitCodes.refused
  if (json) return printJson(report)
  const what = report.changed ? 'is no longer pinned' : 'was not pinned'
  print(`${paint(nameOf(report), 'bold')} ${what}: ${rangeText(report)}`)
  for (const line of whereLines(report)) print(line)
  if (!now) note('`ringset set slot rebalance` moves slots without a pin to their sets in the ring')
}

async function runList(options: PinOptions): Promise<void> {
  const found = await withControl(options, control => new PinOperator(control).list())
  if (options.json) return printJson(found)
  const rows = found.pins.map(pin => [
    nameOf(pin),
    slotsOf(pin),
    pin.set || 'not pinned',
    placesText(pin)
  ])
  for (const line of tableLines(['who', 'slots', 'pinned to', 'location'], rows)) print(line)
  print(`there are ${found.slotCount} slots; pinning a user pins all users in the same slot`)
}

function carried(
  options: PinOptions,
  work: (operator: PinOperator, how: CarryOptions) => Promise<PinReport>
): Promise<PinReport> {
  return withProgress('Ctrl-C stops waiting, not the moves', (line, signal) => {
    const onProgress: CarryOptions['onProgress'] = progress => line.show(progressText(progress))
    const how = { wait: options.wait, signal, onProgress }
    return withControl(options, control => work(new PinOperator(control), how))
  })
}

const nameOf = ({ uid, tenant }: PinView): string => (uid === '' ? `tenant ${tenant}` : uid)

const slotsOf = ({ first, slots }: PinView): string =>
  slots === 1 ? `${first}` : `${first}..${first + slots - 1}`

function rangeText(view: PinView): string {
  const range = `${view.slots === 1 ? 'slot' : 'slots'} ${slotsOf(view)}`
  if (view.uid !== '') return `${range}, with all other users of the slot`
  return `${range}, used only by users with the prefix "${view.prefix}"`
}

function placesText({ owners, moving }: PinView): string {
  const places = Object.entries(owners).sort()
  const parts = places.map(([id, count]) => `${count} in ${id}`)
  return (moving === 0 ? parts : [...parts, `${moving} moving`]).join(', ')
}

function whereLines(report: PinReport): string[] {
  const { total, moved, aborted, seconds } = report
  if (total === 0) return [placesText(report)]
  const lines = [
    `${moved} of ${total} slots moved in ${seconds.toFixed(1)} s${pauseText(report)}: ${placesText(report)}`
  ]
  return aborted.length === 0 ? lines : [...lines, `aborted, not moved: ${slotsText(aborted)}`]
}
