/** The interface of the configuration, and of the layout of a data folder. */

export {
  accepted,
  type ConfigProblem,
  checkYaml,
  describeProblem,
  type FieldPath,
  readYaml,
  type Violation
} from './checked-yaml.ts'
export { checkConfigFile, checkConfigText, loadConfig, parseConfig } from './config.ts'
export {
  type DataFolder,
  dataFolder,
  defaultDataDirectory,
  defaultDeployDirectory,
  foundDataDirectory,
  installed,
  storedFilePath
} from './data-folder.ts'
export { descriptorLimit, shareDescriptors } from './descriptors.ts'
export { withNode, withoutNode, withoutSet, withSet, withWebNodes } from './edit-config.ts'
export { configurationPage, explainField, type FieldDoc, fieldDocs } from './explain.ts'
export { nearest } from './nearest.ts'
export {
  clientAddresses,
  clientPorts,
  isEncrypted,
  isLocalOnly,
  type NodePort,
  portsOf,
  relayAddresses
} from './node-ports.ts'
export { packagePath } from './package-path.ts'
export { replaceConfigFile } from './parsed-copy.ts'
export { configuredPlacement, readPlacement, writePlacement } from './placement-file.ts'
export {
  changedFields,
  configurationId,
  differenceText,
  type Foundation,
  fixedDifferences,
  foundationOf,
  idleChanges
} from './promises/configuration.ts'
export { groupName, type Machine, machinesOf, storeDataCentres } from './promises/losses.ts'
export {
  judge,
  plannedVerdicts,
  promiseNames,
  type Verdict,
  weakenings
} from './promises/promises.ts'
export type { StoreAccess } from './promises/store-access.ts'
export { advice, ownSupervisor } from './promises/supervisors.ts'
export { relayFiles, relayFileText } from './relay-file.ts'
export { missingFileStore } from './rules/file-rules.ts'
export { hasSites, homeNodesOf, homeZoneOf, twoSitesWarning, zonesIn } from './rules/zone-rules.ts'
export { type BackupSettings, backup } from './schema/backup-schema.ts'
export { entry } from './schema/entry-schema.ts'
export { eventTypes, matchesType } from './schema/events-schema.ts'
export { withUnits } from './schema/fields.ts'
export {
  type ClusterConfig,
  type ClusterConfigInput,
  configSchema,
  type NodeConfig,
  type NodeInput,
  type RoleConfig,
  type RoleInput,
  setOfRole,
  withoutRolesOf
} from './schema/schema.ts'
export { autoscale, cacheBytesMax, watermarks } from './schema/tuning-schema.ts'
export {
  acceptedKeys,
  readCredential,
  readKeyFile,
  readSecret,
  readSecrets,
  secretFingerprint,
  secretText
} from './secrets.ts'
export {
  checkSettable,
  descriptionOf,
  settableFields,
  settingOfYaml,
  valueIn,
  withOverrides,
  writtenValue
} from './settings.ts'
export { textOf, textUpTo } from './text-of.ts'
export { replaceFile, syncFolder } from './whole-file.ts'
