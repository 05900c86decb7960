/** Attachments and their stores. */

export type { FileRef } from '../files/file-catalog.ts'
export { FileRecovery } from '../files/file-recovery.ts'
export { fileService } from '../files/file-routes.ts'
export { markerName, type RawStore } from '../files/file-store.ts'
export { safeName, typeOfName } from '../files/file-types.ts'
export { Files } from '../files/files.ts'
export { FolderStore } from '../files/folder-store.ts'
export { S3Store } from '../files/s3-store.ts'
