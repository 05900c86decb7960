import { statusWith } from '@ringset/test/support/control-messages.ts'
import { expect, it } from 'vitest'
import type { NodeStatus } from '../interface/control-source.ts'
import { healthOf } from './health.ts'
import { securityChecks } from './security-checks.ts'

function findingsOf(...reports: Partial<NodeStatus>[]) {
  const nodes = reports.map((report, i) => {
    const status = statusWith({ ...report, nodeId: `m${i + 1}` })
    return { id: `m${i + 1}`, controlAddress: '', status, error: undefined }
  })
  return healthOf({ atMs: 0, nodes, table: undefined }, securityChecks).findings
}

it('names the nodes whose secrets differ', () => {
  expect(
    findingsOf({ secretIds: ['a'] }, { secretIds: ['b'] }, { secretIds: ['a'] })
  ).toMatchObject([
    { level: 'fail', text: 'the cluster secret differs between nodes: a on m1, m3; b on m2' }
  ])
})

it('only warns while a rotation is in order', () => {
  const begun = { authorityIds: ['old', 'new'] }
  expect(findingsOf(begun, { authorityIds: ['new', 'old'] })).toMatchObject([{ level: 'warn' }])
  expect(findingsOf(begun, { authorityIds: ['new'] })).toMatchObject([{ level: 'fail' }])
})

it('warns before a certificate expires', () => {
  const metrics = { certificate_expiry_timestamp_seconds: Date.now() / 1_000 + 5 * 86_400 }
  expect(findingsOf({ metrics })).toMatchObject([
    { level: 'warn', text: expect.stringContaining('m1 expires in 5 days') }
  ])
})

it.each([
  [20, undefined],
  [3, 'warn'],
  [-1, 'fail']
])('a public certificate with %d days left: %s', (days, level) => {
  const metrics = { public_certificate_expires_ms: Date.now() + days * 86_400_000 }
  expect(findingsOf({ metrics })).toMatchObject(level ? [{ level }] : [])
})

it('reports a refused certificate', () => {
  expect(findingsOf({ metrics: { certificate_refused: 1 } })).toMatchObject([
    { code: 'KeyFileInvalid', level: 'fail' }
  ])
})

it.each([
  [true, 1],
  [false, 0]
])('the old certificate of a renewed back end is in use: %s', (isConnected, count) => {
  const endingIn = (days: number) => ({
    backendCertificates: [
      { name: 'shop', expiresAtMs: Date.now() + days * 86_400_000, isConnected }
    ]
  })
  expect(findingsOf(endingIn(3), endingIn(3), endingIn(90))).toHaveLength(count)
})
