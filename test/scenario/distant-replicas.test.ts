import { expect, it } from 'vitest'
import type { World } from '../../src/verify/sim/world.ts'
import { play } from '../support/scripted-world.ts'

const world = { sets: 1, users: 2, sendEveryMs: 1_000, latencyMinMs: 200, latencyMeanMs: 2 }

function leaderOf({ nodes }: World) {
  const leads = nodes.flatMap(node =>
    node.replicas
      .filter(({ group, api }) => group === 's1' && api.leading())
      .map(({ api }) => ({ node, term: api.term() }))
  )
  return leads.toSorted((a, b) => b.term - a.term)[0]
}

it.each([1, 2])('400 ms apart, one election replaces a lost leader (seed %d)', seed => {
  const terms: (number | undefined)[] = []
  const verdict = play({ seed, seconds: 20, world }, world => {
    for (const atMs of [10_000, 12_900, 19_000]) {
      world.kernel.schedule(atMs, () => void terms.push(leaderOf(world)?.term))
    }
    world.kernel.schedule(13_000, () => leaderOf(world)!.node.crash('killed', 0))
  })
  expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
  const first = terms[0]!
  expect(terms).toEqual([first, first, first + 1])
})
