import { expect, it } from 'vitest'
import { TaskLanes } from './task-lanes.ts'

it('the tasks of one owner do not delay that of another', async () => {
  const lanes = new TaskLanes()
  const begun: string[] = []
  for (const [i, owner] of [...Array<string>(300).fill('ann'), 'bob'].entries()) {
    lanes.add('lane', owner, `${i}`, async () => void begun.push(owner))
  }
  await lanes.ended()
  expect(begun).toHaveLength(301)
  expect(begun.indexOf('bob')).toBeLessThan(10)
})

it('the tasks of one tenant neither delay nor displace that of another', async () => {
  const lanes = new TaskLanes(owner => owner.split('-')[0]!)
  const begun: string[] = []
  for (const owner of [...Array.from({ length: 3_000 }, (_, i) => `acme-${i}`), 'beta-1']) {
    lanes.add('lane', owner, owner, async () => void begun.push(owner))
  }
  await lanes.ended()
  expect(begun.slice(0, 10)).toContain('beta-1')
})
