import { packet } from '@ringset/protocol/packets'
import { describe, expect, it, vi } from 'vitest'
import { fakeTable } from '../support/fake-table-keeper.ts'
import { numbered, pair, portOf, start, upTo } from '../support/linked-networks.ts'
import { greetRaw } from '../support/raw-node.ts'
import { frameOf } from '../support/raw-peer.ts'
import { until } from '../support/until.ts'

describe('the routing table', () => {
  it('rides on the first packet to who is behind, is in force before that is delivered, and comes once', async () => {
    const [a, b] = await pair({ table: fakeTable(3, 'three') })
    for (const i of upTo(10)) a.network.send('x', 'y', numbered(i))
    await until('all', () => b.received.length === 10)
    expect(b.received.map(r => r.epoch)).toEqual(new Array(10).fill(3))
    expect(b.keeper.adoptions).toEqual(['adopted'])
    expect(a.counts.get('link_tables_sent_total')).toBe(1)
  })

  it('goes from the side that was dialed as well', async () => {
    const [a, b] = await pair({}, { table: fakeTable(3, 'three') })
    a.network.send('x', 'y', numbered(1))
    await until('delivered', () => b.received.length === 1)
    b.network.send('y', 'x', numbered(2))
    await until('answered', () => a.received.length === 1)
    expect(a.received[0]!.epoch).toBe(3)
  })

  it('is attached once per link and epoch while it changes and both sides talk', async () => {
    const [a, b] = await pair({ table: fakeTable(1) })
    for (let epoch = 2; epoch < 20; epoch++) {
      a.keeper.adopt(fakeTable(epoch))
      for (const i of upTo(5)) {
        a.network.send('x', 'y', numbered(i))
        if (b.peers.length > 0) b.network.send('y', 'x', numbered(i))
      }
      await until(`epoch ${epoch} at b`, () => b.keeper.view().epoch === epoch)
    }
    expect(b.keeper.adoptions).toEqual(new Array(b.keeper.adoptions.length).fill('adopted'))
    expect(a.counts.get('link_tables_sent_total')).toBe(b.keeper.adoptions.length)
    expect(a.keeper.adoptions.length).toBe(18)
  })

  it('spreads over idle links by their pings', async () => {
    const limits = { pingMs: 100 }
    const [a, b] = await pair({ limits }, { limits })
    a.network.interest('y')
    await until('up', () => a.peers.length === 1 && b.peers.length === 1)
    b.keeper.adopt(fakeTable(8, 'new'))
    await until('adopted', () => a.keeper.view().epoch === 8)
    expect(a.keeper.adoptions).toEqual(['adopted'])
  })

  it('also spreads over a link between sets, which has no pings while it is idle', async () => {
    let nowMs = 0
    const clock = { nowMs: () => nowMs, wallMs: Date.now }
    const options = { clock, table: fakeTable(3), limits: { pingMs: 10 } }
    const [a, b] = await pair(options, options)
    const separateSets = ({ keeper }: typeof a) =>
      Object.assign(keeper.view(), { table: { sets: [], arbiters: [] } })
    const pings = () =>
      [a, b].map(({ counts }) => counts.get('packets_to_peers_link_pong_total') ?? 0)
    const passUntil = (what: string, holds: () => boolean) =>
      until(what, () => ++nowMs > 0 && holds())
    for (const test of [a, b]) separateSets(test)
    a.network.send('x', 'y', numbered(1))
    await passUntil('pings', () => pings().every(count => count > 1))

    nowMs += 60_000
    const before = pings()
    const checks = vi.spyOn(a.keeper, 'view')
    await passUntil('checks of the link', () => checks.mock.calls.length > 10)
    expect(pings()).toEqual(before)

    b.keeper.adopt(fakeTable(4))
    separateSets(b)
    await passUntil('adopted', () => a.keeper.view().epoch === 4)
    expect(a.peers).toEqual(['y up'])
  })

  it('rides on every packet in the mode that always carries', async () => {
    const [a, b] = await pair({ table: fakeTable(3), carry: 'always' })
    for (const i of upTo(10)) a.network.send('x', 'y', numbered(i))
    await until('all', () => b.received.length === 10)
    expect(a.counts.get('link_tables_sent_total')).toBe(10)
    expect(b.keeper.adoptions).toEqual(['adopted'])
  })

  it('is pulled from who shows a newer one without sending it', async () => {
    const a = await start({ nodeId: 'a', endpoints: ['x'], table: fakeTable(5) })
    const raw = await greetRaw(portOf(a), { epoch: 9 })
    await raw.first('WELCOME')
    for (const i of upTo(20)) raw.write(frameOf(numbered(i), { to: 0, from: 0, epoch: 9 }))
    await raw.first('TABLE_PULL')
    await until('all', () => a.received.length === 20)
    raw.write(frameOf(packet('LINK_PING', {})))
    await raw.first('LINK_PONG')
    expect(raw.frames.filter(f => f.packet.kind === 'TABLE_PULL').length).toBe(1)
    raw.write(frameOf(packet('TABLE', {}), { epoch: 9, table: fakeTable(9) }))
    await until('adopted', () => a.keeper.view().epoch === 9)
    raw.socket.destroy()
  })

  it('is sent again to who asks', async () => {
    const [a, b] = await pair({ table: fakeTable(3) })
    a.network.send('x', 'y', numbered(1))
    await until('delivered', () => b.received.length === 1)
    b.network.send('y', 'x', packet('TABLE_PULL', {}, { bootId: 3, sequence: 4 }))
    await until('answered', () => b.received.length === 2)
    expect(b.received[1]).toMatchObject({
      to: 'y',
      from: 'x',
      packet: { kind: 'TABLE', sequence: 4 }
    })
    expect(a.counts.get('link_tables_sent_total')).toBe(2)
  })
})
