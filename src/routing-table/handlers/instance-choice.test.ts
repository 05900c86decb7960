import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { type Candidate, InstanceChoice } from './instance-choice.ts'

const instance = (instanceId: number, version = '1'): Candidate => ({
  instanceId,
  startedAtMs: instanceId,
  version
})
const uids = Array.from({ length: 4_000 }, (_, i) => `user${i}`)

it('the instance of a user stays a former home, whichever others start and stop', async () => {
  const ids = fc.uniqueArray(fc.nat(), { minLength: 1, maxLength: 12 })
  await fc.assert(
    fc.property(ids, fc.nat(), fc.nat(), fc.string(), (all, count, stopped, uid) => {
      const instances = all.map((id, startedAtMs) => ({ ...instance(id), startedAtMs }))
      const early = instances.slice(0, 1 + (count % instances.length))
      const own = new InstanceChoice(early, [], '1').ranked(uid)[0]
      const later = instances.filter((one, i) => one === own || (stopped >> i) % 2 === 0)
      expect(new InstanceChoice(later.toReversed(), [], '1').formerHomes(uid)).toContain(own)
    })
  )
})

it('new users are spread evenly', () => {
  const choice = new InstanceChoice(
    [1, 2, 3, 4].map(id => instance(id)),
    [],
    '1'
  )
  const chosen = uids.map(uid => choice.ranked(uid)[0]!.instanceId)
  for (const id of [1, 2, 3, 4]) {
    expect(Math.abs(chosen.filter(one => one === id).length - 1_000)).toBeLessThan(120)
  }
})

it('a newer version gets only the users of its rule', () => {
  const instances = [instance(1, '1.10'), instance(2, '1.9')]
  const rule = (version: string, percent: number) => ({ version, percent, uids: [], prefixes: [] })
  const usersOfNewer = (...rules: ReturnType<typeof rule>[]): number => {
    const choice = new InstanceChoice(instances, rules, '1.9')
    return uids.filter(uid => choice.ranked(uid)[0]!.version === '1.10').length
  }
  expect(usersOfNewer()).toBe(0)
  expect(Math.abs(usersOfNewer(rule('1.10', 25)) - 1_000)).toBeLessThan(120)
  expect(usersOfNewer(rule('0.1', 100), rule('1.10', 100))).toBe(uids.length)
})
