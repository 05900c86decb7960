import { revocationRecords } from '../revocations/revocations.ts'
import { accountRecords } from './account-records.ts'
import {
  type AtQuota,
  type Declaration,
  encodeValue,
  noQuota,
  recordFields
} from './declaration.ts'
import { pushRecords, storedSessionRecords } from './device-records.ts'
import { directoryRecords } from './directory-records.ts'
import { featureCollections } from './feature-collections.gen.ts'
import { fileRecords } from './file-records.ts'
import { indexRecords } from './index-records.ts'
import { operatorRecords } from './operator-records.ts'
import { personalRecords } from './personal-records.ts'
import { receiptRecords } from './receipt-records.ts'
import { scheduleRecords } from './schedule-records.ts'
import { teamRecords } from './team-records.ts'
import { tenantRecords } from './tenant-records.ts'

/** The core enforces the rules of a feature's collection, and treats its values as opaque. */
const ofFeatures = featureCollections.map(rules => ({
  ...rules,
  schema: { parse: (value: unknown) => value }
}))

/** All record collections. Access rules and user data exports are derived from this list. */
export const collections = [
  directoryRecords,
  accountRecords,
  teamRecords,
  tenantRecords,
  fileRecords,
  pushRecords,
  personalRecords,
  scheduleRecords,
  storedSessionRecords,
  indexRecords,
  operatorRecords,
  receiptRecords,
  revocationRecords,
  ofFeatures
].flatMap(group => Object.values<Declaration<unknown>>(group))

const byName = new Map(collections.map(collection => [collection.name, collection]))

/**
 * Finds a key's collection. A partial collection name does not match, because such a prefix would
 * list other collections too.
 */
const collectionOf = (key: string): Declaration<unknown> | undefined =>
  byName.get(/^[su]\/([^/]+)\//.exec(key)?.[1] ?? '')

/** See `Declaration.atQuota`. */
export const atQuotaOf = (key: string): AtQuota | undefined => collectionOf(key)?.atQuota

/** The per-owner record quota of this key's collection; 0 means unlimited. */
export const quotaOf = (key: string): number => collectionOf(key)?.quota ?? noQuota

/** @param key the key of a record, or a prefix of such keys. */
export function mayUseRecord(role: string, operation: 'read' | 'write', key: string): boolean {
  return role === 'node' || collectionOf(key)?.access?.[operation]?.includes(role) === true
}

/** Strips a record's secret fields for a reader other than a node. */
export function withoutSecrets(key: string, value: Buffer): Buffer {
  const collection = collectionOf(key)
  if (collection?.access?.fields === undefined) return value
  const stored: Record<string, unknown> = recordFields(collection, value) ?? {}
  return encodeValue(Object.fromEntries(collection.access.fields.map(name => [name, stored[name]])))
}
