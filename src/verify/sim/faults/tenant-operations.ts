import type { TenantCommand } from '@ringset/arbiter'
import type { Prng } from '@ringset/base'
import type { CoveragePoint } from '../coverage-points.ts'
import { pick } from '../swarm.ts'
import { simRooms } from '../users/room-listener.ts'
import { simSequences } from '../users/sim-backend.ts'
import type { World } from '../world.ts'
import { atArbiter } from './slot-operations.ts'

/** `tenant add` with a set moves the new slots about this long after it has split them. */
const followUpMs = 20

/**
 * Adds a tenant for names that are in use, places it, moves some of its slots, or removes it and
 * moves them back. The prefixes have one or two characters, so that some extend others.
 */
export function changeTenants(world: World, random: Prng): void {
  const names = [
    ...world.devices.map(({ uid }) => uid),
    ...(world.groups?.keys ?? []),
    ...(world.amender?.keys ?? []),
    ...simRooms,
    ...simSequences
  ]
  const prefix = pick(random, names).slice(0, pick(random, [1, 2, 2]))
  const setId = pick(random, world.topology.firstSets)
  const [choice, at] = [random.below(8), random.float()]
  const isExclusive = random.below(3) === 0
  const moved = names.filter(() => random.below(2) === 0)
  atArbiter(world, ({ changes }, view) => {
    const { table } = view
    if (table === undefined) return
    const request = (given: TenantCommand, mark: CoveragePoint): void =>
      changes.changeRouting(given, refusal => {
        if (refusal === undefined) world.marks.hit(mark)
      })
    const split = table.splits?.[Math.floor(at * table.splits.length)]
    const tenant = table.tenants.find(other => other.prefix === split?.prefix)
    if (split === undefined || choice < 2) {
      request(
        { type: 'addTenant', id: `t${Buffer.from(prefix).toString('hex')}`, prefix },
        'tenant added'
      )
      if (choice !== 0) world.kernel.schedule(followUpMs, () => moveAway(world, names, prefix))
    } else if (tenant !== undefined && choice === 2) {
      request({ type: 'removeTenant', id: tenant.id }, 'tenant removed')
    } else if (tenant !== undefined && choice === 3) {
      request(
        { type: 'placeTenant', tenant: tenant.id, sets: [setId], isExclusive },
        'tenant placed'
      )
    } else {
      const placed = table.placements?.find(placement => placement.tenant === tenant?.id)
      for (const name of moved.filter(name => name.startsWith(split.prefix))) {
        const slot = view.slotOf(name)
        const original = slot % table.slotCount
        const to = tenant ? (placed?.sets[0] ?? setId) : view.owner(original)!.setId
        // Sometimes the other users of the slot leave instead.
        changes.move([choice === 4 ? original : slot], to, () => {})
      }
    }
  })
}

/**
 * Moves the slots of the names with this prefix to other sets, possibly while they are being split.
 */
function moveAway(world: World, names: readonly string[], prefix: string): void {
  atArbiter(world, ({ changes }, view) => {
    if (view.table === undefined) return
    for (const name of names.filter(name => name.startsWith(prefix))) {
      const slot = view.slotOf(name)
      const to = world.topology.firstSets.find(id => id !== view.owner(slot)!.setId)
      if (to !== undefined) changes.move([slot], to, () => {})
    }
  })
}
