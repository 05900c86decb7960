/** The interface of the operations on the machines of a deployment. */

export { withArchive } from './archive.ts'
export { mustKeepPromises } from './consent.ts'
export { DeployedSets } from './deployed-sets.ts'
export {
  awaitNodes,
  installAll,
  leftovers,
  mustBeSafe,
  prepareInstall,
  uninstall
} from './install.ts'
export {
  type Change,
  mustBeCurrent,
  openChange,
  openRequest,
  removedReplicas,
  runChange
} from './machines.ts'
export { FileMove } from './move-files.ts'
export type { Request } from './plan.ts'
export { PreviousProgram } from './previous-program.ts'
export { pullDeployment } from './pull.ts'
export {
  checkOnMachines,
  deployedSettings,
  fetchDeployedBackup,
  listOnMachines,
  runOnMachine
} from './repositories.ts'
export { type RestorePlan, restoreDeployment } from './restore.ts'
export { defaultSsh, isThisMachine, openShell } from './shell.ts'
export { type Site, withNodes } from './site.ts'
export { replicate } from './store.ts'
export { changeLines, surveyOwn } from './survey.ts'
export {
  backUpForUpgrade,
  hasBackups,
  mustHaveInstalled,
  planInstallation
} from './upgrade-machines.ts'
