/**
 * Compares built checkouts in alternating runs, and prints the medians as a table:
 *
 *     node --import tsx test/support/builds/compare-builds.ts ../ringset-2.1.0 . --only sets,idle
 *
 * See docs/operate/performance.md#capacity. It needs Linux, and the ports of `npm start`.
 */

import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { medianOf } from './median.ts'
import { scenarios } from './scenarios.ts'

const { values, positionals: builds } = parseArgs({
  allowPositionals: true,
  options: {
    only: { type: 'string', default: Object.keys(scenarios).join() },
    rounds: { type: 'string', default: '3' },
    slots: { type: 'string', default: '1024' },
    users: { type: 'string', default: '200000' },
    seconds: { type: 'string', default: '35' }
  }
})
const settings = { slots: +values.slots, users: +values.users, seconds: +values.seconds }

/** Metric → its values for each build. */
const results = new Map<string, number[][]>()
for (const name of values.only.split(',')) {
  const scenario = scenarios[name]
  if (scenario === undefined) throw new Error(`the scenarios are ${Object.keys(scenarios)}`)
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const [at, build] of builds.entries()) {
      const stats = await scenario(resolve(build), settings)
      console.error(
        build,
        JSON.stringify(stats, (_, value) => value.toPrecision?.(3) ?? value)
      )
      for (const [figure, value] of Object.entries(stats)) {
        if (!results.has(figure))
          results.set(
            figure,
            Array.from(builds, () => [])
          )
        results.get(figure)![at]!.push(value)
      }
    }
  }
}

const shown = (all: readonly number[]): number => Number(medianOf(all).toPrecision(3))

console.log(`| | ${builds.join(' | ')} |\n|---|${'---|'.repeat(builds.length)}`)
for (const [figure, all] of results) console.log(`| ${figure} | ${all.map(shown).join(' | ')} |`)
