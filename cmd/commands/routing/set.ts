import { existsSync } from 'node:fs'
import { RingsetError } from '@ringset/base'
import { clientPorts, dataFolder } from '@ringset/control/config'
import {
  inMaintenance,
  type JsonOptions,
  matching,
  wholeNumber,
  withExample,
  withFoundData,
  withPace
} from '@ringset/operations/cli'
import { type ProcessLayout, pathsOf, processLayouts } from '@ringset/operations/deploy'
import {
  bringSet,
  chooseSetId,
  forgetSetId,
  newSetOf,
  planSet,
  type SetLayout,
  type SetTarget
} from '@ringset/operations/launch'
import type { DeployedSets, Change as MachineChange } from '@ringset/operations/machines'
import {
  type MovePace,
  type PlannedMove,
  SetOperator,
  secondsSince
} from '@ringset/operations/operators'
import {
  clean,
  mustConfirm,
  print,
  printJson,
  withPlanOptions,
  withProgress
} from '@ringset/operations/terminal'
import { type Command, Option } from 'commander'
import {
  leaveCluster,
  movedText,
  nodesToStop,
  type SetScene,
  sayWhatIsLeft
} from '../../leave-set.ts'
import { planLines, progressText } from '../../output/plan-lines.ts'
import { type SetTargetOptions, withFile, withSetTarget } from '../../set-target.ts'
import { atSite, type SiteOptions, withSite } from '../machines/site-options.ts'
import { configureServe } from './set-serve.ts'

interface SetOptions extends SetTargetOptions, SiteOptions, MovePace {
  readonly yes?: true
  readonly dryRun?: true
}
interface AddOptions extends SetOptions {
  readonly weight?: number
  readonly processes?: ProcessLayout
  /** False with `--no-rebalance`. */
  readonly rebalance?: boolean
}

const longTimeoutMs = 60_000

/**
 * @command set: list, add or remove sets; move slots, leaders and replicas
 * @order 70
 * @json set add: `{set, moved, total, aborted, seconds}`; with `--dry-run` `{set, weight, nodes,
 * moves: [{slot, from, to}]}`
 * @json set remove: `{set, moved, total, aborted, seconds, removed}`; with `--dry-run` `{set,
 * nodes, moves: [{slot, from, to}]}`
 */
export function configureSet(command: Command): void {
  withExample(command, 'ringset set add', 'ringset set remove s3 --dry-run')
  const add = command
    .command('add')
    .argument('[id]', 'name of the set (default: the next free number)', newSetId)
    .description('add a set and move its share of the slots to it, without downtime')
    .option(
      '--weight <n>',
      'share of the slots, relative to the other sets (default: 1)',
      wholeNumber(1, 100)
    )
    .addOption(
      new Option(
        '--processes <layout>',
        'in a deployment: what gets its own process (default: as for the other sets)'
      ).choices(processLayouts)
    )
    .option('--no-rebalance', 'do not move slots')
  withPace(add)
  withDryRun(add)
  finish(add, 'ringset set add', 'ringset set add s3 --weight 2 --dry-run')
  add.action(runAdd)
  const remove = command
    .command('remove')
    .argument('<id>', 'name of the set', setId)
    .description('move the slots of a set to the other sets, then remove it permanently')
  withPace(remove)
  withPlanOptions(remove)
  finish(remove, 'ringset set remove s3 --dry-run', 'ringset set remove s3')
  remove.action((id: string, options: SetOptions) =>
    run(options, scene => removeSet(scene, id, options))
  )
  configureServe(command.command('serve').argument('<id>', 'name of the set', setId))
}

function withDryRun(command: Command): void {
  command.option('--dry-run', 'print the plan and change nothing')
}

function finish(command: Command, ...examples: readonly string[]): void {
  command
    .option('-c, --config <file>', 'configuration file, for a cluster that `up` did not start')
    .option('--credential <file>', 'credential file for -c (default: the one in --data)')
  withExample(withSite(withFoundData(command)), ...examples)
}

type Change = (scene: SetScene) => Promise<void>
type Reach = <T>(work: (target: SetTarget) => Promise<T>) => Promise<T>

function isDeployment({ data, config }: SetOptions): boolean {
  return config === undefined && existsSync(dataFolder(data).connectFile)
}

/**
 * @param prepare called before `change`, and only for a deployment. If it resolves with false, the
 * command is complete.
 */
