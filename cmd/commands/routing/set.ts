import type { Command } from 'commander'
import { RingsetError } from '../../../src/base/errors.ts'
import { clientPorts } from '../../../src/config/node-ports.ts'
import { bringSet, newSetOf, planSet } from '../../../src/operations/launch/set-change.ts'
import type { SetLayout } from '../../../src/operations/launch/set-layout.ts'
import { SetOperator } from '../../../src/operations/operators/set-operator.ts'
import type { MovePace, PlannedMove } from '../../../src/operations/operators/slot-operator.ts'
import { secondsSince } from '../../../src/operations/operators/transfer-operator.ts'
import {
  leaveCluster,
  movedText,
  nodesToStop,
  type SetScene,
  sayWhatIsLeft
} from '../../leave-set.ts'
import {
  type JsonOptions,
  matching,
  wholeNumber,
  withData,
  withExample,
  withJson,
  withPace
} from '../../options.ts'
import { planLines, progressText } from '../../output/plan-lines.ts'
import { withProgress } from '../../output/progress-line.ts'
import { clean, print, printJson } from '../../output/terminal.ts'
import { type RecoverOptions, recoverSet } from '../../recover-set.ts'
import { type SetTargetOptions, withSetTarget } from '../../set-target.ts'

interface SetOptions extends SetTargetOptions, JsonOptions, MovePace {
  readonly dryRun?: true
}
interface AddOptions extends SetOptions {
  readonly weight?: number
  /** False with `--no-rebalance`. */
  readonly rebalance?: boolean
}

const longTimeoutMs = 60_000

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
    .option('--no-rebalance', 'do not move slots')
  withPace(add)
  withDryRun(add)
  finish(add, 'ringset set add', 'ringset set add s3 --weight 2 --dry-run')
  add.action((id: string | undefined, options: AddOptions) =>
    run(options, scene => addSet(scene, id, options))
  )
  const remove = command
    .command('remove')
    .argument('<id>', 'name of the set', setId)
    .description('move the slots of a set to the other sets, then remove it permanently')
  withPace(remove)
  withDryRun(remove)
  finish(remove, 'ringset set remove s3 --dry-run', 'ringset set remove s3')
  remove.action((id: string, options: SetOptions) =>
    run(options, scene => removeSet(scene, id, options))
  )
  const recover = command
    .command('recover')
    .argument('<id>', 'name of the set', setId)
    .description(
      'remove a set that has lost its majority permanently, and save the data of one replica'
    )
    .option(
      '--from <replica>',
      'number of the replica to read (default: the one with the most data)',
      wholeNumber(1, 255)
    )
    .option(
      '--accept-loss',
      'consent to data loss; without it, the command prints the possible loss and fails'
    )
  withPace(recover)
  finish(recover, 'ringset set recover s2', 'ringset set recover s2 --from 3 --accept-loss')
  recover.action((id: string, options: RecoverOptions & SetTargetOptions & MovePace) =>
    run(options, scene => recoverSet(scene, id, options))
  )
}

function withDryRun(command: Command): void {
  command.option('--dry-run', 'print the plan and change nothing')
}

function finish(command: Command, ...examples: readonly string[]): void {
  command
    .option('-c, --config <file>', 'configuration file, for a cluster that `up` did not start')
    .option('--credential <file>', 'credential file for -c (default: the one in --data)')
  withExample(withJson(withData(command)), ...examples)
}

async function run(
  options: SetTargetOptions & MovePace,
  change: (scene: SetScene) => Promise<void>
): Promise<void> {
  await withProgress('Ctrl-C stops; the same command continues later', (line, signal) =>
    withSetTarget(options, async target => {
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
      await change({ target, operator, slowOperator, work, endProgress: () => line.end() })
    })
  )
}

async function addSet(
  scene: SetScene,
  asked: string | undefined,
  options: AddOptions
): Promise<void> {
  const paced = options.atOnce ?? options.perSecond
  if (options.rebalance === false && paced !== undefined) {
    const text = '--no-rebalance cannot be combined with --at-once or --per-second'
    throw new RingsetError('USAGE', text)
  }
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
    const moves = options.rebalance === false ? [] : await operator.planFill(id, set)
    showAddPlan({ id, weight, layout, moves }, options)
    return
  }
  const carried = await bringSet(target, slowOperator, plan, work, options.rebalance)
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
  const { target, operator, slowOperator, work } = scene
  const startMs = performance.now()
  const known = (await operator.table()).sets.some(set => set.id === id)
  const leftOver = target.local?.config.sets.some(set => set.id === id) ?? false
  const moves = known || !leftOver ? await operator.planDrain(id) : []
  if (options.dryRun) {
    showRemovePlan({ id, moves, nodes: nodesToStop(scene, id) }, options)
    return
  }
  const carried = known ? await slowOperator.drain(id, work) : undefined
  const again = `ringset set remove ${id}`
  const folders = 'their folders are no longer needed'
  await leaveCluster(scene, id, { startMs, again, carried, folders }, options)
}

interface AddPlan {
  readonly id: string
  readonly weight: number
  readonly layout: SetLayout | undefined
  readonly moves: readonly PlannedMove[]
}

function showAddPlan({ id, weight, layout, moves }: AddPlan, { json }: JsonOptions): void {
  if (json) {
    printJson({ set: id, weight, nodes: layout?.nodes ?? [], moves })
    return
  }
  print(`set ${id}, weight ${weight}`)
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
}

function showRemovePlan({ id, moves, nodes }: RemovePlan, { json }: JsonOptions): void {
  if (json) {
    printJson({ set: id, nodes, moves })
    return
  }
  for (const line of planLines(moves)) print(line)
  if (nodes.length > 0)
    print(`then set ${id} is removed and these nodes are stopped: ${nodes.join(', ')}`)
}

const setId = matching(
  /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/,
  '1 to 64 characters of A-Z a-z 0-9 . _ - and start with a letter or digit'
)

/** Shorter than other set names, because the names of its nodes begin with it. */
const newSetId = matching(
  /^[A-Za-z0-9][A-Za-z0-9_-]{0,59}$/,
  '1 to 60 characters of A-Z a-z 0-9 _ - and start with a letter or digit'
)
