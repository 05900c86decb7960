import { facts, traffic } from '@ringset/test/support/drill-facts.ts'
import { expect, it } from 'vitest'
import type { OperationSample } from '../../traffic/message-sample.ts'
import { impactCells } from './impact.ts'
import { junitOfDrill } from './junit.ts'
import { buildReport } from './report.ts'

const features = { wrong: [], failed: [], omitted: [] }
const signIn = (set: string, error?: string): OperationSample => {
  return { name: 'sign in', sets: [set], atMs: 6_500, ms: 20, error }
}

it('separates the users of a set with a fault from the others', () => {
  const attempts = [signIn('s1', 'SET_UNAVAILABLE'), signIn('s2')]
  const { impact, verdict } = buildReport(facts({ attempts, features }))
  expect(verdict).toBe('pass')
  expect(impact.map(row => impactCells(row).join(' | ').replaceAll('\u00a0', ' '))).toEqual([
    'send to a user | 50 ok, p99 5.0 ms | 50 ok, p99 205 ms',
    'receive from a user | 50 ok, p99 8.0 ms | 50 ok, p99 208 ms',
    'sign in | 1 ok, p99 20 ms | 1 SET_UNAVAILABLE'
  ])
})

it('fails if a user of another set cannot sign in, unless an entry point had the fault', () => {
  const attempts = [signIn('s2', 'TIMEOUT')]
  expect(buildReport(facts({ attempts, features })).verdict).toBe('fail')
  expect(buildReport(facts({ attempts, features, entryNodes: ['s1-a'] })).verdict).toBe('pass')
})

it.each([
  ['features', { attempts: [signIn('s1')], features: { ...features, wrong: ['<a>\0'] } }],
  ['sink', { sinkBacklog: ['<a>\0'] }],
  ['cleanup', { notRemoved: ['<a>\0'] }]
])('reports a failure of %s as JUnit XML', (name, change) => {
  const xml = junitOfDrill(buildReport(facts(change)))
  expect(xml).toContain('failures="1" errors="0"')
  expect(xml).toMatch(
    new RegExp(`name="${name}"><failure message="[^"]+">&lt;a&gt;\ufffd</failure>`)
  )
})

it.each([
  ['nearly all users of a running cluster have moved', true, 40, true],
  ['other users could send', true, 20, false],
  ['the cluster is temporary', false, 40, false]
])('judges a first acknowledgement after 2 s if %s', (_, isAttached, devices, ok) => {
  const usersBack = [{ fault: 0, transfer: 's1-t1', ms: Array(devices).fill(1_900) }]
  const samples = traffic(6_000, 8_000, 12_000)
  const { checks } = buildReport(facts({ isAttached, usersBack, samples }))
  expect(checks.find(({ name }) => name === 'first-ack')?.ok).toBe(ok)
})
