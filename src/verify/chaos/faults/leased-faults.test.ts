import { setTimeout as pause } from 'node:timers/promises'
import { afterEach, describe, expect, it } from 'vitest'
import type { Disturbances } from './disturbances.ts'
import { LeasedFaults } from './leased-faults.ts'

const open: LeasedFaults[] = []
afterEach(async () => {
  for (const faults of open.splice(0)) await faults.end()
})

/** @param answers how each node responds to a command. */
function leased(answers: Readonly<Record<string, () => Promise<object>>>) {
  const injector = new LeasedFaults({
    node: id => ({ calls: { setFaults: () => answers[id]!() } })
  })
  open.push(injector)
  return injector
}

function of(...nodes: string[]): Disturbances {
  return new Map(nodes.map(id => [id, { links: [], disk: undefined, clockOffsetMs: 0 }]))
}

describe('faults that nodes apply', () => {
  it('are in force when the last responding node has applied them', async () => {
    let giveUp = (): void => {}
    const gone = new Promise<never>((_, reject) => {
      giveUp = () => reject(new Error('no answer'))
    })
    const injector = leased({ a: () => Promise.resolve({}), b: () => gone })
    const fromMs = performance.now()
    const done = injector.do(of('a', 'b'))
    await pause(20)
    const givenUpMs = performance.now()
    giveUp()
    const inForceMs = await done
    expect(inForceMs).toBeGreaterThanOrEqual(fromMs)
    expect(inForceMs).toBeLessThan(givenUpMs)
  })

  it('are not in force if no node responds', async () => {
    const injector = leased({ a: () => Promise.reject(new Error('no answer')) })
    expect(await injector.do(of('a'))).toBe(0)
  })
})
