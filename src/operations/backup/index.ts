/** The interface of backups: creating, verifying and restoring them. */

export { ArchiveOperator, type ArchiveState, isInPast, sizeOf } from './archive-operator.ts'
export type { Manifest } from './backup-folder.ts'
export { type BackupOptions, createBackup } from './create-backup.ts'
export { type CheckOptions, checkBackup } from './repository/check-backup.ts'
export { fetchBackup } from './repository/fetch-backup.ts'
export { openObjectStore } from './repository/object-store.ts'
export { Repository } from './repository/repository.ts'
export { runBackup } from './repository/run-backup.ts'
export { restoreBackup } from './restore-backup.ts'
export { restoreMachine } from './restore-machine.ts'
export { planTakeover } from './takeover.ts'
export { exclusionsOf, verifyBackup } from './verify-backup.ts'
