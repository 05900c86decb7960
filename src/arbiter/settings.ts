import { struct, text, uint, type ValueOf } from '@ringset/base/encoding'
import type { Rows } from '@ringset/raft'
import { decodeStored, encodeRow } from '@ringset/raft'
import { type RoutingTable, validSettings } from '@ringset/routing-table'
import { settingsField } from '@ringset/routing-table/codec'

export const commentBytes = 256
/**
 * The number of settings versions kept in the history.
 * @limit Cluster: versions in the history of the settings → the oldest version is evicted
 */
export const versionsKept = 100

/**
 * One version of the cluster-wide settings, with all its values. Arbiters do not interpret them:
 * replicas of different releases would disagree about what is valid.
 */
export const settingsRevision = struct({
  version: uint(),
  values: settingsField,
  /** Wall clock of the leader, in milliseconds since 1970. */
  atMs: uint(),
  comment: text(commentBytes)
})
export type SettingsRevision = ValueOf<typeof settingsRevision>

/** `staleSettings`: the revision was derived from a version other than the current one. */
export type SettingsRefusal = 'malformed' | 'staleSettings'

const revisionFormat = { name: 'settings', version: 1, codec: settingsRevision } as const
/** The key of a version's row. The rows form a ring, so a new version overwrites the oldest. */
const revisionRow = (version: number): string => `${revisionFormat.name}/${version % versionsKept}`

/** Returns the table updated to the next settings version. */
export function withSettings(
  table: RoutingTable,
  { version, values }: SettingsRevision
): RoutingTable | SettingsRefusal {
  if (version !== (table.settings?.version ?? 0) + 1) return 'staleSettings'
  const settings = { version, values }
  return validSettings(settings) ? { ...table, settings } : 'malformed'
}

/** Like `withSettings`, and adds the revision to the history. */
export function applySettings(
  table: RoutingTable,
  revision: SettingsRevision,
  rows: Rows
): RoutingTable | SettingsRefusal {
  const next = withSettings(table, revision)
  if (typeof next !== 'string') {
    rows.put(revisionRow(revision.version), encodeRow(revisionFormat, revision))
  }
  return next
}

/**
 * The stored versions of the settings, newest first. Arbiters that were created from an existing
 * table lack its earlier versions.
 */
export function settingsHistory(
  { settings }: RoutingTable,
  getRow: (key: string) => Buffer | undefined
): SettingsRevision[] {
  const history: SettingsRevision[] = []
  for (let version = settings?.version ?? 0; version > 0; version--) {
    const key = revisionRow(version)
    const row = getRow(key)
    const revision = row && decodeStored(revisionFormat, key, row)
    if (revision?.version !== version) break
    history.push(revision)
  }
  return history
}
