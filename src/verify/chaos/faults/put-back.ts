import { RingsetError, shellWord } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import type { ClusterControl } from '@ringset/control/interface'
import type { OpenChanges } from '@ringset/operations/launch'
import { SlotOperator, TransferOperator, ZoneOperator } from '@ringset/operations/operators'
import { ownersOf } from '@ringset/routing-table'

const patienceMs = 60_000
const pollMs = 200

/**
 * Lets gateways accept clients again. Those that still drain, or are unreachable now, remain in
 * `changes`.
 */
export async function undrain(
  control: ClusterControl,
  changes: OpenChanges,
  gateways: readonly string[]
): Promise<void> {
  const operator = new TransferOperator(control)
  for (const id of gateways) {
    const drains = await operator.undrain(id).then(
      ({ state }) => state !== 'up',
      // A gateway of a removed set no longer exists.
      (error: Partial<RingsetError>) => error.code !== 'TRANSFER_UNKNOWN'
    )
    if (!drains) changes.end([{ kind: 'gateway', id }])
  }
}

/**
 * Cancels the zone drains that a drill started. Those that fail remain in `changes`.
 * @param only restricts this to one zone. Default: all.
 */
export async function undrainZones(
  control: ClusterControl,
  changes: OpenChanges,
  only?: string
): Promise<void> {
  for (const change of changes.of('zone')) {
    if (change.id !== (only ?? change.id)) continue
    const done = await new ZoneOperator(control).undrain(change.id).catch(() => undefined)
    if (done !== undefined) changes.end([change])
  }
}

/** Gateways that a drill has drained, and that do not accept clients yet. */
export function drainedIn(changes: OpenChanges): string[] {
  return changes.of('gateway').map(({ id }) => id)
}

/**
 * Lets gateways accept clients again, waits for unfinished slot moves, and moves the slots back.
 * Throws TIMEOUT and cluster errors.
 */
export async function putBack(control: ClusterControl, changes: OpenChanges): Promise<void> {
  const patience = { timeoutMs: patienceMs, intervalMs: pollMs }
  const areUndrained = async (): Promise<boolean> => {
    await undrain(control, changes, drainedIn(changes))
    return drainedIn(changes).length === 0
  }
  if (!(await waitUntil(areUndrained, patience))) {
    const text = `still draining: ringset node gateway undrain ${drainedIn(changes).map(shellWord).join(', ')}`
    throw new RingsetError('TIMEOUT', text)
  }
  const areZonesBack = async (): Promise<boolean> => {
    await undrainZones(control, changes)
    return changes.of('zone').length === 0
  }
  if (!(await waitUntil(areZonesBack, patience))) {
    const text = `still drained: ringset node zone undrain ${changes.of('zone')[0]!.id}`
    throw new RingsetError('TIMEOUT', text)
  }
  const slots = changes.of('slot')
  const homes = new Map(slots.map(({ id, home }) => [Number(id), home]))
  const areBack = async (isLast: boolean): Promise<boolean> => {
    const { runs, moves } = await control.any(node => node.table())
    const owners = ownersOf(runs)
    const away = [...homes]
      .map(([slot, to]) => ({ slot, from: owners[slot]!, to }))
      .filter(({ from, to }) => from !== to)
    const underWay = moves.some(({ slot }) => homes.has(slot))
    if (away.length === 0 && !underWay) return true
    if (isLast) {
      const text = `${away.length} slots are not back in their original sets; run: ringset set slot rebalance`
      throw new RingsetError('TIMEOUT', text)
    }
    if (!underWay) await new SlotOperator(control).carry(away)
    return false
  }
  if (homes.size > 0) await waitUntil(areBack, patience)
  changes.end(slots)
}
