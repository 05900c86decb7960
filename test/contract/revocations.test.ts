import { collections } from '@ringset/protocol/records/collections.ts'
import type { RoutingTable } from '@ringset/routing-table/table.ts'
import { expect, it } from 'vitest'
import { rowKinds } from '../releases/stored-kinds.ts'
import { excusedByFeatures } from '../support/feature-coverage.ts'
import { grantKinds } from '../support/revocations/grants.ts'

const words = (text: string): string[] => text.split(/\s+/)
const records = (text: string): string[] => words(text).map(name => `record ${name}`)

/** Whether each field of the routing table affects access. */
const tableFields: Record<keyof RoutingTable, boolean> = {
  apiKeys: true,
  settings: true,
  closure: true,
  cutoffs: true,
  suspended: true,
  leakedKeys: true,
  clusterId: false,
  epoch: false,
  level: false,
  slotCount: false,
  runs: false,
  pins: false,
  tenants: false,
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

/** The rows and collections that need no grant in the generated test, grouped by reason. */
const withoutGrant = {
  'They count only together with an account, a sign-in, a key or a setting, and end with that.':
    records(
      `passkey password-change factor-proof ticket provider-session known-source
      known-name local-address own-key sink-webhook push-devices push-subscription
      mqtt-session mqtt-cursors scheduled scheduled-part permit`
    ),
  'They follow from the operations that a replay repeats.': [
    ...words(`presence user user-page user-group-page user-left-runs user-left-group group-staged
      slot-group group-copy group-listing replaced-buckets replaced-bucket
      restatements late-amendments late-session amended-message amended-session restriction-task
      restriction-count postponed-erasures`),
    ...records(`account-list default-group local-open-group deactivation-change deactivation-notice
      guest-change group-guest informed-set file file-message file-session file-sweep own-file`)
  ],
  'They are content or bookkeeping, and admit nobody.': [
    ...words(`ownership division counters gaps outbox-block outbox inbox inbox-epoch targets
      change-count change-block branches history branch-counts witnessed resumption diverged
      transfers counts-real-users daily-counts counts-tenant-bytes journal-settings expiry clock
      journal-limits counts-bytes file-bytes record-due record-local order-filter era session
      imported-copy dedup former-logs sequence tenant-bytes room-counter room-requests
      time-floor kept-keys key-expiry tracked-slots write-log write-log-head write-log-cursor
      room-range room-message journal journal-presence journal-aside journal-block thread-replies
      thread-involvements thread-marks group-mentions thread-blocks thread-block group-activity
      stubs slot-retention retention tombstone archive-use base stored-bytes record-count
      device-reset revocation-log record record-writes order-position order order-time`),
    ...records(`profile-picture profile-change wanted-handle handle person group-name
      file-usage file-store saved-message quiet-hours local-entry index-change audit
      audit-api local-audit audit-head open-alert past-alert stopped-task
      counted-files revocation revocation-count`)
  ]
}

it('the test of revocations has a grant for all stored data that can admit somebody', async () => {
  const stored = [
    ...rowKinds(),
    ...collections.map(({ name }) => `record ${name}`),
    ...Object.entries(tableFields).flatMap(([name, decides]) => (decides ? `table ${name}` : []))
  ]
  const granted = Object.values(grantKinds).flatMap(({ storedIn }) => storedIn)
  expect(
    new Set([
      ...granted,
      ...Object.values(withoutGrant).flat(),
      ...(await excusedByFeatures('withoutGrant'))
    ])
  ).toEqual(new Set(stored))
})
