import { FakeRoleEnv } from '@ringset/test/support/fake-role-env.ts'
import { expect, it } from 'vitest'
import { CpuMeter } from '../observe/cpu-meter.ts'
import { type ResourceReading, ShortageGuard, shortagesOf } from './shortage-guard.ts'

const healthy: ResourceReading = {
  writes: { pendingMs: 3, recentMs: 4 },
  lagMs: 0,
  processor: { running: 0.9, waiting: 0.1, stolen: 0, throttled: 0 },
  detours: new Map(),
  congestions: new Map([['n3', { bytesPerSecond: 1e7, delayMs: 120 }]]),
  uptimeMs: 60_000
}
const processor = (shares: Partial<ResourceReading['processor']>) => ({
  lagMs: 600,
  processor: { running: 0.05, waiting: 0, stolen: 0, throttled: 0, ...shares }
})

it.each<[Partial<ResourceReading>, RegExp | undefined]>([
  [{}, undefined],
  [{ writes: { pendingMs: 0, recentMs: 1_200 } }, /slow disk: a synced write takes 1.2 s/],
  [{ writes: { pendingMs: 12_000, recentMs: 4 } }, /stalled disk: .* after 12.0 s/],
  [processor({ waiting: 0.9 }), /waits for a CPU 90 % of the time, .* 600 ms late/],
  [processor({ waiting: 0.9, throttled: 0.8 }), /throttled by its CPU quota in 80 %/],
  [processor({ stolen: 0.6 }), /the hypervisor steals 60 %/],
  [processor({ running: 0.95 }), /is busy/],
  [{ ...processor({}), writes: { pendingMs: 0, recentMs: 900 } }, /stalls repeatedly/],
  [{ ...processor({ waiting: 0.9 }), uptimeMs: 5_000 }, undefined],
  [
    { congestions: new Map([['n2', { bytesPerSecond: 187_500, delayMs: 190 }]]) },
    /slow link to n2: throughput is 1.5 Mbit\/s, and packets wait 190 ms/
  ]
])('names the one resource that is short: %#', (change, text) => {
  const texts = shortagesOf({ ...healthy, ...change }).map(shortage => shortage.text)
  expect(texts).toEqual(text === undefined ? [] : [expect.stringMatching(text)])
})

it('logs a shortage when it begins, becomes a hang and ends', () => {
  const { log, events } = new FakeRoleEnv('observer/n1')
  let reading = healthy
  const guard = new ShortageGuard(() => reading, log)
  for (const pendingMs of [0, 1_000, 6_000, 7_000]) {
    reading = { ...healthy, writes: { pendingMs, recentMs: 800 } }
    guard.check()
  }
  reading = healthy
  guard.check()
  expect(events.map(({ event }) => event)).toEqual([
    'shortage_began',
    'shortage_began',
    'shortage_ended'
  ])
})

it.each([
  ['0::/system.slice/ringset.service\n', '/sys/fs/cgroup/system.slice/ringset.service/cpu.stat'],
  ['3:cpuset:/\n2:cpu,cpuacct:/docker/1f\n0::/\n', '/sys/fs/cgroup/cpu/cpu.stat']
])('reads the shares of the CPU time from the kernel: %j', (groups, statistics) => {
  let step = 1
  const files = (): Record<string, string> => ({
    '/proc/self/schedstat': `${step * 1e9} ${step * 7e9} 5`,
    '/proc/stat': `cpu  ${step * 30} 0 0 ${step * 30} 0 0 0 ${step * 40} 9 9\ncpu0 1 1`,
    '/proc/self/cgroup': groups,
    [statistics]: `usage_usec 1\nnr_periods ${step * 100}\nnr_throttled ${step * 80}\n`
  })
  const meter = new CpuMeter(path => files()[path])
  meter.shares(0)
  step = 2
  expect(meter.shares(10_000)).toEqual({ running: 0.1, waiting: 0.7, stolen: 0.4, throttled: 0.8 })
})
