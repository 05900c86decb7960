import { highestLevel } from '@ringset/routing-table'
import { describe, expect, it } from 'vitest'
import type { World } from '../../src/verify/sim/world.ts'
import { sample } from '../support/sample.ts'
import { leaderOf, play } from '../support/scripted-world.ts'

const levelsOf = ({ nodes }: World): number[] => [
  ...new Set(nodes.map(({ keeper }) => keeper.view().table!.level))
]

describe('the feature level', () => {
  it.each(sample(['arbiter', 'router'], 1))(
    'is raised only after the last node, which runs a(n) %s',
    role => {
      const seen: number[][] = []
      const verdict = play({ seed: 3, seconds: 14, world: { mixed: true } }, world => {
        const { kernel, nodes } = world
        const last = nodes.find(
          node => !node.later && node.endpoints.some(endpoint => endpoint.startsWith(role))
        )!
        // In a mixed world, a restart upgrades a node.
        for (const [i, node] of nodes.filter(node => node !== last).entries()) {
          kernel.schedule(2_000 + 300 * i, () => {
            node.crash('killed', 0)
            node.start()
          })
        }
        kernel.schedule(5_500, () => {
          if (leaderOf(world, 'arbiter') === last) last.replicas[0]!.api.handOverLeadership()
        })
        kernel.schedule(7_500, () => last.crash('killed', 0))
        kernel.schedule(11_500, () => {
          seen.push(levelsOf(world))
          last.start()
        })
        kernel.schedule(13_900, () => seen.push(levelsOf(world)))
      })
      expect(verdict).toMatchObject({ ok: true })
      expect(seen).toEqual([[highestLevel], [highestLevel + 1]])
    }
  )
})
