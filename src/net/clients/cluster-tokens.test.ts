import { highestLevel, type TableView } from '@ringset/routing-table'
import { expect, it } from 'vitest'
import { readToken } from './cluster-tokens.ts'
import { apiOrigin, createToken } from './token.ts'

const secret = Buffer.alloc(32, 7)
/** Cluster `second` replaced `first` at time 100, and `third` replaced `second` at time 200. */
const table = {
  level: highestLevel,
  clusterId: 'third',
  lineage: { mode: 'production', ancestors: ['first', 'second'] },
  replacedAtMs: [100, 200]
}
const cluster = {
  tokenKeys: { value: [secret] },
  clock: { wallMs: () => 1_000 },
  table: () => ({ table }) as unknown as TableView
}
const timesMs = [100, 101, 200, 201]

it.each([
  ['a sign-in at the oldest ancestor', 'accounts', undefined, false, [100]],
  ['the server API of that ancestor', apiOrigin, undefined, false, [100]],
  ['a renewal secret without an origin', undefined, undefined, true, [100]],
  ['a later ancestor', undefined, 'second', false, [100, 101, 200]],
  ['the cluster itself', 'accounts', 'third', true, timesMs],
  ['a back end', undefined, undefined, false, timesMs]
])('the times of issue that count for %s', (_, origin, clusterId, isOnlyIssuer, expected) => {
  const accepted = timesMs.filter(atMs => {
    const token = createToken(secret, 'ann', 5_000, atMs, origin, clusterId)
    return readToken({ ...cluster, isOnlyIssuer }, token) !== 'TOKEN_EXPIRED'
  })
  expect(accepted).toEqual(expected)
})
