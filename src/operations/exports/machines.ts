/** Installing, upgrading and restoring a deployment on its machines. */

export { withArchive } from '../machines/archive.ts'
export { mustKeepGuarantees } from '../machines/consent.ts'
export { DeployedSets } from '../machines/deployed-sets.ts'
export { inviteAdministrator } from '../machines/first-administrator.ts'
export {
  awaitNodes,
  installAll,
  leftovers,
  mustBeSafe,
  prepareInstall,
  uninstall
} from '../machines/install.ts'
export {
  type Change,
  mustBeCurrent,
  openChange,
  openRequest,
  removedReplicas,
  runChange
} from '../machines/machines.ts'
export { FileMove } from '../machines/move-files.ts'
export type { Request } from '../machines/plan.ts'
export { PreviousProgram } from '../machines/previous-program.ts'
export { pullDeployment } from '../machines/pull.ts'
export {
  checkOnMachines,
  deployedSettings,
  listOnMachines,
  repositoryOnMachines,
  runOnMachine
} from '../machines/repositories.ts'
export { defaultSsh, isThisMachine, openShell } from '../machines/shell.ts'
export { type Site, withNodes } from '../machines/site.ts'
export { replicate } from '../machines/store.ts'
export { changeLines, surveyOwn } from '../machines/survey.ts'
export {
  backUpForUpgrade,
  hasBackups,
  mustHaveInstalled,
  planInstallation,
  unreachableHosts
} from '../machines/upgrade-machines.ts'
export {
  type BackupSource,
  backupFolder,
  isBackupName,
  type ObtainedBackup,
  obtainBackup,
  refuseStoredBackup,
  signatureWarnings
} from '../restore/backup-source.ts'
export { isDeployment } from '../restore/draft.ts'
export { type Journal, readJournal, removeUnusedWork } from '../restore/journal.ts'
export {
  finishRestore,
  installRestore,
  planRestore,
  type Restore,
  type RestoreRun,
  trialRefusal,
  withSurvivors
} from '../restore/restore.ts'
export {
  installedRestore,
  planMachineRestore,
  type SupervisedMachine
} from '../restore/supervised.ts'
