/** The interface of records: the collections that services store in the routers. */

export {
  type Account,
  accountChangesMax,
  accountRecords,
  credentialsOf,
  type Factor,
  type FactorSecrets,
  factor,
  type Generation,
  type Passkey,
  type StoredSignIn,
  type StoredTicket,
  type TicketFacts,
  type UserRole,
  userRoles,
  voidLink
} from './account-records.ts'
export {
  type BotCommand,
  type BotDelivery,
  botCommand,
  botRecords,
  interruptedType,
  type PieceHashes,
  type StoredBot,
  type StoredStream,
  type StoredWebhook,
  type StreamEnd,
  webhooksPerGroup
} from './bot-records.ts'
export {
  callRecords,
  mediaState,
  type StoredCall,
  type StoredMember,
  type Telephone
} from './call-records.ts'
export { collections, mayUseRecord } from './collections.ts'
export {
  type CollectionFormat,
  type Declaration,
  decodeValue,
  type ExportedRecords,
  encodeValue,
  keyIn,
  type ValueOfCollection
} from './declaration.ts'
export {
  type KeyPair,
  type MqttSubscription,
  mqttRecords,
  pushRecords,
  type SessionValue,
  type Subscription
} from './device-records.ts'
export {
  directoryRecords,
  type Names,
  probePrefix,
  type StoredProfile,
  splitPersonKey,
  termSeparator
} from './directory-records.ts'
export { type FileRecord, fileRecords, isStored, messageFilesKey } from './file-records.ts'
export { type ImportedConversation, importRecords } from './import-records.ts'
export { indexRecords } from './index-records.ts'
export { type Alert, type AuditEntry, operatorRecords, webhookOwner } from './operator-records.ts'
export { personalRecords, quietHours, savedMessage, savedMessagesMax } from './personal-records.ts'
export type { Feature, OpenGroup, OwnProfile, Profile, ProfileChange } from './profile.ts'
export { type Revocation, revocationSchema } from './revocations.ts'
export {
  joinParts,
  partsPrefix,
  type ScheduledRecord,
  scheduleLimits,
  scheduleRecords
} from './schedule-records.ts'
export { type SetDay, statisticsRecords } from './statistics-records.ts'
export { guestKey, type StoredTeamLink, teamRecords } from './team-records.ts'
