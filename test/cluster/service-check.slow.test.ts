import type { TableView } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest'
import { Ledger } from '../../src/verify/traffic/ledger.ts'
import { ServiceCheck } from '../../src/verify/traffic/service-check/service-check.ts'
import { TestCluster } from '../support/test-cluster.ts'

describe('a service check that has found many delays', () => {
  let cluster: TestCluster
  let check: ServiceCheck
  let table: TableView

  beforeAll(async () => {
    cluster = await TestCluster.startSmall()
    table = compileTable(await cluster.cluster.control.any(node => node.table()))
  })
  afterEach(async () => {
    vi.useRealTimers()
    await check.close()
  })
  afterAll(() => cluster?.close())

  function delayedCheck(prefix: string): ServiceCheck {
    return new ServiceCheck({
      config: cluster.cluster.config,
      connected: () => new Map(),
      secret: cluster.secret,
      credential: cluster.credential,
      prefix,
      setOf: () => 's1',
      others: ['one', 'another'],
      earlier: Array(20).fill('a device was not connected within 6 s'),
      ledger: new Ledger(),
      table: () => table,
      willMove: () => true,
      onName: () => {},
      signal: new AbortController().signal
    })
  }

  it('continues if the cluster is only slow', async () => {
    check = delayedCheck('slow-')
    await check.prepare()
    expect(check.isCut).toBe(false)
    expect([...check.kept.unstored]).toEqual([])
  })

  it('skips its steps if the cluster hangs', async () => {
    check = delayedCheck('hung-')
    for (const id of cluster.pids().keys()) cluster.cluster.pauseNode(id)
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
    const prepared = check.prepare()
    await vi.advanceTimersByTimeAsync(60_000)
    await prepared
    expect(check.isCut).toBe(true)
  })
})
