import type { RoutingTable } from '@ringset/routing-table'
import { describe, expect, it } from 'vitest'
import { numbered, start } from '../support/linked-networks.ts'
import type { NetworkUnderTest } from '../support/peer-network-harness.ts'
import { until } from '../support/until.ts'

const replica = 'arbiter/3'
const gateway = 'transfer/t3'

/** Node a, and two machines with the id b. The new one has taken the replica, but no gateway. */
async function machines({ knowsOfNew }: { knowsOfNew: boolean }) {
  const a = await start({ nodeId: 'a', endpoints: ['x'] })
  const old = await start({ nodeId: 'b', endpoints: [replica, gateway] })
  const fresh = await start({ nodeId: 'b', endpoints: [replica] })
  old.network.place = { address: old.address, epoch: 2 }
  fresh.network.place = { address: fresh.address, epoch: 8 }
  const { address } = knowsOfNew ? fresh : old
  const transfers = [{ id: 't3', nodeId: 'b', address: old.address, bootId: 1, state: 'down' }]
  const table = {
    epoch: knowsOfNew ? 9 : 3,
    arbiters: [{ replicaId: 3, nodeId: 'b', address }],
    sets: [{ id: 's1', routers: [], transfers, logics: [] }]
  } as unknown as RoutingTable
  Object.assign(a.keeper.view(), { table })
  return { a, old, fresh }
}

type Dialer = 'the machine' | 'the peer'

function dial(dialer: Dialer, a: NetworkUnderTest, b: NetworkUnderTest): void {
  const [from, to] = dialer === 'the peer' ? [a, b] : [b, a]
  from.network.learn(to.address, to.address)
  from.network.interest(to.address)
}

const refusals = ({ counts }: NetworkUnderTest): number =>
  counts.get('link_duplicate_nodes_total') ?? 0

async function expectServedBy(a: NetworkUnderTest, b: NetworkUnderTest): Promise<void> {
  await until('delivered', () => a.network.send('x', replica, numbered(1)) && b.received.length > 0)
  expect(a.network.reaches(gateway)).toBe(false)
}

describe.each<Dialer>(['the machine', 'the peer'])('if %s dials', dialer => {
  it.each([true, false])('a replaced machine displaces nobody; known: %s', async knowsOfNew => {
    const { a, old, fresh } = await machines({ knowsOfNew })
    dial('the machine', a, fresh)
    await until('linked', () => a.network.reaches(replica))
    dial(dialer, a, old)
    await until('refused', () => refusals(a) > 0 || a.peers.length > 1)
    expect(a.peers).toEqual([`${replica} up`])
    await expectServedBy(a, fresh)
    // A dial that fails with this code would stop the peer as a copy.
    if (dialer === 'the peer') expect(a.failures).not.toContain('NODE_DUPLICATE')
  })

  it('a replaced machine is refused while its replacement is down', async () => {
    const { a, old, fresh } = await machines({ knowsOfNew: true })
    dial(dialer, a, old)
    await until('refused', () => refusals(a) > 0 || a.peers.length > 0)
    expect(a.peers).toEqual([])
    dial(dialer, a, fresh)
    await expectServedBy(a, fresh)
  })

  it('the replacement displaces the old machine at a peer with an old table', async () => {
    const { a, old, fresh } = await machines({ knowsOfNew: false })
    dial('the machine', a, old)
    await until('linked', () => a.network.reaches(gateway))
    dial(dialer, a, fresh)
    await until('decided', () => fresh.failures.length > 0 || !a.network.reaches(gateway))
    expect(fresh.failures).toEqual([])
    await expectServedBy(a, fresh)
  })

  it('a node that has moved is accepted', async () => {
    const { a, fresh } = await machines({ knowsOfNew: false })
    fresh.network.place = undefined
    dial(dialer, a, fresh)
    await expectServedBy(a, fresh)
  })
})
