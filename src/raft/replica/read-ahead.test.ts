import * as fc from 'fast-check'
import { expect, it, vi } from 'vitest'
import { MemoryDisk } from '../storage/memory/memory-store.ts'
import { ReplicaGroup } from '../testing/replica-group.ts'
import { HeldRows } from './held-rows.ts'
import type { StateMachine } from './state-machine.ts'

function heldRows() {
  const disk = new MemoryDisk()
  const store = disk.group('g')
  const rows = new HeldRows(store, 0, 0, () => {})
  const write = (): void => {
    rows.whenStored(() => {})
    rows.write(0, 0, undefined)
  }
  return { disk, store, rows, write }
}

/** Stores a chain of rows, each containing the key of the next. */
function chainOf(...keys: string[]) {
  const held = heldRows()
  const { disk, store, rows, write } = held
  for (const [i, key] of keys.entries()) rows.put(key, Buffer.from(keys[i + 1] ?? 'end'))
  write()
  disk.complete()
  const follow = (first: string): string => {
    const next = rows.get(first)?.toString()
    return next === undefined ? first : follow(next)
  }
  const round = (): void => {
    rows.ahead.submit()
    disk.complete()
  }
  const spies = { blocking: vi.spyOn(store, 'getState'), rounds: vi.spyOn(store, 'readStates') }
  return { ...held, ...spies, follow, round }
}

it('all plans of a turn share a round, and an absent row needs none', () => {
  const { rows, blocking, rounds, round } = chainOf('a', 'b', 'c')
  expect(rows.ahead.add(attempt => attempt(() => rows.get('x'))).isReady).toBe(true)
  const plans = [['a', 'x', 'b'], ['b'], ['c']].map(keys =>
    rows.ahead.add(attempt => {
      for (const key of keys) attempt(() => rows.get(key))
    })
  )
  expect(plans.some(({ isReady }) => isReady)).toBe(false)
  round()
  expect(plans.every(({ isReady }) => isReady)).toBe(true)
  expect(rounds.mock.calls.map(([keys]) => keys)).toEqual([['a', 'b', 'c']])
  expect(['a', 'b', 'c'].map(key => `${rows.get(key)}`)).toEqual(['b', 'c', 'end'])
  expect(blocking).not.toHaveBeenCalled()
})

it('a row whose key depends on another one takes a further round, up to a limit', () => {
  const { rows, blocking, follow, round } = chainOf('a', 'b', 'c', 'd', 'e', 'f')
  const long = rows.ahead.add(attempt => attempt(() => follow('a')))
  const short = rows.ahead.add(attempt => attempt(() => follow('f')))
  const states = [1, 2, 3, 4].map(() => {
    round()
    return [long.isReady, short.isReady]
  })
  expect(states.map(String)).toEqual(['false,true', 'false,true', 'false,true', 'true,true'])
  expect(follow('a')).toBe('end')
  expect(blocking.mock.calls).toEqual([['e'], ['end']])
})

it('a plan that fails, or whose rows are unreadable, leaves the error to its work', () => {
  const { rows, rounds } = chainOf('a')
  expect(rows.ahead.add(() => JSON.parse('{')).isReady).toBe(true)
  rounds.mockImplementation((_, done) => done())
  const reads = rows.ahead.add(attempt => attempt(() => rows.get('a')))
  rows.ahead.submit()
  expect(reads.isReady).toBe(true)
  expect(`${rows.get('a')}`).toBe('end')
})

it('reading ahead never returns an outdated row', async () => {
  const names = ['put', 'delete', 'ahead', 'submit', 'write', 'complete', 'complete', 'get']
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(...names), { minLength: 80 }), steps => {
      const { disk, rows, write } = heldRows()
      let value: Buffer | undefined
      for (const [i, one] of steps.entries()) {
        if (one === 'put' || one === 'delete') value = one === 'put' ? Buffer.of(i) : undefined
        if (one === 'put') rows.put('a', value!)
        else if (one === 'delete') rows.delete('a')
        else if (one === 'ahead') rows.ahead.add(attempt => attempt(() => rows.get('a')))
        else if (one === 'submit') rows.ahead.submit()
        else if (one === 'write') write()
        else if (one === 'complete') disk.complete()
        else expect(rows.get('a')).toEqual(value)
      }
    })
  )
})

it('a follower applies an entry only after its rows are read, and later entries after it', () => {
  const group = new ReplicaGroup()
  group.write(['first'])
  group.pass(2_000)
  const { disk, machine } = group.follower()
  const plan: StateMachine['plan'] = (data, rows, attempt) =>
    `${data}` === 'cold' && attempt(() => rows.get('entry/2'))
  Object.assign(machine, { plan })
  const store = disk.group('g')
  let finish = (): void => {}
  vi.spyOn(store, 'readStates').mockImplementation((keys, done) => {
    finish = () => done(keys.map(key => store.getState(key)))
  })
  const applied: string[] = []
  machine.onApplied = (_, text) => applied.push(text)
  group.write(['before', 'cold', 'after'])
  group.pass(1_000)
  expect(applied).toEqual(['before'])
  finish()
  group.pass(100)
  expect(applied).toEqual(['before', 'cold', 'after'])
})
