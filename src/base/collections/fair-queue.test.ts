import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { FairQueue } from './fair-queue.ts'

function drain(queue: FairQueue<string>): string[] {
  const taken: string[] = []
  for (let item = queue.take(); item !== undefined; item = queue.take()) taken.push(item)
  return taken
}

describe('a fair queue', () => {
  it('lets a small item of one key pass the backlog of another', () => {
    const queue = new FairQueue<string>(10)
    for (let i = 0; i < 100; i++) queue.add('heavy', `large ${i}`, 60)
    expect(queue.take()).toBe('large 0')
    queue.add('light', 'small', 1)
    expect(queue.take()).toBe('small')
    expect(queue.size).toBe(99)
  })

  it('gives equal shares of cost', () => {
    const queue = new FairQueue<string>(10)
    for (let i = 0; i < 60; i++) queue.add('a', `a${i}`, 10)
    for (let i = 0; i < 60; i++) queue.add('b', `b${i}`, 30)
    const first = Array.from({ length: 40 }, () => queue.take())
    expect(first.filter(item => item!.startsWith('a'))).toHaveLength(30)
  })

  it('forgets removed items', () => {
    const queue = new FairQueue<string>(10)
    const [, b] = ['a', 'b', 'c'].map(item => queue.add('one', item, 5))
    const d = queue.add('two', 'd', 5)
    expect([queue.remove(b!), queue.remove(b!), queue.remove(d)]).toEqual([true, false, true])
    expect([queue.size, queue.cost]).toEqual([2, 10])
    expect(drain(queue)).toEqual(['a', 'c'])
  })

  it('loses nothing and keeps the order of each key', async () => {
    const adds = fc.array(fc.record({ key: fc.constantFrom('a', 'b', 'c'), cost: fc.nat(100) }))
    await fc.assert(
      fc.property(adds, all => {
        const queue = new FairQueue<string>(7)
        const items = all.map(({ key, cost }, i) => ({ key, cost, item: `${key}${i}` }))
        for (const { key, item, cost } of items) queue.add(key, item, cost)
        expect(queue.cost).toBe(items.reduce((sum, { cost }) => sum + cost, 0))
        const taken = drain(queue)
        for (const one of ['a', 'b', 'c']) {
          const expected = items.filter(({ key }) => key === one).map(({ item }) => item)
          expect(taken.filter(item => item.startsWith(one))).toEqual(expected)
        }
        expect([queue.size, queue.cost, queue.costOf('a')]).toEqual([0, 0, 0])
      })
    )
  })
})
