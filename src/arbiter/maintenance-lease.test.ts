import { maintenanceLeaseMs } from '@ringset/routing-table'
import { ArbiterNode } from '@ringset/test/support/arbiter-node.ts'
import { FakeRaftGroup } from '@ringset/test/support/fake-replica.ts'
import { expect, it } from 'vitest'

function arbiters() {
  const group = new FakeRaftGroup()
  const [first, second] = [new ArbiterNode(group, 1), new ArbiterNode(group, 2)]
  group.lead(1)
  first.run(100)
  return { group, first, second }
}

function request({ arbiter }: ArbiterNode, id: string, isRelease = false): void {
  arbiter.changes.changeLease({ holder: { id, description: '', process: '' }, isRelease }, () => {})
}

function holderAfter(node: ArbiterNode, forMs: number): string | undefined {
  node.run(forMs)
  return node.arbiter.changes.leaseHolder()?.id
}

it('one of two concurrent requests gets the lease, and only that one can release it', () => {
  const { first } = arbiters()
  request(first, 'a')
  request(first, 'b')
  expect(holderAfter(first, 100)).toBe('a')
  request(first, 'b', true)
  expect(holderAfter(first, 100)).toBe('a')
  request(first, 'a', true)
  expect([holderAfter(first, 100), first.epoch]).toEqual([undefined, 1])
})

it('only renewals by the holder delay the expiry', () => {
  const { first } = arbiters()
  for (let i = 0; i < 3; i++) {
    request(first, 'a')
    expect(holderAfter(first, maintenanceLeaseMs - 1_000)).toBe('a')
  }
  request(first, 'b')
  expect(holderAfter(first, 2_000)).toBeUndefined()
})

it('a new leader keeps the lease for the full time, and then expires it', () => {
  const { group, first, second } = arbiters()
  request(first, 'a')
  for (const node of [first, second]) node.run(maintenanceLeaseMs - 1_000)
  group.lead(2)
  expect(holderAfter(second, maintenanceLeaseMs - 1_000)).toBe('a')
  expect(holderAfter(second, 2_000)).toBeUndefined()
})

it('concurrent renewals keep a lease, but do not bring back one that has expired', () => {
  const { first } = arbiters()
  const refusals: unknown[] = []
  const renew = (id: string) => first.arbiter.changes.renewLease(id, code => refusals.push(code))
  request(first, 'a')
  expect(holderAfter(first, maintenanceLeaseMs - 1_000)).toBe('a')
  renew('a')
  renew('a')
  expect(holderAfter(first, maintenanceLeaseMs - 1_000)).toBe('a')
  renew('b')
  expect(holderAfter(first, 2_000)).toBeUndefined()
  renew('a')
  expect(holderAfter(first, 100)).toBeUndefined()
  expect(refusals).toEqual([undefined, undefined, undefined, undefined])
})

it('a stall of the leader does not count against the holder', () => {
  const { first } = arbiters()
  request(first, 'a')
  first.run(10_000)
  first.env.now += 2 * maintenanceLeaseMs
  expect(holderAfter(first, maintenanceLeaseMs - 11_000)).toBe('a')
  expect(holderAfter(first, 2_000)).toBeUndefined()
})
