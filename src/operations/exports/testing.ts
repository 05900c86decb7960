/** What only other packages' unit tests need. */

export { restoreBackup } from '../backup/restore-backup.ts'
export { entryPointsOf } from '../cli/im-session.ts'
export { idleLab } from '../console/lab/lab-files.ts'
