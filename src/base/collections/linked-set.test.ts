import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { Link, LinkedSet } from './linked-set.ts'

it('behaves like a Set', async () => {
  const step = fc.tuple(fc.constantFrom('add', 'add', 'delete', 'clear'), fc.nat(4))
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: 'max' }), steps => {
      const links = [0, 1, 2, 3, 4].map(item => new Link(item))
      const linked = new LinkedSet<number>()
      const model = new Set<number>()
      for (const [operation, item] of steps) {
        linked[operation](links[item]!)
        model[operation](item)
        expect(linked.toArray()).toEqual([...model])
        expect(linked.first).toBe([...model][0])
        expect(linked.isEmpty).toBe(model.size === 0)
        expect(linked.find(listed => listed > 2)).toBe([...model].find(listed => listed > 2))
      }
    })
  )
})
