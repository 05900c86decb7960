import { expect, it } from 'vitest'
import { judge } from './judge.ts'
import type { Mutant } from './mutant.ts'

const mutant: Mutant = {
  name: 'example',
  breaks: 'A replica votes twice.',
  noticedBy: ['votes', 'a replica votes once', 'throw', 'INTERNAL', 'BAD_PACKET'],
  world: {},
  tamper: () => ({})
}
const passed = { check: undefined, text: undefined }

it.each([
  ['detected', 'votes', 's1/1 votes for 2 and for 3'],
  ['detected', 'INTERNAL', 'invariant broken: a replica votes once {"term":2}'],
  ['survived', 'liveness', 's1 has no leader'],
  ['survived', 'INTERNAL', 'invariant broken: terms only increase {}'],
  ['survived', 'BAD_PACKET', 'a field is truncated {}'],
  ['survived', 'throw', 'Cannot set property vote']
])('the outcome is "%s" after the failure %s: %s', (expected, check, text) => {
  const { outcome } = judge(mutant, 1, (_, world) => (world === mutant ? { check, text } : passed))
  expect(outcome).toBe(expected)
})

it('tries further seeds after an unexpected failure, up to the limit', () => {
  const checks = ['liveness', undefined, 'votes']
  const run = (seed: number, variant: unknown) =>
    variant === mutant ? { check: checks[seed - 1], text: '' } : passed
  expect(judge(mutant, 2, run).outcome).toBe('survived')
  expect(judge(mutant, 3, run).outcome).toBe('detected')
})

it('reports a seed that also fails without the defect', () => {
  expect(judge(mutant, 1, () => ({ check: 'votes', text: '' })).outcome).toBe('false alarm')
})
