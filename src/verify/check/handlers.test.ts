import { expect, it } from 'vitest'
import { judge } from './check.ts'

it.for([
  [false, ['a#1', 'b#1'], false],
  [true, ['a#1', 'b#1', 'a#2'], true],
  [true, ['a#1', 'b#1', 'a#1'], false]
] as const)('with a key: %s, runs at %j pass: %s', ([hasKey, instances, ok]) => {
  const run = { time: 0, type: 'ok', f: 'handler.run', key: 'r1', value: { hasKey } } as const
  const { checks } = judge(instances.map(process => ({ ...run, process })))
  expect(checks.find(({ name }) => name === 'handlers')?.ok).toBe(ok)
})
