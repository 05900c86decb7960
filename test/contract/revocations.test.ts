import type { RoutingTable } from '@ringset/routing-table'
import { expect, it } from 'vitest'
import { storedKinds } from '../releases/stored-kinds.ts'
import { grantKinds } from '../support/revocations/grants.ts'

/** Whether each field of the routing table affects access. */
const tableFields: Record<keyof RoutingTable, boolean> = {
  apiKeys: true,
  settings: true,
  closure: true,
  cutoffs: true,
  suspended: true,
  leakedKeys: true,
  // It is derived from deactivations, erasures and roles, whose replay suspends again.
  creations: false,
  clusterId: false,
  epoch: false,
  level: false,
  firstLevel: false,
  slotCount: false,
  runs: false,
  pins: false,
  tenants: false,
  tenantSeparator: false,
  splits: false,
  placements: false,
  moves: false,
  grey: false,
  sets: false,
  arbiters: false,
  origin: false,
  lineage: false,
  replacedAtMs: false,
  drainedZones: false,
  recovery: false,
  incarnations: false,
  resumptions: false,
  rejectedVersions: false,
  stableVersions: false
}

it('the test of revocations has a grant for all stored data that can admit somebody', () => {
  const granting = [
    ...storedKinds().flatMap(({ name, grantsAccess }) => (grantsAccess ? name : [])),
    ...Object.entries(tableFields).flatMap(([name, decides]) => (decides ? `table ${name}` : []))
  ]
  const granted = Object.values(grantKinds).flatMap(({ storedIn }) => storedIn)
  expect(new Set(granted)).toEqual(new Set(granting))
})
