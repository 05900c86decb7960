import { expect, it } from 'vitest'
import { scalingChart, withScaling } from '../bench/scaling/scaling-chart.ts'
import { readText } from './files.ts'

it('the manual and the chart show the recorded scaling', () => {
  const page = readText('docs/operate/performance.md')
  expect(page).toBe(withScaling(page))
  expect(readText('docs/scaling.svg')).toBe(scalingChart())
})
