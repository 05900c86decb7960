import { describe, expect, it } from 'vitest'
import { slotSteps } from '../../src/router/kernel/state/ownership.ts'
import { SlotMoveReplay } from '../models/slot-move-replay.ts'
import { randomPath, search } from '../models/spin.ts'
import { replayVouching } from '../models/vouching-replay.ts'
import { isLongRun, sample } from '../support/sample.ts'
import { isExploring, repetitions } from '../support/seed.ts'

/** A model that stops early has few states, and would pass. */
const leastStates = 100_000
const timeout = 900_000

describe('the model of slot moves', { timeout }, () => {
  it('holds in all states, and the code makes each of its transitions', async () => {
    const replay = new SlotMoveReplay()
    const { isViolated, states } = await search('slot-move', 'EPOCHS=6', replay.take)
    expect(isViolated).toBe(false)
    expect(states).toBeGreaterThan(leastStates)
    expect(replay.seen).toEqual(new Set([...slotSteps, 'begin', 'abort', 'done', 'lose']))
  })

  it('holds with a split, and the code makes each of its transitions', async () => {
    const replay = new SlotMoveReplay()
    const { isViolated } = await search('slot-move', 'EPOCHS=4 SPLIT', replay.take)
    expect(isViolated).toBe(false)
    expect([...replay.seen]).toEqual(expect.arrayContaining(['split', 'inherit', 'take', 'leave']))
  })

  it('holds with batches of two slots, and the code makes each of its transitions', async () => {
    const replay = new SlotMoveReplay(2)
    const { isViolated } = await search('slot-move', 'EPOCHS=3 SLOTS=2', replay.take)
    expect(isViolated).toBe(false)
    const shared = ['take', 'leave', 'unseal', 'drop'].map(step => `shared ${step}`)
    expect([...replay.seen]).toEqual(expect.arrayContaining(shared))
  })

  if (isLongRun) {
    const longer = isExploring ? ['EPOCHS=7', 'EPOCHS=6 SPLIT'] : []
    it.each(['EPOCHS=4 SETS=3', ...longer])('holds with %s', async macros => {
      const { take } = new SlotMoveReplay()
      expect(await search('slot-move', macros, take)).toMatchObject({ isViolated: false })
    })
  }
})

describe('the model of vouching', { timeout }, () => {
  const bounds = ['FAULTS=2', 'FAULTS=1 COPIED=1']
  const wider = ['FAULTS=1 COPIED=0', 'FAULTS=3']
  it.each(isExploring ? [...bounds, ...wider] : bounds)('holds with %s', async macros => {
    const { isViolated, states } = await search('vouching', macros)
    expect(isViolated).toBe(false)
    expect(states).toBeGreaterThan(leastStates)
  })

  it('has the verdicts and standings of the code on random paths', async () => {
    const seen = new Set<string>()
    const paths = repetitions({ usual: 60, explore: 1_000 })
    for (let seed = 1; seed <= paths; seed++) {
      const macros = `REPLAY PEERS_KNOW_NOTHING COPIED=${seed % 3} ENTRIES=9 FAULTS=4 RESTARTS=9`
      replayVouching(await randomPath('vouching', macros, seed), seen)
    }
    expect([...seen]).toEqual(
      expect.arrayContaining([
        'unknown',
        'sound',
        'lost',
        'claim: new to member',
        'claim: returning to member',
        'claim: returning to waiting',
        'heal: new to member',
        'heal: waiting to member'
      ])
    )
  })
})

describe('the model of the lineage', { timeout }, () => {
  const witnesses = 'ROUTERS=1 ENTRIES=5'
  const bounds = [
    'ENTRIES=3 ROLLBACKS=1',
    `${witnesses} ROLLBACKS=3`,
    `${witnesses} COMMANDS=2 COPIES`,
    'ARBITERS=3 ENTRIES=3'
  ]
  const longer = ['ENTRIES=4', `${witnesses} COMMANDS=2`, 'ROUTERS=1 ARBITERS=3 ENTRIES=4']
  it.each(isExploring ? [...bounds, ...longer] : sample(bounds, 1))(
    'holds with %s',
    async macros => {
      const { isViolated, states } = await search('lineage', macros)
      expect(isViolated).toBe(false)
      expect(states).toBeGreaterThan(leastStates / 10)
    }
  )
})
