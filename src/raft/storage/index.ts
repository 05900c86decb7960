/** The implementations of `ReplicaStore`. ../README.md describes the files and their checks. */

/** On LevelDB: a process opens one database, which has a store for each of its Raft groups. */

export { type Database, openDatabase } from './database.ts'
export type { WriteTimes } from './disk-writer.ts'
export { inspectDatabase } from './inspect.ts'
export { refuseGoneDirectory } from './recovery/directory-guard.ts'
export type { MeasuredStore } from './replica-store.ts'

/** The format of snapshot chunks, for tools that read or write them, such as backups. */

export { ChunkWriter, readChunk } from './rows/snapshot-chunk.ts'

/** For tests: fault injection for the database, and a disk in memory. */

export { type DiskFault, DiskFaults } from './disk-faults.ts'
export { MemoryDisk } from './memory/memory-store.ts'
