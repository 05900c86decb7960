import { ByteReader } from '@ringset/base/encoding'
import type { ProposeOutcome, Refusal, ReplicaApi } from '@ringset/raft'
import { highestLevel, type Tenant } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import { emptyTableView } from '@ringset/routing-table/testing'
import { FakeRoleEnv } from '@ringset/test/support/fake-role-env.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import { describe, expect, it, onTestFinished } from 'vitest'
import { commands } from '#modules.ts'
import { commandTable, writeCommand } from '#router-machine.ts'
import { defaultRouterLimits } from '../limits.ts'
import { readEntryHeader } from '../state/entries.ts'
import { RowWork } from '../state/rows/row-work.ts'
import { Proposals } from './proposals.ts'

/** The replica refuses the first entries with `refusals`. */
function harness(
  refusals: readonly (Refusal | undefined)[],
  entryCommands: number,
  tenants: readonly Tenant[] = [],
  voters = [1, 2, 3]
) {
  const env = new FakeRoleEnv('router/s1/1')
  let view = oneSetTable()
  env.view = () => view
  const left = [...refusals]
  const logged: Buffer[] = []
  const outcomes: ((outcome: ProposeOutcome) => void)[] = []
  const replica = {
    appending: () => false,
    status: () => ({ membership: { voters } }),
    propose: (data: Buffer, done: (outcome: ProposeOutcome) => void) => {
      const refusal = left.shift()
      if (refusal === undefined) logged.push(data)
      outcomes.push(done)
      return refusal
    }
  } as unknown as ReplicaApi
  const proposals = new Proposals({
    onError: error => {
      throw error
    },
    env,
    replica,
    work: new RowWork(),
    commands: commandTable,
    limits: { ...defaultRouterLimits, entryCommands },
    loggedSpace: () => ({ slotCount: 0, tenants: [] }),
    timeMs: () => env.wallMs(),
    settle: () => {}
  })
  const results: unknown[] = []
  const propose = (epoch: number): void => {
    writeCommand(proposals.open()!, 'routeEpoch', { epoch })
    proposals.own(result => results.push(result))
  }
  const headers = () => logged.map(data => readEntryHeader(new ByteReader(data)))
  return {
    env,
    proposals,
    logged,
    results,
    outcomes,
    propose,
    headers,
    knowNoTable: () => {
      view = emptyTableView
    },
    knowTable: (level = highestLevel) => {
      view = compileTable({ ...oneSetTable().table!, level, tenants })
    }
  }
}

describe('the commands of a turn', () => {
  it('are logged in the order in which they were written', () => {
    const { proposals, logged, propose } = harness([], 1)
    for (const epoch of [1, 2, 3]) propose(epoch)
    proposals.submit()
    expect(logged.map(data => data.at(-1))).toEqual([1, 2, 3])
  })

  it('are refused below their feature level, without an effect on the others', () => {
    Object.assign(commands.routeEpoch, { level: highestLevel + 1 })
    onTestFinished(() => void Object.assign(commands.routeEpoch, { level: undefined }))
    const { proposals, logged, results, propose, knowTable, headers } = harness([], 10)
    propose(1)
    proposals.submit()
    expect(logged).toEqual([])
    propose(2)
    knowTable(highestLevel + 1)
    propose(3)
    proposals.submit()
    expect(results).toEqual([{ error: 'FEATURE_DISABLED' }, { error: 'FEATURE_DISABLED' }])
    expect(headers()).toMatchObject([{ count: 1 }])
    expect([...logged[0]!.subarray(13)]).toEqual([commands.routeEpoch.number, 3])
  })

  it('are refused if a replica could not decode them, without an effect on the others', () => {
    const { proposals, logged, results, propose, headers } = harness([], 10)
    propose(2 ** 53)
    propose(3)
    proposals.submit()
    expect(results).toEqual([{ error: 'BAD_PACKET' }])
    expect(headers()).toMatchObject([{ count: 1 }])
    expect([...logged[0]!.subarray(13)]).toEqual([commands.routeEpoch.number, 3])
  })

  it('are not logged without the earlier ones, on which they may depend', () => {
    const { proposals, logged, results, propose } = harness([undefined, 'overloaded'], 1)
    for (const epoch of [1, 2, 3]) propose(epoch)
    proposals.submit()
    expect(logged.map(data => data.at(-1))).toEqual([1])
    expect(results).toEqual([{ error: 'OVERLOADED' }, { error: 'OVERLOADED' }])
    expect(proposals.pending).toBe(1)
    propose(4)
    proposals.submit()
    expect(logged.map(data => data.at(-1))).toEqual([1, 4])
  })

  it.each([
    { cpuWait: 0, entries: [1, 2, 3, 4, 5], flushesIn: [] },
    { cpuWait: 0.1, entries: [1, 2, 3, 4, 5], flushesIn: [] },
    { cpuWait: 0.35, entries: [1, 1, 2, 2, 3], flushesIn: [2, 2] },
    { cpuWait: 0.5, entries: [1, 1, 1, 1, 2], flushesIn: [6] },
    { cpuWait: 1, entries: [1, 1, 1, 1, 2], flushesIn: [6] },
    { cpuWait: 1, voters: [1], entries: [1, 2, 3, 4, 5], flushesIn: [] }
  ])('wait for more as far as CPUs are scarce: $cpuWait, $voters', expected => {
    const { env, proposals, logged, propose } = harness([], 99, [], expected.voters)
    env.waitShare = expected.cpuWait
    const entriesAt = (nowMs: number): number => {
      env.now = nowMs
      propose(1)
      proposals.submit()
      return logged.length
    }
    expect([1_000, 1_002, 1_004, 1_006, 1_008].map(entriesAt)).toEqual(expected.entries)
    expect(env.flushesIn.map(Math.round)).toEqual(expected.flushesIn)
  })

  it.each([1, 8])('do not wait when all %i callers wait for them', callers => {
    const { env, proposals, logged, outcomes, propose } = harness([], 99)
    env.waitShare = 1
    for (const round of [1, 2, 3]) {
      env.now = 1_000 + round
      for (let i = 0; i < callers; i++) propose(1)
      proposals.submit()
      expect(logged).toHaveLength(round)
      outcomes.shift()!({ results: Array(callers).fill(undefined) })
    }
  })

  it('use the slots and tenants of the table at the time of writing', () => {
    const tenants = [{ id: 'acme', prefix: 'acme-', first: 60, count: 4 }]
    const { proposals, headers, propose, knowNoTable, knowTable } = harness([], 9, tenants)
    knowNoTable()
    propose(1)
    knowTable()
    propose(2)
    proposals.submit()
    expect(headers().map(({ slotCount }) => slotCount)).toEqual([0, 64])
    expect(headers()[1]!.tenants).toEqual([{ prefix: 'acme-', first: 60, count: 4 }])
  })

  it('are never logged in another term of leadership than that of their writing', () => {
    const { proposals, logged, results, propose } = harness([], 2)
    for (const epoch of [1, 2, 3]) propose(epoch)
    proposals.end()
    expect(results).toEqual(Array(3).fill({ error: 'NO_LEADER' }))
    expect(proposals.pending).toBe(0)
    expect(proposals.open()).toBeUndefined()
    proposals.submit()
    expect(logged).toEqual([])
  })
})
