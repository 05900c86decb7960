import { expect, it } from 'vitest'
import { SharedPool } from './shared-pool.ts'

it('greedy tenants leave places for the others, and each place is released once', () => {
  const pool = new SharedPool(() => 100)
  const takeAll = (tenant?: string) =>
    Array.from({ length: 200 }).flatMap(() => pool.tryAcquire(tenant) ?? [])
  const taken = ['a', 'b', undefined].map(takeAll)
  expect(taken.map(places => places.length)).toEqual([80, 16, 4])
  for (const release of [taken, taken].flat(2)) release()
  expect(takeAll()).toHaveLength(100)
})
