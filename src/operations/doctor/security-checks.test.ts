import type { NodeStatus } from '@ringset/server/services/control/control-source.ts'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { expect, it } from 'vitest'
import { nodeKeys } from './security-checks.ts'

function findingsOf(...reports: Partial<NodeStatus>[]) {
  const nodes = reports.map((report, i) => {
    const status = statusWith(report)
    return { id: `m${i + 1}`, controlAddress: '', status, error: undefined }
  })
  return nodeKeys({ atMs: 0, nodes, table: undefined })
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
  [20, 'ok'],
  [3, 'warn'],
  [-1, 'fail']
])('a public certificate with %d days left: %s', (days, level) => {
  const metrics = { public_certificate_expires_ms: Date.now() + days * 86_400_000 }
  expect(findingsOf({ metrics })).toMatchObject([{ level }])
})
