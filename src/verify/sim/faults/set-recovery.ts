import type { World } from '../world.ts'
import { atArbiter } from './slot-operations.ts'

/**
 * Takes the next steps of `ringset recover`: abandons the set, moves its slots to the other sets,
 * and removes it from the table. Call it until the set has left the table.
 */
export function recoverSet(world: World, setId: string, survivorNodeId: string): void {
  const routers = world.topology.replicasOf(setId).filter(({ nodeId }) => nodeId === survivorNodeId)
  const change = { setId, epoch: 0, zone: '', weight: 100, routers }
  atArbiter(world, ({ changes }, view) => {
    const set = view.set(setId)
    if (set === undefined) return
    const { sets, runs, pins } = view.table!
    for (const { match, value } of pins.filter(pin => pin.setId === setId)) {
      if (match !== 'prefix') changes.changeRouting({ type: 'unpin', match, value }, () => {})
    }
    if (set.state !== 'lost') {
      changes.changeSet({ ...change, step: 'lose' }, () => {})
      return
    }
    const others = sets.filter(({ id }) => id !== setId)
    for (const run of runs) {
      if (run.setId !== setId) continue
      for (let slot = run.first; slot < run.first + run.count; slot++) {
        changes.move([slot], others[slot % others.length]!.id, () => {})
      }
    }
    changes.changeSet({ ...change, step: 'remove' }, () => {})
  })
}
