import { expect, it, onTestFinished, vi } from 'vitest'
import { HealthCheck } from './health-check.ts'

it('a check that began before a failed request does not show that the endpoint survived', async () => {
  const probe = vi.fn().mockResolvedValueOnce(undefined).mockRejectedValue(new Error('status 502'))
  const health = new HealthCheck(probe)
  health.tick()
  expect([await health.hasSurvived(), health.isBlocked]).toEqual([false, false])
})

it('an endpoint whose check times out is blocked', async () => {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const health = new HealthCheck(() => {
    vi.advanceTimersByTime(2_000)
    return Promise.reject(new Error('no answer'))
  })
  expect([await health.isUp(), health.isBlocked]).toEqual([false, true])
})
