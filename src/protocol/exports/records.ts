/** The records and revocations that routers store. */

export {
  type Account,
  accountRecords,
  type Factor,
  type FactorSecrets,
  factor,
  type Generation,
  type Passkey,
  revokedLink,
  type StoredSignIn,
  type StoredTicket,
  type TicketFacts,
  type UserRole,
  userRoles,
  voidLink
} from '../records/account-records.ts'
export {
  type AtQuota,
  type CollectionFormat,
  collection,
  type DataClass,
  type Declaration,
  decodeValue,
  type ExportedRecords,
  encodeValue,
  keyIn,
  noQuota,
  recordFields,
  type ValueOfCollection
} from '../records/declaration.ts'
export {
  type MqttSubscription,
  pushRecords,
  type SessionValue,
  type Subscription,
  storedSessionRecords
} from '../records/device-records.ts'
export {
  directoryRecords,
  type Names,
  probePrefix,
  profileKey,
  type StoredProfile,
  splitPersonKey,
  termSeparator
} from '../records/directory-records.ts'
export { featureCollections } from '../records/feature-collections.gen.ts'
export {
  attachmentsKey,
  type FileRecord,
  fileRecords,
  isStored,
  readAttachmentsKey
} from '../records/file-records.ts'
export { indexRecords } from '../records/index-records.ts'
export {
  type Alert,
  type AuditEntry,
  operatorRecords,
  webhookOwner
} from '../records/operator-records.ts'
export { personalRecords, quietHours, savedMessagesMax } from '../records/personal-records.ts'
export {
  groupNameOwner,
  guestKey,
  type StoredTeamLink,
  teamRecords
} from '../records/team-records.ts'
export { isPermanentBan, uidsOfName } from '../revocations/retirement.ts'
export {
  type AccessChange,
  accessChange,
  accessLists,
  digestOf,
  granted,
  guestLevels,
  isOfMessage,
  isOfTable,
  type ListedItem,
  listChanges,
  newestKeyOf,
  ownKeyOf,
  permissionOf,
  type RevocationKind,
  type RevocationRecord,
  recordIdOf,
  revocationKeepMs,
  revocationKinds,
  revocationRecord,
  revocationRecords,
  revoked,
  type slotKinds,
  standings,
  subjectOfItem,
  summaryKeyOf
} from '../revocations/revocations.ts'
export {
  asOf,
  exactChangesMax,
  exactWindowMs,
  generalized,
  isDispensable,
  isWildcard,
  merge
} from '../revocations/summaries.ts'

/** What new features need, as docs/internals/extending.md shows. */

/** @public */
export { exporters } from '../records/declaration.ts'
export { receiptRecords } from '../records/receipt-records.ts'
export {
  type StoredTenant,
  type TenantRules,
  tenantErasureSteps,
  tenantOwner,
  tenantRecords
} from '../records/tenant-records.ts'
