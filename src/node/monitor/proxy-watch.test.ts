import { once } from 'node:events'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { healthOf } from '@ringset/control/health'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { publicPem } from '@ringset/test/support/deployment.ts'
import { expect, it, onTestFinished } from 'vitest'
import { watchProxy } from './proxy-watch.ts'

async function watched({ days = 90, status = 200, name = '127.0.0.1', healthy = 1 } = {}) {
  const pem = await publicPem(days)
  const state = { status, requests: 0 }
  const proxy = createServer({ cert: pem, key: pem }, (_, response) => {
    state.requests++
    response.writeHead(state.status).end()
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void proxy.close())
  await once(proxy, 'listening')
  const { port } = proxy.address() as AddressInfo
  const metrics: Record<string, number> = {}
  const watch = watchProxy({
    publicUrl: `https://${name}:${port}`,
    hasOwnProxy: false,
    metrics: { gauge: (name, value) => void Object.assign(metrics, { [name]: value }) },
    intervalsMs: { healthy, failing: 1 }
  })
  onTestFinished(watch.close)
  await expect.poll(() => metrics.proxy_down).toBe(0)
  const finding = () => {
    const report = statusWith({ nodeId: 'm1', metrics })
    const nodes = [{ id: 'm1', controlAddress: '', status: report, error: undefined }]
    const { findings } = healthOf({ atMs: 0, nodes, table: undefined })
    return findings.find(({ code }) => code === 'ProxyDown')
  }
  return { proxy, port, state, metrics, finding }
}

it.each([3, -0.5])('reports that the proxy of this machine has %d days left', async days => {
  const { metrics } = await watched({ days, name: 'chat.example.com', healthy: 600_000 })
  expect((metrics.public_certificate_expires_ms! - Date.now()) / 86_400_000).toBeCloseTo(days, 1)
})

it('a proxy that dies, or that gets no answer from the next one, is a critical finding', async () => {
  const { proxy, port, state, finding } = await watched()
  proxy.close()
  await expect.poll(finding).toMatchObject({ severity: 'critical', subject: 'm1' })
  proxy.listen(port, '127.0.0.1')
  await expect.poll(finding).toBeUndefined()
  state.status = 502
  await expect.poll(finding).toBeDefined()
})

it('a public address that has never served this machine is no finding', async () => {
  const { state, finding } = await watched({ status: 502 })
  await expect.poll(() => state.requests).toBeGreaterThan(30)
  expect(finding()).toBeUndefined()
})
