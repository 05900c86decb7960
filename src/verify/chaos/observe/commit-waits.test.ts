import { describe, expect, it } from 'vitest'
import { CommitWaits } from './commit-waits.ts'

/** Returns the long commit waits of a leader observed every 100 ms for five seconds. */
function waitsOf(at: (ms: number) => { commit: number; lastIndex: number; term?: number }) {
  const waits = new CommitWaits()
  for (let ms = 0; ms <= 5_000; ms += 100) waits.saw('s1', 's1-a', { term: 1, ...at(ms) }, ms)
  return waits.long.map(({ fromMs, untilMs }) => [fromMs, untilMs])
}

describe('the wait of a leader for a commit', () => {
  it('lasts from its first uncommitted entry until the commit', () => {
    const found = waitsOf(ms => ({ commit: ms <= 4_000 ? 7 : 9, lastIndex: ms < 1_500 ? 7 : 9 }))
    expect(found).toEqual([[1_500, 4_000]])
  })

  it('is not reported if the group is idle, slow, or has another term', () => {
    expect(waitsOf(() => ({ commit: 7, lastIndex: 7 }))).toEqual([])
    expect(waitsOf(ms => ({ commit: Math.floor(ms / 900), lastIndex: 99 }))).toEqual([])
    expect(waitsOf(ms => ({ commit: 7, lastIndex: 9, term: Math.floor(ms / 900) }))).toEqual([])
  })
})
