/** The configuration, its schema and rules, the data directory and secrets. */

export { allowsEveryone, makesEveryoneMember } from '../config/allow-lists.ts'
export {
  accepted,
  type ConfigProblem,
  checkYaml,
  describeProblem,
  type FieldPath,
  readYaml,
  type Violation,
  writtenIn
} from '../config/checked-yaml.ts'
export { checkConfigFile, checkConfigText, loadConfig, parseConfig } from '../config/config.ts'
export {
  type DataFolder,
  dataFolder,
  defaultDataDirectory,
  defaultDeployDirectory,
  foundDataDirectories,
  foundDeployment,
  installed,
  storedFilePath
} from '../config/data-folder.ts'
export { type DiskHistory, diskHistory } from '../config/disk-history.ts'
export { withNode, withoutNode, withoutSet, withSet } from '../config/edit-config.ts'
export { configurationPage, explainField, type FieldDoc, fieldDocs } from '../config/explain.ts'
export {
  configSchema,
  type FeatureSettings,
  fromFeatureSettings,
  registerSettings
} from '../config/feature-settings.ts'
export { forbiddenBy } from '../config/forbidden-actions.ts'
export { ageMaxMs, type BackupPlace, backupPlaceOf } from '../config/guarantees/backups.ts'
export {
  changedFields,
  configurationId,
  contentId,
  differenceText,
  type Foundation,
  fixedDifferences,
  foundationOf,
  idleChanges
} from '../config/guarantees/configuration.ts'
export {
  evaluateGuarantees,
  type Facts,
  isDeployment,
  plannedVerdicts,
  type Verdict,
  weakenings
} from '../config/guarantees/guarantees.ts'
export {
  filesOf,
  groupName,
  type Machine,
  machinesOf,
  type RaftGroup,
  replaceAdvice,
  type StoreMember,
  storeDataCentres
} from '../config/guarantees/losses.ts'
export {
  type StoreAccess,
  storeAccessSchema,
  storePorts,
  volumesSchema
} from '../config/guarantees/store-access.ts'
export { ownSupervisor } from '../config/guarantees/supervisors.ts'
export { nearest } from '../config/nearest.ts'
export {
  announcedAddresses,
  apiUrls,
  clientAddresses,
  clientPorts,
  entriesOf,
  innerProxyPort,
  isEncrypted,
  isLocalOnly,
  listenHostOf,
  type NodePort,
  portsOf,
  relayAddresses,
  relayScheme,
  standbyGateways
} from '../config/node-ports.ts'
export { replaceConfigFile } from '../config/parsed-copy.ts'
export {
  configuredPlacement,
  type PlacementRecord,
  peerName,
  readPlacement,
  writePlacement
} from '../config/placement-file.ts'
export { refuseImplausible } from '../config/plausible.ts'
export { raftSettings, raftTickMs } from '../config/raft-timing.ts'
export { loadRelayFile, type RelayFile, relayFiles, relayFileText } from '../config/relay-file.ts'
export { drillLimits, drillLimitsVariable } from '../config/rules/drill-limits.ts'
export { missingFileStore } from '../config/rules/file-rules.ts'
export { rolesOf } from '../config/rules/rule.ts'
export {
  hasSites,
  homeNodesOf,
  homeZoneOf,
  twoSitesWarning,
  zonesIn
} from '../config/rules/zone-rules.ts'
export { readS3Key } from '../config/s3-key.ts'
export { type BackupSettings, backup } from '../config/schema/backup-schema.ts'
export { refusesUnknownUsers } from '../config/schema/directory-schema.ts'
export { entry } from '../config/schema/entry-schema.ts'
export {
  archiveOf,
  archiveSinkType,
  canReceive,
  type EventType,
  eventTypes,
  type FeatureSinkFields,
  matchesType,
  requestTypesOf,
  type SinkConfig,
  sinksOf
} from '../config/schema/events-schema.ts'
export {
  count,
  everyone,
  file,
  id,
  line,
  listOf,
  milliseconds,
  networkText,
  text,
  webAddress,
  withUnits,
  word,
  yesOrNo
} from '../config/schema/fields.ts'
export type { HandlerEndpoint } from '../config/schema/handlers-schema.ts'
export { hookWants } from '../config/schema/hook-schema.ts'
export {
  allowsDirectorySearch,
  policyOf,
  requireAction,
  requireDirectorySearch
} from '../config/schema/permissions-schema.ts'
export { isNumberAllowed, maskedNumber, numberPrefix } from '../config/schema/phone-numbers.ts'
export {
  type ClusterConfig,
  type ClusterConfigInput,
  type FeatureSections,
  type NodeConfig,
  type NodeInput,
  type RoleConfig,
  type RoleConfigOf,
  type RoleInput,
  setOfRole,
  withoutRolesOf
} from '../config/schema/schema.ts'
export { autoscale, watermarks } from '../config/schema/tuning-schema.ts'
export {
  acceptedKeys,
  addressOf,
  parseSecret,
  parseWebhookSecrets,
  readCredential,
  readKeyFile,
  readSecret,
  readSecrets,
  secretFingerprint,
  secretText,
  webhookHeaders
} from '../config/secrets.ts'
export {
  checkSettable,
  descriptionOf,
  inputOf,
  settableFields,
  settingOf,
  settingOfYaml,
  typedValue,
  valueIn,
  violationsOf,
  withOverrides,
  writtenValue
} from '../config/settings.ts'
