import type { ClusterStatus } from '@ringset/control/status'
import type { RunningCluster } from '@ringset/operations/launch'
import { expect, it, onTestFinished, vi } from 'vitest'
import { type Injected, LabFaults } from './lab-faults.ts'

/** Kills `n1` in term 2, which replica `leader` leads. Then `n2` wins term 3. */
async function electionsAfterKill(leader: number, known: object, role = 'follower') {
  const reports: ((term: number, leader: number) => void)[] = []
  const node = (id: string) => ({
    watch(_: number, signal: AbortSignal, onObservation: (sight: object) => void) {
      const report = (term: number, leader: number) =>
        onObservation({ replicas: [{ set: 's1', replica: Number(id[1]), term, leader }] })
      reports.push(report)
      report(2, leader)
      return new Promise(resolve => signal.addEventListener('abort', resolve))
    }
  })
  const faults = new LabFaults({ node, killNode() {} } as unknown as RunningCluster)
  const replicas = [1, 2, 3].map(id => ({ id, node: `n${id}`, role, voter: true }))
  const status = { arbiter: { replicas: [] }, sets: [{ id: 's1', router: { ...known, replicas } }] }
  const started: Injected[] = []
  await faults.inject('kill', 'n1', status as unknown as ClusterStatus, injected =>
    started.push(injected)
  )
  for (const report of reports) report(3, 2)
  return started[0]!.elections
}

it.each([
  ['is current', { leader: 'n1', term: 2 }, 'follower'],
  ['has the previous leader', { leader: 'n3', term: 1 }, 'follower'],
  ['has no leader', { leader: null, term: 2 }, 'follower'],
  ['lacks the followers', { leader: 'n1', term: 2 }, 'unreachable']
])('an election is measured if the status %s', async (_, known, role) => {
  expect(await electionsAfterKill(1, known, role)).toEqual([
    { set: 's1', leader: 'n2', afterMs: expect.any(Number) }
  ])
})

it('no election is measured for a node that no longer leads', async () => {
  expect(await electionsAfterKill(3, { leader: 'n1', term: 1 })).toEqual([])
})

it.each([
  ['the leader', 'n2', 3],
  ['the leader, which is elected again', 'n2', 2],
  ['a follower', 'n3', 1]
])('an election is measured after a long outage that begins with %s', async (_, second, winner) => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  vi.advanceTimersByTime(1_000)
  const running = new Set(['n2', 'n3'])
  let raft = { term: 2, leader: 2 }
  const node = (id: string) => ({
    async watch(_: number, signal: AbortSignal, onObservation: (sight: object) => void) {
      while (!signal.aborted) {
        if (!running.has(id)) throw new Error('unreachable')
        onObservation({ replicas: [{ set: 's1', replica: Number(id[1]), ...raft }] })
        await new Promise(resolve => setTimeout(resolve, 100))
      }
    }
  })
  const faults = new LabFaults({
    node,
    killNode: (id: string) => running.delete(id),
    startNode: (id: string) => running.add(id),
    isRunning: (id: string) => running.has(id)
  } as unknown as RunningCluster)
  faults.active.set('n1', 'kill')
  const replicas = [1, 2, 3].map(id => ({ id, node: `n${id}`, voter: true }))
  const router = { leader: 'n2', term: 2, replicas }
  const status = {
    arbiter: { replicas: [] },
    sets: [{ id: 's1', router }]
  } as unknown as ClusterStatus
  const started: Injected[] = []
  await faults.inject('kill', second, status, injected => started.push(injected))
  await vi.advanceTimersByTimeAsync(1_000)
  raft = { term: 2, leader: 0 }
  await vi.advanceTimersByTimeAsync(119_000)
  expect(faults.isHolding).toBe(true)
  for (const id of ['n1', second]) await faults.inject('restore', id, status, () => {})
  raft = { term: 3, leader: winner }
  await vi.advanceTimersByTimeAsync(1_000)
  expect(started[0]!.elections).toEqual([
    { set: 's1', leader: `n${winner}`, afterMs: expect.closeTo(120_000, -3) }
  ])
  expect(faults.isHolding).toBe(false)
})
