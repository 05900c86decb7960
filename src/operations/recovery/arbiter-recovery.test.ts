import type { ArbiterStatus } from '@ringset/control/testing'
import type { RoutingTable } from '@ringset/routing-table'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { describe, expect, it } from 'vitest'
import { planArbiterRecovery } from './arbiter-recovery.ts'

type Said = Partial<ArbiterStatus['raft']> & { stateLost?: boolean; routeEpoch?: number }

const empty = { commit: 0, lastIndex: 0, quarantined: true }

/** The table lists arbiters 1 to 3. Node N has arbiter N, or does not respond. */
function plan(reports: readonly (Said | undefined)[], from?: string) {
  const nodes = reports.map((said, i) => {
    const { stateLost = false, routeEpoch = 9, ...own } = said ?? {}
    const usual = { replica: i + 1, term: 3, commit: 20, lastIndex: 20, voters: [1, 2, 3] }
    const raft = { ...usual, membership: 'voter', ...own }
    const status = statusWith({
      nodeId: `n${i + 1}`,
      arbiters: [{ raft, stateLost, epoch: raft.commit > 1 ? 9 : 0 }],
      routers: [{ set: 's1', routeEpoch }]
    })
    return { id: status.nodeId, controlAddress: '', status: said && status, error: undefined }
  })
  const arbiters = [1, 2, 3].map(n => ({ replicaId: n, nodeId: `n${n}` }))
  const table = { epoch: 9, arbiters } as unknown as RoutingTable
  const made = planArbiterRecovery({ atMs: 0, nodes, table }, from)
  return `${made.source}: ${made.arbiters.map(({ fate }) => fate).join(' ')}`
}

describe('the plan for a recovery of the arbiters', () => {
  it('continues from the arbiter with the most entries, and keeps the others that respond', () => {
    expect(plan([empty, {}, undefined])).toBe('survivor: kept continues removed')
  })

  it('continues from the sets with a new arbiter, or with a group that has lost its data', () => {
    expect(plan([undefined, undefined, undefined, empty])).toBe(
      'sets: removed removed removed continues'
    )
    const led = { commit: 1, lastIndex: 1, leader: 2 }
    expect(plan([led, { ...led, stateLost: true }, led])).toBe('sets: kept continues kept')
  })

  it.each<[string, (Said | undefined)[], string?]>([
    ['TABLE_LOST', [{ routeEpoch: 10 }, undefined, undefined]],
    ['SURVIVOR_BEHIND', [empty, {}, undefined], 'n1'],
    ['NO_ARBITER', [undefined, undefined, undefined, { membership: 'removed' }]]
  ])('is refused with %s for %j', (code, reports, from) => {
    expect(() => plan(reports, from)).toThrow(expect.objectContaining({ code }))
  })
})
