/** A node's storage API, with on-disk and in-memory implementations. */

export { type Database, openDatabase } from './database.ts'
export { type DiskFault, DiskFaults } from './disk-faults.ts'
export type { WriteTimes } from './disk-writer.ts'
export { MemoryDisk } from './memory/memory-store.ts'
export { refuseGoneDirectory } from './recovery/directory-guard.ts'
export type { MeasuredStore } from './replica-store.ts'
export { ChunkWriter, readChunk } from './rows/snapshot-chunk.ts'
