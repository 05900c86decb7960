import { expect, it } from 'vitest'
import type { ClusterSample } from '../interface/cluster-control.ts'
import type { Facts } from './check.ts'
import { handlerChecks, handlerProblems } from './handler-checks.ts'

const lost = (name: string, tenant: string) => {
  return { tenant, name, desired: 1, healthy: 0, missing: ['a'], restarts: 0 }
}

function sampleOf(stableVersions: object[], handlerServices: object[]): ClusterSample {
  const nodes = [{ status: { transfers: [{ handlers: [], handlerFigures: [], handlerServices }] } }]
  return { nodes, table: { stableVersions } } as unknown as ClusterSample
}

it('examines many handlers in linear time, and reports a bounded number', () => {
  // With this many handlers, quadratic work would take hours and time the test out.
  const stableVersions = Array.from({ length: 40_000 }, (_, i) => {
    return { tenant: 'acme', name: `orders.n${i}`, version: '1' }
  })
  stableVersions.push({ tenant: 'beta', name: 'other', version: '1' })
  const sample = sampleOf(stableVersions, [lost('orders', 'acme'), lost('other', 'beta')])
  const problems = handlerProblems(sample)
  expect(problems).toHaveLength(100)
  expect(problems[0]).toMatchObject({ code: 'HandlerStopped', subject: 'orders.n0 of acme' })
  expect(problems).toContainEqual(
    expect.objectContaining({ code: 'HandlerStopped', subject: 'other of beta' })
  )
})

it('reports an uncalled handler only if its instances have crashed or are declared', () => {
  const stableVersions = [{ tenant: '', name: 'orders.ship', version: '' }]
  const codesWith = (services: object[]) =>
    handlerProblems(sampleOf(stableVersions, services)).map(({ code }) => code)
  expect(codesWith([])).toEqual([])
  expect(codesWith([lost('orders', '')])).toEqual(['HandlerStopped', 'HandlerDegraded'])
})

it('does not advise starting endpoints that fail their health checks', () => {
  const handlers = [{ instance: 'a', tenant: '', names: ['web'], state: 'down' }]
  const nodes = [{ status: { transfers: [{ handlers, handlerFigures: [], handlerServices: [] }] } }]
  const table = { stableVersions: [{ tenant: '', name: 'web', version: '1' }] }
  expect(handlerProblems({ nodes, table } as unknown as ClusterSample)).toMatchObject([
    { code: 'HandlerStopped', remedy: expect.stringContaining('repair its endpoints') }
  ])
})

it("one tenant's missing instances are a warning, and those of all users are critical", () => {
  const severitiesFor = (tenant: string) => {
    const figures = {
      tenant,
      name: 'orders',
      version: '1',
      outcomes: { unavailable: 9 },
      latencies: []
    }
    const transfers = [{ handlers: [], handlerFigures: [figures], handlerServices: [] }]
    const facts = { nodes: [{ status: { transfers } }], table: {}, status: {} } as unknown as Facts
    return handlerChecks.filter(check => check.find(facts).length > 0).map(one => one.severity)
  }
  expect([severitiesFor('acme'), severitiesFor('')]).toEqual([['warning'], ['critical']])
})
