import type { ClusterStatus } from '@ringset/control/status'
import { describe, expect, it } from 'vitest'
import { moveWaits, standstill } from './move-waits.ts'

describe('the reasons why moving slots wait', () => {
  /** A slot moves from s1 to s2, which has messages for s1 and old data of another slot. */
  const waits = (state: 'active' | 'lost'): string[] => {
    const router = { leader: 1, replicas: [{ id: 3, node: 'n3', role: 'follower' }] }
    const outboxes = [{ to: 's1', waiting: 5 }]
    const sets = [
      { id: 's1', state, router, leaving: 0, outboxes: [] },
      { id: 's2', state: 'active', router, leaving: 1, outboxes }
    ]
    const moves = [{ slot: 7, from: 's1', to: 's2' }]
    return moveWaits({ sets, moves } as unknown as ClusterStatus)
  }

  it('are old data and messages in the target set', () => {
    expect(waits('active')).toEqual(['s2 is sending its outbox to s1 (5 messages)'])
  })

  it('exclude these when the slot comes from a lost set', () => {
    expect(waits('lost')).toEqual([])
  })
})

describe('moves that only an operator can help', () => {
  function reasons(reason: string, verdict: string, moving = 1): string[] {
    const replicas = ['n1', 'n2'].map(node => ({ node, voter: true }))
    const verdicts = [{ node: 'n1', verdict }]
    const heldSlots = [{ reason, count: 1, firstSlot: 7 }]
    const sets = [{ id: 's1', router: { replicas, comparison: { verdicts } }, heldSlots }]
    return standstill({ sets } as unknown as ClusterStatus, Array(moving).fill({ from: 's1' }))
  }

  it('have a dispute without a majority, or a row that is damaged everywhere', () => {
    expect(reasons('differing', 'disputed')).toEqual([expect.stringContaining('slot 7 cannot')])
    expect(reasons('damaged', 'equal')).toHaveLength(1)
  })

  it('exclude those that a repair will release, and wait for the other slots', () => {
    expect(reasons('differing', 'outvoted')).toEqual([])
    expect(reasons('differing', 'disputed', 2)).toEqual([])
  })
})
