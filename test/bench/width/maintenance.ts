/* Long operations of an operator. Those that change the cluster for good come last. */

import { join } from 'node:path'
import { pagesOf } from '@ringset/base/async'
import pMap from 'p-map'
import { visits } from './devices.ts'
import { type Operation, range } from './operation.ts'
import {
  accounts,
  general,
  importHistory,
  member,
  people,
  sendMany,
  sentence,
  shop,
  team
} from './shapes.ts'
import type { World } from './world.ts'

async function exportUser(world: World, uid: string): Promise<number> {
  let count = 0
  for await (const page of pagesOf(page => world.api.HTTP.exportUser({ uid, ...page }))) {
    count += page.messages.length
  }
  return count
}

async function erase(world: World, uid: string): Promise<number> {
  await world.logic.eraseUser(uid)
  await world.until(async () => (await world.logic.erasure(uid)).state !== 'running', 400)
  return 1
}

/** An operation on each of some users who have sent one message. */
function smallUsers(verb: string, count: number, act: typeof erase): Operation {
  return {
    name: `${verb} ${count} users with one message each`,
    via: act === erase ? 'LogicClient' : 'HTTP',
    unit: 'call',
    async prepare(world) {
      const uids = range(count).map(() => world.freshName())
      await sendMany(world, count, i => ({ uid: uids[i]!, to: 'desk', body: sentence(world) }))
      return () => pMap(uids, uid => act(world, uid), { concurrency: 16 }).then(() => 1)
    }
  }
}

function silentMember(name: string, groupOf: (world: World) => Promise<string>): Operation {
  return {
    name: `erase a silent member, ${name}`,
    via: 'LogicClient',
    unit: 'user',
    async prepare(world) {
      const uid = world.freshName()
      await world.logic.group(await groupOf(world)).add([uid])
      return () => erase(world, uid)
    }
  }
}

async function smallGroup(world: World): Promise<string> {
  const name = world.freshName()
  await importHistory(world, { name, members: people.slice(1, 31), count: 10 })
  return name
}

const retention: Operation = {
  name: 'apply retention',
  via: 'CLI',
  unit: 'message',
  isDestructive: true,
  async prepare(world) {
    await world.cli('config', 'set', 'retention.graceMs', '0', '--yes')
    const { groups } = await world.once(team)
    const kept = Math.ceil(world.size / 100)
    return async () => {
      await world.cli('config', 'set', 'retention.maxCount', String(kept), '--yes')
      let deleted = 0
      for (const { name, members, count } of groups) {
        let first = 0
        await world.until(async () => {
          first = (await world.logic.history(members[1]!, { group: name! }, 1, 1)).first
          // A conversation may exceed the limit by a quarter.
          return first >= count - 1.25 * kept
        }, 100)
        deleted += first - 1
      }
      return deleted
    }
  }
}

const addSet = (world: World): Promise<string> => world.cli('set', 'add', '--no-rebalance')

/** Prepares the move of a user's slot to the other set. */
async function moveOf(world: World, uid: string): Promise<() => Promise<unknown>> {
  await world.once(addSet)
  await world.logic.lookup([uid])
  const { slot, set } = await world.logic.route(uid)
  return () => world.cli('set', 'slot', 'move', String(slot), set === 's1' ? 's2' : 's1')
}

const backUp = (world: World) => world.cli('backup', 'create', join(world.data, world.freshName()))
const moveShop = async (world: World): Promise<unknown> => (await moveOf(world, 'shop'))()

const moves: Operation[] = [
  {
    name: 'move a slot, team',
    via: 'CLI',
    unit: 'message',
    bystander: member,
    async prepare(world) {
      const move = await moveOf(world, member)
      return () => move().then(async () => (await world.once(team)).readable)
    }
  },
  {
    name: 'move a slot during a backup, shop',
    via: 'CLI',
    unit: 'conversation',
    bystander: 'shop',
    async prepare(world) {
      const customers = await world.once(shop)
      const move = await moveOf(world, 'shop')
      return () => Promise.all([move(), backUp(world)]).then(() => customers)
    }
  },
  ...visits('reconnect, shop after a move', 'shop', { isKnown: true, vias: ['SDK'] }, moveShop),
  ...visits('new device, shop after a move', 'shop', { isKnown: false, vias: ['SDK'] }, moveShop)
]

export const maintenanceOperations: Operation[] = [
  {
    name: 'list events',
    via: 'CLI',
    unit: 'event',
    prepare: async world => async () => {
      const count = String(Math.ceil(world.size / 20))
      const output = await world.cli('app', 'events', 'list', '--json', '--count', count)
      return output.trimEnd().split('\n').length
    }
  },
  ...accounts.map(
    ({ name, uid, shape }): Operation => ({
      name: `export, ${name}`,
      via: 'HTTP',
      unit: 'message',
      prepare: world => world.once(shape).then(() => () => exportUser(world, uid))
    })
  ),
  smallUsers('export', 20, exportUser),
  {
    name: 'back up',
    via: 'CLI',
    unit: 'team message',
    prepare: async world => () => backUp(world).then(() => world.size)
  },
  smallUsers('erase', 50, erase),
  silentMember('small group', smallGroup),
  silentMember('large group', async () => general),
  {
    name: 'erase a member of the team',
    via: 'LogicClient',
    unit: 'team message',
    prepare: async world => () => erase(world, 'u40').then(() => world.size)
  },
  retention,
  ...moves
]
