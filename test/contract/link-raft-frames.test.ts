import { type Packet, packet, priorities, sharedRaftLimits } from '@ringset/protocol/packets'
import { featureLevels, type RoutingTable } from '@ringset/routing-table'
import { expect, it, vi } from 'vitest'
import { fakeTable } from '../support/fake-table-keeper.ts'
import { numbered, pair, upTo } from '../support/linked-networks.ts'
import { until } from '../support/until.ts'

const heartbeat = (term: number, sizeBytes = 8) =>
  packet('RAFT', { data: Buffer.alloc(sizeBytes, term) }, { priority: priorities.urgent, term })

/** Two linked processes with two endpoints each, at a feature level. */
async function linked(level: number) {
  const table = fakeTable(3)
  const [a, b] = await pair({ table, endpoints: ['x', 'x2'] }, { table, endpoints: ['y', 'y2'] })
  a.network.send('x', 'y', numbered(1))
  await until('the link', () => b.received.splice(0).length === 1)
  const nothing = { sets: [], arbiters: [] }
  const view = { ...a.keeper.view(), table: { ...nothing, level } as unknown as RoutingTable }
  vi.spyOn(a.keeper, 'view').mockReturnValue(view)
  return { a, b, frames: () => a.counts.get('packets_to_peers_link_raft_total') ?? 0 }
}

it.each([
  [featureLevels.sharedRaftFrames, 2, 1],
  [featureLevels.sharedRaftFrames, sharedRaftLimits.items + 1, 2],
  [featureLevels.sharedRaftFrames - 1, 2, 0]
])('at level %d, %d heartbeats of a turn arrive in %d shared frames', async (level, count, all) => {
  const { a, b, frames } = await linked(level)
  const sent = upTo(count).map(term =>
    term % 2 === 0 ? { from: 'x', to: 'y2', term } : { from: 'x2', to: 'y', term }
  )
  for (const { from, to, term } of sent) a.network.send(from, to, heartbeat(term))
  await until('all', () => b.received.length === count)
  expect(b.received).toMatchObject(
    sent.map(({ from, to, term }) => ({
      from,
      to,
      packet: { ...heartbeat(term), clusterTag: 7, epoch: 3 }
    }))
  )
  expect(frames()).toBe(all)
})

it('a large message, an append and one of a blind replica have their own frames', async () => {
  const { a, b, frames } = await linked(featureLevels.sharedRaftFrames)
  const data = Buffer.alloc(8)
  const sent: Packet[] = [
    heartbeat(1, sharedRaftLimits.dataBytes + 1),
    packet('RAFT', { data }),
    packet('RAFT', { data, isBlind: true }, { priority: priorities.urgent })
  ]
  for (const one of sent) a.network.send('x', 'y', one)
  await until('all', () => b.received.length === sent.length)
  expect(b.received.map(({ packet }) => packet.payload)).toEqual(sent.map(one => one.payload))
  expect(frames()).toBe(0)
})
