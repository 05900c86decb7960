import type { JsonOptions } from '@ringset/operations/cli'
import { nodesOf, type RetiredSet, retireSet, type SetTarget } from '@ringset/operations/launch'
import type { DeployedSets } from '@ringset/operations/machines'
import {
  type CarriedSlots,
  type SetOperator,
  type SetWork,
  secondsSince,
  slotsText
} from '@ringset/operations/operators'
import { exitCodes, note, print, printJson } from '@ringset/operations/terminal'
import { pauseText } from './output/plan-lines.ts'

/** Context of a command that changes sets. */
export interface SetScene {
  readonly target: SetTarget
  /** The sets on the machines, if the data directory belongs to a deployment. */
  readonly deployed?: DeployedSets | undefined
  /** Used for reads before the first change. */
  readonly operator: SetOperator
  /**
   * Used once changes have begun. Its longer timeouts keep a slow machine from interrupting them.
   */
  readonly slowOperator: SetOperator
  readonly work: SetWork & { readonly signal: AbortSignal }
  /** Called before anything is printed. */
  endProgress(): void
}

export interface SetReport extends CarriedSlots {
  readonly set: string
  readonly seconds: number
}

export interface Leaving {
  readonly startMs: number
  /** Undefined if the table no longer lists the set. */
  readonly carried: CarriedSlots | undefined
  /** Removes the nodes of the set from a deployment's machines. */
  readonly uninstall?: (() => Promise<void>) | undefined
}

/** Removes a set without slots from the cluster, and reports it. */
export async function leaveCluster(
  { target, deployed, slowOperator, work, endProgress }: SetScene,
  id: string,
  { startMs, carried, uninstall }: Leaving,
  { json }: JsonOptions
): Promise<void> {
  const report = (): SetReport => {
    const none = { moved: 0, total: 0, aborted: [] }
    return { set: id, ...(carried ?? none), seconds: secondsSince(startMs) }
  }
  if (carried !== undefined) {
    const through = carried.moved === carried.total && !work.signal.aborted
    if (through) await slowOperator.drainGateways(id, work)
    if (!through || !(await slowOperator.remove(id, work))) {
      endProgress()
      if (json) printJson({ ...report(), removed: false })
      else print(`set ${id} is not removed yet, ${movedText(report())}`)
      sayWhatIsLeft(report(), work.signal, `ringset set remove ${id}`)
      process.exitCode = exitCodes.refused
      return
    }
  }
  work.onWait?.(`stopping the nodes of ${id}`)
  const { local } = target
  const retired = local === undefined ? undefined : await retireSet(local, id)
  endProgress()
  await uninstall?.()
  const rest = deployed
    ? `when all machines are running, remove its nodes with \`ringset set remove ${id}\``
    : 'stop its nodes, and remove the set and its nodes from the configuration'
  if (json) printJson({ ...report(), removed: true })
  else {
    print(`set ${id} is removed, ${movedText(report())}`)
    if (retired !== undefined) stoppedLines(retired).forEach(print)
    else if (uninstall === undefined) print(rest)
  }
  if (retired !== undefined && retired.shared.length > 0) {
    note(`restart ${retired.shared.join(', ')}: they still have roles for the set`)
  }
}

/** The nodes that `leaveCluster` stops. */
export function nodesToStop({ target }: SetScene, id: string): string[] {
  if (target.local === undefined) return []
  return nodesOf(target.config(), id).map(node => node.id)
}

function stoppedLines({ stopped }: RetiredSet): string[] {
  const named = (stuck: boolean): string =>
    stopped
      .filter(({ how }) => (how === 'stuck') === stuck)
      .map(({ id }) => id)
      .join(', ')
  return [
    ...(named(false) === ''
      ? []
      : [`stopped: ${named(false)}; their folders are no longer needed`]),
    ...(named(true) === '' ? [] : [`still running after SIGKILL: ${named(true)}`])
  ]
}

export function movedText(report: SetReport): string {
  const { moved, total, seconds } = report
  return `${moved} of ${total} slots moved in ${seconds.toFixed(1)} s${pauseText(report)}`
}

/** Tells the operator what remains to be done after an incomplete change. */
export function sayWhatIsLeft({ aborted }: SetReport, signal: AbortSignal, again: string): void {
  if (aborted.length > 0) note(`aborted, not moved: ${slotsText(aborted)}`)
  if (aborted.length === 0 && !signal.aborted) return
  note(`to continue: ${again}`)
  process.exitCode = exitCodes.refused
}
