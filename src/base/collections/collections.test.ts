import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { Queue } from './queue.ts'
import { SmallMap } from './small-map.ts'
import { Tally } from './tally.ts'
import { TickList } from './tick-list.ts'

it('a small map behaves like a map, also in its order', async () => {
  const steps = fc.array(fc.record({ key: fc.nat(3), value: fc.option(fc.nat()) }), {
    size: 'max',
    maxLength: 40
  })
  await fc.assert(
    fc.property(steps, all => {
      const small = new SmallMap<number, number>()
      const map = new Map<number, number>()
      for (const { key, value } of all) {
        for (const each of [small, map]) {
          if (value === null) each.delete(key)
          else each.set(key, value)
        }
        expect([small.size, small.get(key), small.values()]).toEqual([
          map.size,
          map.get(key),
          [...map.values()]
        ])
      }
    })
  )
})

it('a queue keeps its order, even if it never becomes empty', async () => {
  const runs = fc.array(fc.record({ pushes: fc.nat(6_000), shifts: fc.nat(6_000) }))
  await fc.assert(
    fc.property(runs, all => {
      const queue = new Queue<number>()
      let pushed = 0
      let shifted = 0
      for (const { pushes, shifts } of all) {
        for (let i = 0; i < pushes; i++) queue.push(pushed++)
        for (let i = 0; i < shifts; i++) {
          if (queue.shift() !== (shifted < pushed ? shifted++ : undefined)) return false
        }
      }
      return queue.size === pushed - shifted
    })
  )
})

it('a tally keeps its counts when it removes the zeros', () => {
  const tally = new Tally()
  tally.add('kept', 3)
  for (let i = 0; i < 10_000; i++) {
    tally.add(`user ${i}`, 1)
    tally.add(`user ${i}`, -1)
  }
  expect([tally.add('kept', -1), tally.get('user 5'), tally.add('user 5', 2)]).toEqual([2, 0, 2])
})

it('a tick list calls a part when it has asked for it, or was woken', () => {
  const calls: string[] = []
  const part = (name: string, restMs: number) => ({
    tick: (nowMs: number) => calls.push(`${name}${nowMs}`) && restMs
  })
  const list = new TickList([part('a', 0), part('b', 50)])
  for (const nowMs of [0, 20, 60]) list.tick(nowMs)
  list.wake()
  list.tick(80)
  expect(calls).toEqual(['a0', 'b0', 'a20', 'a60', 'b60', 'a80', 'b80'])
})