async function run(
  options: SetOptions,
  change: Change,
  prepare?: (deployed: DeployedSets, reach: Reach) => Promise<boolean>
): Promise<void> {
  const { data } = options
  const leased = <T>({ control }: SetTarget, work: () => Promise<T>) =>
    inMaintenance(control, 'a set change', options, work)
  if (!isDeployment(options)) {
    const reach: Reach = work =>
      withSetTarget(options, target => leased(target, () => work(target)))
    return await runScene(options, reach, undefined, change)
  }
  const { DeployedSets } = await import('@ringset/operations/machines')
  await atSite(data, options, async site => {
    const deployed = new DeployedSets(site)
    // Each connection uses the nodes listed in the file at that time.
    const reach: Reach = work => withFile(options, pathsOf(data).config, work)
    await reach(target =>
      leased(target, async () => {
        if ((await prepare?.(deployed, reach)) ?? true)
          await runScene(options, reach, deployed, change)
      })
    )
  })
}

async function runScene(
  options: MovePace,
  reach: Reach,
  deployed: DeployedSets | undefined,
  change: Change
): Promise<void> {
  await withProgress('Ctrl-C stops; rerun the command to resume', (line, signal) =>
    reach(async target => {
      const operator = new SetOperator(target.control)
      const slowOperator = new SetOperator(target.control, longTimeoutMs)
      const work = {
        atOnce: options.atOnce,
        perSecond: options.perSecond,
        signal,
        onMoves: (progress: Parameters<typeof progressText>[0]) =>
          line.show(progressText(progress)),
        onWait: (text: string) => line.show(clean(text))
      }
      const endProgress = () => line.end()
      await change({ target, deployed, operator, slowOperator, work, endProgress })
    })
  )
}

/** Adds a set. On a deployment, it first installs the set's nodes. */
function runAdd(asked: string | undefined, options: AddOptions): Promise<void> {
  if (options.rebalance === false && (options.atOnce ?? options.perSecond) !== undefined) {
    const text = '--no-rebalance cannot be combined with --at-once or --per-second'
    throw new RingsetError('USAGE', text)
  }
  if (options.processes !== undefined && !isDeployment(options)) {
    const text =
      '--processes needs a deployment: after `up` a new set always gets its own processes, and with -c the configuration file defines the processes'
    throw new RingsetError('USAGE', text)
  }
  let id = asked
  const install = (deployed: DeployedSets, reach: Reach) =>
    reach(async ({ control }) => {
      const operator = new SetOperator(control)
      id ??= await deployed.nextId(operator)
      const change = await deployed.planAddition({
        id,
        weight: options.weight,
        processes: options.processes
      })
      if (change === undefined) return true
      await operator.mustBeFree(id)
      if (options.dryRun) {
        const weight = options.weight ?? 1
        const set = { id, zone: 'default', weight, routers: [] }
        const moves =
          options.rebalance === false
            ? []
            : await operator.measure(await operator.planFill(id, set))
        showAddPlan({ id, weight, layout: undefined, moves, steps: stepsOf(change) }, options)
        return false
      }
      if (asked === undefined) chooseSetId(dataFolder(options.data), id)
      await deployed.run(change)
      return true
    })
  return run(options, scene => addSet(scene, id, options), install)
}

const stepsOf = (change: MachineChange | undefined): string[] | undefined =>
  change?.steps.map(({ text }) => text)

async function addSet(
  scene: SetScene,
  asked: string | undefined,
  options: AddOptions
): Promise<void> {
  const { target, operator, slowOperator, work } = scene
  const startMs = performance.now()
  const plan = await planSet(target, operator, asked, options.weight)
  const { id, layout } = plan
  const set = layout === undefined ? newSetOf(target.config(), id) : asNewSet(layout)
  const table = await operator.table()
  const listed = table.sets.find(known => known.id === id)
  if (listed?.state === 'lost') {
    throw new RingsetError('SET_LOST', `set ${id} is lost`, { set: id })
  }
  const weight = listed?.weight ?? set.weight
  if (options.weight !== undefined && options.weight !== weight) {
    throw new RingsetError('USAGE', `set ${id} already has the weight ${weight}`)
  }
  if (options.dryRun) {
    const moves =
      options.rebalance === false ? [] : await operator.measure(await operator.planFill(id, set))
    showAddPlan({ id, weight, layout, moves }, options)
    return
  }
  const carried = await bringSet(target, slowOperator, plan, work, options.rebalance)
  const isComplete = carried.moved === carried.total && !work.signal.aborted
  if (isComplete && scene.deployed) forgetSetId(dataFolder(options.data), id)
  const report = { set: id, ...carried, seconds: secondsSince(startMs) }
  scene.endProgress()
  if (options.json) printJson(report)
  else print(`set ${id} is in service, ${movedText(report)}`)
  sayWhatIsLeft(report, work.signal, `ringset set add ${id}`)
}

