import { spawn } from 'node:child_process'
import { RingsetError } from '@ringset/base'
import { placesOf } from '../launch/running-cluster.ts'
import {
  addGateway,
  bringSet,
  planSet,
  retireNode,
  retireSet,
  type SetTarget
} from '../launch/set-change.ts'
import { freeSetId } from '../launch/set-layout.ts'
import { type CarriedSlots, SetOperator, type SetWork } from '../operators/set-operator.ts'
import { SlotOperator } from '../operators/slot-operator.ts'
import { confirmMaintenanceLease, leaseEnvironment } from '../roll/maintenance-lease.ts'
import { superviseProcessGroup } from '../roll/process-group.ts'
import { Stops } from '../roll/stops.ts'
import type { Step } from './advice.ts'

const operatorTimeoutMs = 60_000
const commandTimeoutMs = 30 * 60_000
/**
 * The limit on concurrent batches. It is lower than for a manual move, because the cluster is busy.
 */
const batchesAtOnce = 8

export interface ApplyOptions extends SetWork {
  /** A shell command that provisions and removes nodes: see docs/operate/autoscale.md. */
  readonly command?: string | undefined
}

/** Whether only the operator's command can do this step. */
export function needsCommand(step: Step, { local }: SetTarget): boolean {
  return step.do === 'add-machine' || (step.do !== 'move' && local === undefined)
}

/** Throws NODE_FAILED if the command fails, CANCELLED, and the errors of the operators. */
export async function applyStep(
  target: SetTarget,
  step: Step,
  options: ApplyOptions
): Promise<void> {
  const { control, local } = target
  const work = { batchesAtOnce, ...options }
  const sets = new SetOperator(control, operatorTimeoutMs)
  const call = async (set = '') => {
    await confirmMaintenanceLease()
    await runCommand(options, { action: step.do, set, node: '' })
  }
  switch (step.do) {
    case 'move':
      return mustBeWhole(await new SlotOperator(control, operatorTimeoutMs).carry(step.moves, work))
    case 'add-machine':
      return await call()
    case 'add-set': {
      const id = local ? undefined : await unusedSetId(target, sets)
      if (id !== undefined) {
        await call(id)
        control.setNodes(placesOf(target.config()))
      }
      return mustBeWhole(await bringSet(target, sets, await planSet(target, sets, id), work))
    }
    case 'remove-set':
      mustBeWhole(await sets.drain(step.set, work))
      await sets.drainGateways(step.set, work)
      if (!(await sets.remove(step.set, work))) throw new RingsetError('CANCELLED')
      return void (await (local ? retireSet(local, step.set) : call(step.set)))
    case 'add-gateway':
      return await (local ? addGateway(local, step.set) : call(step.set))
    case 'remove-gateway':
      return await removeGateway(target, step, options)
  }
}

async function removeGateway(
  { control, local }: SetTarget,
  { do: action, id, set, node }: Extract<Step, { do: 'remove-gateway' }>,
  options: ApplyOptions
): Promise<void> {
  const stops = new Stops(control)
  const status = await control.node(node).status(true)
  await stops.afterDrain([id], async () => {
    if (local === undefined) {
      await stops.permit([node])
      return await runCommand(options, { action, set, node })
    }
    await local.stopNodeWith(node, () => stops.stop(status, { graceful: true, restart: false }))
    await retireNode(local, node)
  })
}

function mustBeWhole({ moved, total }: CarriedSlots): void {
  if (moved < total)
    throw new RingsetError('CANCELLED', `only ${moved} of ${total} slots have moved`)
}

/**
 * Returns the id of a set prepared by an earlier attempt, or else an id that has never been used.
 */
async function unusedSetId(target: SetTarget, sets: SetOperator): Promise<string> {
  const config = target.config()
  const used = (await sets.table()).sets.map(({ id }) => id)
  for (;;) {
    const id =
      config.sets.find(({ id }) => !used.includes(id))?.id ?? freeSetId(config, used, undefined)
    try {
      await sets.mustBeFree(id)
      return id
    } catch (error) {
      if ((error as RingsetError).code !== 'SET_USED') throw error
      used.push(id)
    }
  }
}

async function runCommand(
  { command }: ApplyOptions,
  { action, set, node }: Record<'action' | 'set' | 'node', string>
): Promise<void> {
  const env = {
    ...process.env,
    ...leaseEnvironment(),
    RINGSET_ACTION: action,
    RINGSET_SET: set,
    RINGSET_NODE: node
  }
  const child = spawn(command!, {
    shell: true,
    env,
    stdio: ['ignore', 2, 2],
    detached: true
  })
  const [code, signal] = await superviseProcessGroup(child, commandTimeoutMs)
  if (code !== 0) throw new RingsetError('NODE_FAILED', `the command exited with ${signal ?? code}`)
}
