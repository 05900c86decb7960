/** Backups and their repositories. */

export { ArchiveOperator, type ArchiveState, isInPast, sizeOf } from '../backup/archive-operator.ts'
export { disputesOf, mustBeIntact } from '../backup/backup-doubts.ts'
export type { Manifest } from '../backup/backup-folder.ts'
export { type BackupOptions, createBackup } from '../backup/create-backup.ts'
export { type CheckOptions, checkBackup } from '../backup/repository/check-backup.ts'
export {
  createFolderBackup,
  decryptFolder,
  encryptedBackupIn,
  protectionText
} from '../backup/repository/encrypted-folder.ts'
export { replacementWarning } from '../backup/repository/fetch-backup.ts'
export { openObjectStore } from '../backup/repository/object-store.ts'
export { downgradeBackupOf, levelOf } from '../backup/repository/prune.ts'
export { Repository } from '../backup/repository/repository.ts'
export { runBackup, scratchFolder } from '../backup/repository/run-backup.ts'
export { isSigned } from '../backup/repository/signatures.ts'
export { readBans } from '../backup/revocations/access-lists.ts'
export { LeakOperator, type LeakReport } from '../backup/revocations/leak-operator.ts'
export { isDeletion } from '../backup/revocations/missed-revocations.ts'
export { holderOf, ruleOf } from '../backup/revocations/remaining-access.ts'
export type { ReplayChoices, ReplayPlan } from '../backup/revocations/replay-plan.ts'
export {
  type ChosenHistory,
  RevocationReplay,
  type Source
} from '../backup/revocations/revocations.ts'
export { savedReplayIn } from '../backup/revocations/saved-replay.ts'
export { nodeFoldersIn } from '../backup/revocations/sources.ts'
export { planTakeover } from '../backup/takeover.ts'
export { exclusionsOf, verifyBackup } from '../backup/verify-backup.ts'
