/** A node's storage API, with on-disk and in-memory implementations. */

export { type Database, openDatabase } from './database.ts'
export { MemoryDisk } from './memory/memory-store.ts'
export { ChunkWriter, readChunk } from './rows/snapshot-chunk.ts'
