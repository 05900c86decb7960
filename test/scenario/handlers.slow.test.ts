import { expect, it } from 'vitest'
import type { SimInstance } from '../../src/verify/sim/users/sim-handlers.ts'
import type { World } from '../../src/verify/sim/world.ts'
import { play, repeatedly } from '../support/scripted-world.ts'

const world = { sets: 1, handlers: true, users: 8, sendEveryMs: 2_000 }

const runsOf = ({ history }: World) => history.lines.filter(({ f }) => f === 'handler.run')
const stableOf = ({ nodes }: World) => nodes[0]!.keeper.view().table?.stableVersions?.[0]?.version

it('no key runs again when gateways freeze, or an instance blocks', () => {
  let played: World | undefined
  const verdict = play({ seed: 1, seconds: 24, world }, one => {
    played = one
    const freeze = (
      process: Pick<World['nodes'][0], 'pause' | 'resume'>,
      atMs: number,
      forMs: number
    ) => {
      one.kernel.schedule(atMs, () => process.pause())
      one.kernel.schedule(atMs + forMs, () => process.resume())
    }
    freeze(one.handlers!.processes[1]!, 6_000, 2_500)
    for (const node of one.nodes.filter(({ nodeId }) => nodeId.startsWith('s1')))
      freeze(node, 11_000, 6_000)
  })
  expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
  const ids = runsOf(played!).map(({ key }) => key)
  expect(ids.length).toBeGreaterThan(100)
  expect(ids.filter((id, i) => ids.indexOf(id) < i)).toEqual([])
  expect(runsOf(played!).filter(({ process }) => process.startsWith('h3'))).toEqual([])
})

it('the stable version survives a crash and a restart, and ends after a minute', () => {
  const seen: unknown[] = []
  const verdict = play({ seed: 1, seconds: 76, world: { ...world, users: 2 } }, one => {
    const stable = one.handlers!.processes.slice(0, 3)
    const at = (atMs: number, change: (process: (typeof stable)[0]) => void) =>
      one.kernel.schedule(atMs, () => {
        seen.push(stableOf(one))
        stable.forEach(change)
      })
    at(4_000, process => process.crash('killed', 0))
    at(9_000, process => process.start())
    at(12_000, ({ roles }) => {
      for (const role of roles.values()) (role as SimInstance).isStopping = true
    })
    at(15_000, () => {})
    at(75_000, () => {})
  })
  expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
  expect(seen).toEqual(['2', '2', '2', '2', '1'])
})

it('no request runs again when the connections of clients break', () => {
  let played: World | undefined
  const verdict = play({ seed: 1, seconds: 6, world }, one => {
    played = one
    repeatedly(one, { fromMs: 2_000, untilMs: 6_000, everyMs: 700 }, () => {
      for (const device of one.devices) one.gates.reset(device)
    })
  })
  expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
  const ids = runsOf(played!).map(({ key }) => key)
  expect(ids.length).toBeGreaterThan(20)
  expect(new Set(ids).size).toBe(ids.length)
})
