import { ByteReader } from '@ringset/base/encoding'
import type { ResponseOf } from '@ringset/control/interface'
import { rowContent } from '@ringset/raft'
import { ChunkWriter } from '@ringset/raft/storage'
import type { SessionRange } from '@ringset/router'
import { baseFields, baseRows, slotRowName } from '@ringset/router/rows'
import type { BackupReader } from './backup-folder.ts'

/*
 * A backup includes the archive rows that its snapshots lack. Chunks use the snapshot chunk format,
 * with a session as the key and a message as the value.
 */
export const archiveName = 'archive.gz'

export type ArchivedMessage = ResponseOf<'readArchive'>['messages'][number]

/** Determines from the sets' rows which messages have moved to the archive. */
export class ArchivedRanges {
  readonly #ranges = new Map<string, SessionRange>()

  addRow(key: string, row: Buffer): void {
    if (!key.startsWith(`/${baseRows.name}/`, 4)) return
    const session = slotRowName(key).id
    const { readableFrom, first } = baseFields.read(new ByteReader(rowContent(baseRows, row)))
    // Keep the longest range, because the copies may lag behind the home set.
    if (first - 1 <= (this.#ranges.get(session)?.to ?? 0)) return
    this.#ranges.set(session, { session, from: readableFrom, to: first - 1 })
  }

  list(): SessionRange[] {
    return [...this.#ranges.values()].filter(({ from, to }) => from <= to)
  }
}

export function archiveChunk(messages: readonly ArchivedMessage[]): Buffer {
  const writer = new ChunkWriter(64 * 1024)
  for (const { session, encoded } of messages) writer.add(Buffer.from(session), encoded)
  return writer.finish()
}

/**
 * Yields the backup's archived messages. Throws BACKUP_DAMAGED, possibly only after yielding the
 * last message.
 */
export async function* archivedMessages(reader: BackupReader): AsyncGenerator<ArchivedMessage[]> {
  const { archive } = reader.manifest
  if (archive === undefined) return
  let found = 0
  for await (const chunk of reader.chunksOf(archiveName)) {
    const messages = reader
      .rows(archiveName, chunk)
      .map(([session, encoded]) => ({ session, encoded }))
    found += messages.length
    yield messages
  }
  if (found !== archive.rows)
    throw reader.damaged(archiveName, `has ${found} rows instead of ${archive.rows}`)
}
