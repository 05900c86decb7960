import { expect, it } from 'vitest'
import { recordLimits } from '../packets/record-kinds.ts'
import { encodeValue } from '../records/declaration.ts'
import { sketchError, UserSketch } from './user-sketch.ts'

function sketchOf(prefix: string, from: number, to: number): UserSketch {
  const sketch = new UserSketch()
  for (let i = from; i < to; i++) sketch.add(`${prefix}${i}`)
  return sketch
}

it.each([10, 300, 5_000, 20_000])('the error for %i users is the stated one', users => {
  const errors = Array.from(
    { length: 40 },
    (_, team) => sketchOf(`team${team}-user`, 0, users).estimate() / users - 1
  )
  const mean = (values: number[]) => values.reduce((sum, one) => sum + one) / values.length
  expect(Math.abs(mean(errors))).toBeLessThan(sketchError / 2)
  expect(Math.sqrt(mean(errors.map(error => error ** 2)))).toBeLessThan(1.25 * sketchError)
})

it('counts no users and one user exactly', () => {
  expect([0, 1].map(users => sketchOf('u', 0, users).estimate())).toEqual([0, 1])
})

it('a merge counts the common users once, even if it is repeated', () => {
  const other = sketchOf('u', 400, 1_000)
  const merged = sketchOf('u', 0, 700).merge(other).merge(other)
  expect(merged.toText()).toBe(sketchOf('u', 0, 1_000).toText())
})

it.each([0, 3, 2_000, 500_000])('the text for %i users has all registers, and fits', users => {
  const sketch = sketchOf('u', 0, users)
  const text = sketch.toText()
  expect(UserSketch.fromText(text).toText()).toBe(text)
  expect(UserSketch.fromText(text).estimate()).toBe(sketch.estimate())
  expect(Math.abs(sketch.estimate() - users)).toBeLessThanOrEqual(3 * sketchError * users)
  expect(encodeValue(text).length).toBeLessThan(recordLimits.valueBytes)
})

it('the stored form does not change, because a user would count twice in a week', () => {
  expect(sketchOf('u', 0, 4).toText()).toMatchInlineSnapshot(`"1536A173F296C564D"`)
})
