/* An application's chat: a seller whose conversations all have an unread message. */

import pMap from 'p-map'
import { exactly, type Operation, range, repeated } from './operation.ts'
import { sendMany } from './shapes.ts'
import type { World } from './world.ts'

const uid = 'seller'
const group = 'order-0'
/** The groups of another kind. They are the oldest, so a filter cannot find them by paging. */
const tickets = 20
/** The other conversations are direct ones, which are several times faster to set up. */
const groups = 100

/** @returns the number of conversations: 100 at the size 1,000, and 100,000 at 1,000,000. */
async function orders(world: World): Promise<number> {
  const count = Math.ceil(world.size / 10)
  const nameOf = (i: number): string => (i < tickets ? `help-${i}` : `order-${i - tickets}`)
  const create = (i: number) =>
    world.logic.group(nameOf(i)).create({ members: [`client${i}`, uid], data: { state: 'paid' } })
  await pMap(range(Math.min(count, groups)), create, { concurrency: 32 })
  return await sendMany(world, count, i => ({
    uid: `client${i}`,
    ...(i < groups ? { group: nameOf(i) } : { to: uid }),
    body: 'Hello'
  }))
}

async function seller(world: World) {
  const client = await world.device(uid)
  world.defer(() => client.close())
  return client
}

const filters = {
  'unread total': { withTotals: true, limit: 1 },
  'first page': { withTotals: true, limit: 20 },
  'first unread page': { unreadOnly: true, limit: 20 },
  'first page of one kind': { prefix: 'help-', limit: 20 }
}

/** The warm-up of `repeated` makes the leader count the inbox. */
const inboxOperations = Object.entries(filters).flatMap(([name, filter]) =>
  (['HTTP', 'SDK'] as const).map(via =>
    repeated(`inbox, ${name}`, via, async world => {
      const count = await world.once(orders)
      const client = via === 'SDK' ? await world.once(seller) : undefined
      return async () => {
        const { totals } = await (client?.conversations(filter) ??
          world.api.HTTP.listConversations({ uid, ...filter }))
        exactly('prefix' in filter ? tickets : count, totals?.conversations ?? 0)
      }
    })
  )
)

const ofOrder = (name: string, call: (world: World, fresh: string) => unknown): Operation =>
  repeated(name, 'HTTP', async (world, fresh) => {
    await world.once(orders)
    return () => call(world, fresh)
  })

const coldInbox: Operation = {
  name: 'count an inbox for the first time',
  via: 'HTTP',
  unit: 'conversation',
  async prepare(world) {
    await world.once(orders)
    return async () => {
      const { totals } = await world.api.HTTP.listConversations({ uid, withTotals: true })
      return totals!.conversations
    }
  }
}

export const applicationOperations: readonly Operation[] = [
  coldInbox,
  ...inboxOperations,
  ofOrder('inbox, a message and then the unread total', async world => {
    await world.logic.append({ uid: `client${tickets}`, group, body: 'Any news?' })
    await world.api.HTTP.listConversations({ uid, ...filters['unread total'] })
  }),
  ofOrder("set a group's data", (world, state) =>
    world.api.HTTP.updateGroup({ group, settings: { data: { state } } })
  ),
  ofOrder("read a group's receipts", world => world.api.HTTP.listGroupReaders({ group }))
].map(operation => ({ ...operation, needsNoTeam: true }))
