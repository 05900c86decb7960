import { collections } from '@ringset/protocol/records/collections.ts'
import { replayRows, rowKinds } from '../../releases/stored-kinds.ts'
import { excusedByFeatures } from '../feature-coverage.ts'
import type { Markers } from './markers.ts'
import { clusterName } from './world.ts'

const words = (text: string): string[] => text.split(/\s+/)
const records = (text: string): string[] => words(text).map(name => `record ${name}`)

/** The kinds of rows and the collections that need no marker, grouped by reason. */
const unmarked = {
  'They describe the set or its processes. No operation of users or keys returns them.': [
    ...words(`ownership division counters gaps outbox inbox targets change-count branches transfers
      journal-settings journal-limits journal-aside clock counts-bytes record-due record-count
      record-writes era former-logs expiry slot-retention archive-use restriction-count sequence
      erasures postponed-erasures history witnessed inbox-epoch branch-counts resumption
      device-reset revocation-log key-expiry tracked-slots write-log write-log-head
      write-log-cursor time-floor`),
    ...records(`informed-set index-change file-store file-sweep stopped-task revocation-count`)
  ],
  'Only the console and the control port return them, and no outsider has a role.': records(
    'audit-api local-audit audit-head sink-webhook own-key open-alert past-alert'
  ),
  'They have only sums over many users. A key with a tenant gets those of its tenant.': [
    ...words('daily-counts counts-real-users file-bytes tenant-bytes counts-tenant-bytes')
  ],
  'They have only hashes and secrets with which a caller is verified.': records(
    `passkey password-change factor-proof ticket provider-session known-source
      known-name local-address local-team-link`
  ),
  'They have only numbers, and names that the outsiders know.': [
    ...words(`access deactivated erased-user stored-bytes user-left-runs user-left-group
      room-counter room-requests room-range thread-marks group-outsider slot-group group-copy timers
      stubs retention tombstone kept-keys`),
    ...records(`account-list group-name default-group local-deactivation deactivation-change
      deactivation-notice file-message file-session own-file file-usage push-devices
      quiet-hours local-guest guest-change group-guest permit counted-files retired-uid`)
  ],
  'They are other forms of marked data: for large sizes, imports, the archive or recovery.': [
    ...words(`group-bucket group-staged replaced-buckets replaced-bucket restatements base
      thread-blocks thread-block order order-position order-time order-filter late-amendments
      late-session imported-copy diverged`),
    ...records(`handle wanted-handle`)
  ]
}

/**
 * Compares the data of a stopped cluster with the list above.
 * @returns the kinds that have no marker and no reason, and the listed ones that do not exist.
 */
export async function uncoveredKinds(directory: string, markers: Markers) {
  const marked = new Set<string>()
  await replayRows(directory, `${clusterName}/n1`, (kind, key, row) => {
    const items = markers.find(Buffer.concat([Buffer.from(`${key} `), row]))
    if (items.some(item => item.kind !== 'attack')) marked.add(kind)
  })
  const excused = [...Object.values(unmarked).flat(), ...(await excusedByFeatures('unmarked'))]
  const all = [...rowKinds(), ...collections.map(({ name }) => `record ${name}`)]
  return {
    withoutMarker: all.filter(kind => !marked.has(kind) && !excused.includes(kind)),
    unknown: excused.filter(kind => !all.includes(kind))
  }
}