function asNewSet({ set, nodes }: SetLayout) {
  const routers = nodes.flatMap(({ id: node, peerPort, roles }) =>
    roles.flatMap(role =>
      role.role === 'router'
        ? [{ replica: role.replica, node, address: `127.0.0.1:${peerPort}` }]
        : []
    )
  )
  return { id: set.id, zone: 'default', weight: set.weight ?? 1, routers }
}

async function removeSet(scene: SetScene, id: string, options: SetOptions): Promise<void> {
  const { target, deployed, operator, slowOperator, work } = scene
  const startMs = performance.now()
  const known = (await operator.table()).sets.some(set => set.id === id)
  const leftOver = deployed?.has(id) ?? target.local?.config.sets.some(set => set.id === id)
  const moves = known || !leftOver ? await operator.planDrain(id) : []
  const change = await deployed?.planRemoval(id)
  if (options.dryRun || !options.yes) {
    const measured = await operator.measure(moves)
    showRemovePlan(
      { id, moves: measured, nodes: nodesToStop(scene, id), steps: stepsOf(change) },
      options
    )
    if (options.dryRun) return
    await mustConfirm(options, `This removes set ${id} permanently.`)
  }
  const carried = known ? await slowOperator.drain(id, work) : undefined
  const uninstall = change && (() => deployed!.run(change))
  await leaveCluster(scene, id, { startMs, carried, uninstall }, options)
  if (deployed) forgetSetId(dataFolder(options.data), id)
}

interface AddPlan {
  readonly id: string
  readonly weight: number
  readonly layout: SetLayout | undefined
  readonly moves: readonly PlannedMove[]
  /** The steps of the change on a deployment's machines. */
  readonly steps?: readonly string[] | undefined
}

function showAddPlan({ id, weight, layout, moves, steps }: AddPlan, { json }: JsonOptions): void {
  if (json) {
    printJson({ set: id, weight, nodes: layout?.nodes ?? [], moves, steps })
    return
  }
  print(`set ${id}, weight ${weight}`)
  steps?.forEach(print)
  for (const { id: node, zone, peerPort, controlPort, roles } of layout?.nodes ?? []) {
    const texts = roles.map(role => {
      if (role.role === 'router') return `router ${role.replica}`
      const ports = clientPorts({}, undefined, role).map(({ port }) => port)
      if (role.role === 'transfer')
        return `transfer ${role.id} on ${new Intl.ListFormat('en-GB').format(ports.map(String))}`
      return role.role === 'logic' ? `logic ${role.id}` : role.role
    })
    const where = zone === undefined ? '' : ` in zone ${zone}`
    print(`node ${node}${where} on ${peerPort} and ${controlPort}: ${texts.join(', ')}`)
  }
  for (const line of planLines(moves)) print(line)
}

interface RemovePlan {
  readonly id: string
  readonly moves: readonly PlannedMove[]
  readonly nodes: readonly string[]
  readonly steps: readonly string[] | undefined
}

function showRemovePlan({ id, moves, nodes, steps }: RemovePlan, { json }: JsonOptions): void {
  if (json) {
    printJson({ set: id, nodes, moves, steps })
    return
  }
  for (const line of planLines(moves)) print(line)
  for (const step of steps ?? []) print(`then ${step}`)
  if (nodes.length > 0)
    print(`then set ${id} is removed and these nodes are stopped: ${nodes.join(', ')}`)
}

const setId = matching(
  /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/,
  '1 to 64 characters from A-Z a-z 0-9 . _ - and start with a letter or digit'
)

/** A new set's id has a lower length limit than other set ids, because it prefixes node names. */
const newSetId = matching(
  /^[A-Za-z0-9][A-Za-z0-9_-]{0,59}$/,
  '1 to 60 characters from A-Z a-z 0-9 _ - and start with a letter or digit'
)
