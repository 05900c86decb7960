import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { isGateRun, isLongRun } from '../../support/sample.ts'
import { dartAdapter, dartStore } from './dart-adapter.ts'
import { handlerTests, handlerZoneTest } from './handlers.ts'
import { eventSourceAdapter, syncAdapter } from './http-adapters.ts'
import { type Cast, Life } from './life.ts'
import { mqttAdapter } from './mqtt-adapter.ts'
import { documentedOutcomes, promiseOf } from './outcomes.ts'
import { pythonAdapter } from './python-adapter.ts'
import { type Play, scenarios } from './scenarios.ts'
import { logicAdapter, pollingAdapter, sdkAdapter } from './sdk-adapters.ts'
import { nativeStore, nodeStore } from './sdk-stores.ts'
import { Stage } from './stage.ts'
import { checkStore } from './store-check.ts'

const adapters = [
  sdkAdapter,
  pollingAdapter,
  syncAdapter,
  eventSourceAdapter,
  dartAdapter,
  mqttAdapter,
  logicAdapter,
  pythonAdapter
]

/** The user is in the set `s1`, and has a peer in each set. */
async function castOf({ cluster }: Stage, name: string): Promise<Cast> {
  const [uid, near] = await cluster.usersOf('s1', 2, name)
  const [far] = await cluster.usersOf('s2', 1, name)
  return { uid: uid!, peers: [near!, far!] }
}

it('the table has each scenario once, and its exceptions name clients', () => {
  const listed = documentedOutcomes.flatMap(row => row.scenarios)
  expect(listed.toSorted()).toEqual(scenarios.map(({ name }) => name).toSorted())
  const excepted = documentedOutcomes.flatMap(row => [...row.exceptions.keys()])
  expect(adapters.map(({ name }) => name)).toEqual(expect.arrayContaining(excepted))
})

const running = scenarios.filter(({ isForLongRuns }) => (isForLongRuns ? isLongRun : !isGateRun))

describe.for([...new Set(running.map(({ layout }) => layout))])('on %s', layout => {
  let stage: Stage
  beforeAll(async () => {
    stage = await Stage.start(layout)
  })
  afterAll(() => stage?.close())

  if (layout === 'three servers') handlerTests(() => stage)
  if (layout === 'three zones') handlerZoneTest(() => stage)

  const chosen = running.filter(scenario => scenario.layout === layout)
  it.for(chosen.map(scenario => [scenario.name, scenario] as const))('%s', async ([, scenario]) => {
    const { name, prefix = '', run } = scenario
    const lives = await Promise.all(
      adapters.map(async (adapter, i) => {
        const cast = await castOf(stage, `${prefix}u${scenarios.indexOf(scenario)}-${i}`)
        return new Life(stage, adapter, cast)
      })
    )
    const play: Play = { stage, each: step => Promise.all(lives.map(step)) }
    onTestFinished(async () => void (await play.each(life => life.stop())))
    await run(play)
    await play.each(life => life.exchange())
    await play.each(life => life.checkStored())

    for (const { adapter, outcomes } of lives) {
      const { isComplete, certain, possible } = promiseOf(name, adapter.name)
      const check = <T>(value: T, what: string) =>
        expect.soft(value, `${adapter.variant ?? adapter.name}: ${what}`)
      for (const { missed, repeated, misstored, signals } of outcomes) {
        const isReported = !isComplete && signals.some(signal => signal !== 'DUP')
        check(isReported ? [] : missed, 'missed').toEqual([])
        check(repeated, 'repeated').toEqual([])
        check(misstored, 'not stored once').toEqual([])
        check(possible, 'documented signals').toEqual(expect.arrayContaining(signals))
      }
      const signals = outcomes.flatMap(outcome => outcome.signals)
      check(signals, 'signals').toEqual(expect.arrayContaining(certain))
    }
  })

  if (layout === 'one server' && isLongRun) {
    it('a store equals the server after any changes', () =>
      checkStore(stage, [dartStore, nodeStore, nativeStore]))
  }

  if (layout !== 'three zones') return
  it('a backup that is made during a drain is restored without the drain', async () => {
    await stage.command('node', 'zone', 'drain', 'm3')
    await stage.backend.append({ uid: 'ann', to: 'bob', body: 'during the drain' })
    await stage.restore(await stage.backUp())
    expect((await stage.cluster.status()).drainedZones).toBeUndefined()
    const { messages } = await stage.backend.history('bob', { to: 'ann' }, 1, 10)
    expect(messages.map(({ text }) => text)).toEqual(['during the drain'])
  })
})
