import { silentLog } from '@ringset/base'
import type { RaftStatus } from '@ringset/raft'
import { beforeEach, describe, expect, it } from 'vitest'
import { RepairGuard } from './repair-guard.ts'

const membership = { voters: [1, 2, 3], outgoing: [], learners: [] }

function replica(mayRepair: boolean, id = 1): RaftStatus {
  return { id, membership, mayRepair, lastIndex: 9 } as unknown as RaftStatus
}

describe('the repair guard', () => {
  let nowMs: number
  let damaged: boolean
  let replicas: RaftStatus[]
  let told: string[]
  let guard: RepairGuard

  beforeEach(() => {
    nowMs = 0
    damaged = true
    replicas = [replica(true), replica(true)]
    told = []
    guard = new RepairGuard({
      log: silentLog,
      nowMs: () => nowMs,
      damaged: () => damaged,
      replicas: () => replicas,
      handOver: () => {
        told.push('hand over')
        return ['router/s1']
      },
      repair: () => void told.push('repair')
    })
  })

  it('replaces a damaged database after two consecutive permissions of all groups', () => {
    guard.check()
    expect(told).toEqual([])
    guard.check()
    expect(told).toEqual(['repair'])
  })

  it('keeps a healthy database', () => {
    damaged = false
    guard.check()
    guard.check()
    expect(told).toEqual([])
  })

  it('waits for the last group, and hands leadership over at most every ten seconds', () => {
    replicas = [replica(true), replica(false)]
    for (const atMs of [0, 1_000, 9_999, 10_000]) {
      nowMs = atMs
      guard.check()
    }
    expect(told).toEqual(['hand over', 'hand over'])
  })

  it('does not wait for a group without this replica', () => {
    replicas = [replica(true), replica(false, 4)]
    guard.check()
    guard.check()
    expect(told).toEqual(['repair'])
  })
})
