/** The interface of the storage of a node, on disk and in memory. */

export { type Database, openDatabase } from './database.ts'
export { MemoryDisk } from './memory/memory-store.ts'
export { ChunkWriter, readChunk } from './rows/snapshot-chunk.ts'
