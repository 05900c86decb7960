import { readdirSync, rmSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { Prng } from '@ringset/base'
import { shippedScenarios } from '@ringset/verify/chaos'
import { afterEach, describe, expect, it } from 'vitest'
import { Drill, taken } from '../support/drill.ts'
import { testSeed } from '../support/seed.ts'

const count = Number(process.env.RINGSET_INTERRUPTIONS ?? 20)
const seed = testSeed()
/** Between the start of the first process and a moment during the load. */
const latestMs = 25_000

/** Selects drills by the seed, and a time at which each is interrupted. */
function draw() {
  const random = new Prng(seed, 'interruptions')
  const scenarios = shippedScenarios().filter(({ byNameOnly }) => !byNameOnly)
  return Array.from({ length: count }, () => {
    const scenario = scenarios[random.below(scenarios.length)]!
    return { name: scenario.name, atMs: random.below(latestMs) }
  })
}

describe.skipIf(process.platform !== 'linux')(`a drill that is interrupted (${seed})`, () => {
  let drill: Drill
  afterEach(() => rmSync(drill.folder, { recursive: true, force: true }))

  it.each(draw())('leaves nothing of $name behind after $atMs ms', async ({ name, atMs }) => {
    drill = new Drill(name)
    // The interruption depends on the time, not on the phase of the drill.
    await pause(atMs)
    const ports = drill.ports()
    drill.interrupt()
    const exit = await drill.ended
    expect(exit, drill.progress).not.toBe(0)
    // Before the program is loaded, the signal kills the process without a message.
    const said = drill.progress + drill.output
    if (drill.progress !== '') expect(said).toMatch(/CANCELLED|"interrupted"/)
    expect(readdirSync(drill.temporary)).toEqual([])
    expect(drill.processes()).toEqual(new Map())
    expect(await taken(ports)).toEqual([])
  })
})
