import { noMetrics } from '@ringset/base'
import { expect, it } from 'vitest'
import { noTenant, TenantWork } from './tenant-work.ts'

const mib = 1024 * 1024
const bytesPerMs = (40 * mib) / 1_000
const runMs = 20_000

/**
 * An event loop in virtual time. Each tenant in `stepsMs` always has another step of that length,
 * and a light tenant makes a small request every 50 ms. Returns the tenants' shares of the time.
 */
function run(stepsMs: Record<string, number>, light?: string, guaranteedRate = mib) {
  let nowMs = 0
  let timers: { atMs: number; run(): void }[] = []
  const schedule = (run: () => void, afterMs: number) =>
    void timers.push({ atMs: nowMs + afterMs, run })
  const work = new TenantWork(
    { nowMs: () => nowMs, metrics: noMetrics },
    { schedule, guaranteedRate: () => guaranteedRate, tenantOf: uid => uid }
  )
  const shares: Record<string, number> = {}
  const repeat = (tenant: string): void => {
    const start = (): void => {
      nowMs += stepsMs[tenant]!
      shares[tenant] = (shares[tenant] ?? 0) + stepsMs[tenant]! / runMs
      work.charge(tenant, stepsMs[tenant]! * bytesPerMs)
      schedule(() => repeat(tenant), 0)
    }
    const queue = work.queueOf(tenant)
    if (queue === undefined) start()
    else queue.enqueue({ rank: 0, cost: 0, start })
  }
  const request = (): void => {
    expect(work.queueOf(light!), 'the light tenant never waits').toBeUndefined()
    work.charge(light!, 2_000)
    schedule(request, 50)
  }
  if (light !== undefined) request()
  for (const tenant of Object.keys(stepsMs)) repeat(tenant)
  while (nowMs < runMs) {
    nowMs = Math.max(nowMs, Math.min(...timers.map(({ atMs }) => atMs)))
    const due = timers.filter(({ atMs }) => atMs <= nowMs)
    timers = timers.filter(({ atMs }) => atMs > nowMs)
    for (const timer of due) timer.run()
  }
  return shares
}

it('does not limit a tenant that is alone, or any tenant if the limit is off', () => {
  expect(run({ busy: 25 }).busy).toBeGreaterThan(0.99)
  expect(run({ busy: 25 }, 'light', 0).busy).toBeGreaterThan(0.99)
})

it.each(['light', noTenant])('slows a tenant whose long steps would delay "%s"', light => {
  expect(run({ busy: 25 }, light).busy).toBeLessThan(0.3)
})

it('leaves the idle time to a tenant whose short steps delay no other', () => {
  expect(run({ busy: 0.5 }, 'light').busy).toBeGreaterThan(0.9)
})

it('never goes below the guaranteed rate', () => {
  expect(run({ busy: 25 }, 'light', 24 * mib).busy).toBeGreaterThan(0.55)
})

it('lets two equally busy tenants share all of the time', () => {
  const { first = 0, second = 0 } = run({ first: 10, second: 10 })
  expect(Math.min(first, second)).toBeGreaterThan(0.45)
})

it('does not limit the users outside the tenants together', () => {
  expect(run({ [noTenant]: 25 }, 'light')[noTenant]).toBeGreaterThan(0.99)
})
