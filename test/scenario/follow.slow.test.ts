import { follow } from '@ringset/verify/check'
import { drawSwarm, recordRun, simulate, traceHeader } from '@ringset/verify/sim'
import { expect, it } from 'vitest'

const off = {
  rooms: false,
  handlers: false,
  permits: false,
  journal: false,
  groups: false,
  amendments: false,
  retention: false,
  frozen: false
}
const swarm = { ...off, users: 4, backends: 0, sendEveryMs: 200, pushLoss: 0, faults: [] }

it('a message of a seed is followed from its sender through both sets, and the run is the same', () => {
  const options = { seed: 7, faultMs: 2_000, swarm }
  const { verdict, recording } = recordRun(options)
  expect(verdict).toMatchObject({ ok: true, hash: simulate(options).hash })
  const labels = Array.from({ length: 20 }, (_, i) => `${i + 10}`)
  const paths = follow(recording, labels).map(journey =>
    journey!.steps.map(({ text }) => text).join('\n')
  )
  for (const path of paths) expect(path).toMatch(/sends message.*APPEND_OK: committed.*receives/s)
  expect(paths.some(path => /CHANNEL: .*the copy is committed/s.test(path))).toBe(true)
  expect(paths.some(path => /APPEND: .*APPEND: table epoch.*DELIVER: /s.test(path))).toBe(true)
})

it('a trace begins with its processes and with what its faults do', () => {
  const world = { ...drawSwarm(7), faults: [{ kind: 'wipe', everyMs: 2_000 }] } as const
  expect(traceHeader(7, world, 15_000).join('\n')).toMatch(
    /s1-a +router.*wipe +about every 2.0 s: the database of a router is deleted/s
  )
})
