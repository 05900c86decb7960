import { simulate } from '@ringset/verify/sim'
import { expect, it } from 'vitest'
import type { World } from '../../src/verify/sim/world.ts'
import { mutantNamed } from '../mutants/registry.ts'
import { calm, leaderOf } from '../support/scripted-world.ts'

const swarm = { ...calm, sets: 1, arbiters: 1, users: 3, tickMs: 50, backends: 1, lookups: true }

it.each([
  [undefined, undefined],
  ['election-needs-arbiter', 'liveness'],
  ['served-counts-as-failed', 'headline'],
  ['offline-while-node-dead', 'presence']
])('while nodes are dead, the defect %s fails the check %s', (mutant, check) => {
  const verdict = simulate({
    seed: 1,
    faultMs: 4_000,
    swarm,
    variant: mutant === undefined ? undefined : mutantNamed(mutant),
    script: world => world.kernel.schedule(3_000, () => world.node('a1').crash('killed', 0)),
    freeze: (world: World) => ({ crashed: ['a1', leaderOf(world, 's1').nodeId] })
  })
  expect(verdict.check, verdict.text).toBe(check)
})

it.each(['crashed', 'silent'])('the headline is right when all nodes are %s', fault => {
  const freeze = ({ nodes }: World) => ({ [fault]: nodes.map(({ nodeId }) => nodeId) })
  const verdict = simulate({ seed: 1, faultMs: 2_000, swarm, freeze })
  expect(verdict.check, verdict.text).toBeUndefined()
})

it('the probes wait for a back end that has no routing table yet', () => {
  const script = ({ kernel, network, nodes }: World) => {
    const setCut = (isCut: boolean) => {
      for (const node of nodes) network.setCut(node, network.homeOf('client/b0')!, isCut)
    }
    // The end of the faults repairs all links, so apply the cut again.
    for (const atMs of [0, 2_000.001]) kernel.schedule(atMs, () => setCut(true))
    kernel.schedule(12_000, () => setCut(false))
  }
  const verdict = simulate({ seed: 1, faultMs: 2_000, swarm, script, freeze: () => ({}) })
  expect(verdict.check, verdict.text).toBeUndefined()
})
