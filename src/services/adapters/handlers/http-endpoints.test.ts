import { silentLog } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import { offerMs } from '@ringset/protocol/server'
import { expect, it, onTestFinished, vi } from 'vitest'
import { HttpEndpoints } from './http-endpoints.ts'

it('an endpoint is an instance only while the cluster is in production', () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  const endpoint = { id: 'shop', url: 'http://127.0.0.1:9/', names: ['orders.get'], concurrency: 1 }
  const config = { handlers: { endpoints: [endpoint] } } as unknown as ClusterConfig
  const gateway = { offer: vi.fn(), deliver: vi.fn(), remove: vi.fn(), isProduction: () => false }
  const endpoints = new HttpEndpoints(config, config, gateway, silentLog)
  onTestFinished(() => {
    endpoints.close()
    vi.useRealTimers()
  })
  const calls = () => gateway.offer.mock.calls.length + gateway.remove.mock.calls.length
  vi.advanceTimersByTime(offerMs)
  expect(calls()).toBe(0)
  gateway.isProduction = () => true
  vi.advanceTimersByTime(offerMs)
  expect(calls()).toBe(1)
})
