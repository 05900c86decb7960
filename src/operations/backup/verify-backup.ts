import { storedTable } from '@ringset/arbiter'
import { counted, RingsetError } from '@ringset/base'
import { createRowAudit, decodeEra, isEraKey } from '@ringset/router/rows'
import { highestLevel, levelFault, type RoutingTable } from '@ringset/routing-table'
import { decodeTable } from '@ringset/routing-table/codec'
import { archivedMessages } from './backup-archive.ts'
import type { Damage } from './backup-doubts.ts'
import { type FileSizes, readFileSizes } from './backup-files.ts'
import { BackupReader, groupFileName, type Manifest, type RaftGroupEntry } from './backup-folder.ts'

export interface VerifiedBackup {
  readonly reader: BackupReader
  readonly table: RoutingTable
  /** The highest era of any slot. */
  readonly era: number
  readonly fileSizes: FileSizes
  /** The sets whose rows contradict each other. Such a backup can still be restored. */
  readonly damage: readonly Damage[]
}

/**
 * Reads every row of a backup. Throws BACKUP_INCOMPLETE, BACKUP_DAMAGED, FORMAT_TOO_OLD, and
 * FORMAT_TOO_NEW or VERSION_TOO_OLD for a backup of a later version.
 */
export async function verifyBackup(directory: string): Promise<VerifiedBackup> {
  const reader = new BackupReader(directory)
  const { groups } = reader.manifest
  const arbiterRows = new Map<string, Buffer>()
  const eraRows: Buffer[] = []
  const damage: Damage[] = []
  for (const group of groups) {
    const audit = createRowAudit()
    await readRows(reader, group, (key, value) => {
      if (group.set !== '') audit.addRow(key, value)
      if (group.set === '') arbiterRows.set(key, value)
      else if (isEraKey(key)) eraRows.push(Buffer.from(value))
    })
    const found = audit.finish()
    if (found.count > 0) damage.push({ set: group.set, ...found })
  }
  for await (const _ of archivedMessages(reader));
  const fileSizes = await readFileSizes(reader)
  const table = tableIn(arbiterRows)
  if (table === undefined || !hasAllSets(table, groups)) {
    throw new RingsetError(
      'BACKUP_INCOMPLETE',
      `${directory} is missing a set or the routing table`
    )
  }
  const fault = levelFault(table.level, highestLevel)
  if (fault !== undefined) throw fault
  return {
    reader,
    table,
    fileSizes,
    damage,
    era: eraRows.reduce((era, row) => Math.max(era, decodeEra(row)), 0)
  }
}

/** Describes what a backup omits. Empty for a complete backup. */
export function exclusionsOf(manifest: Manifest): string[] {
  const { files, omittedFiles, archive, omittedArchive, brokenRows } = manifest
  const counts = [
    [omittedFiles, 'excluded from this backup; back up their store yourself'],
    [files?.lost, 'lost before the backup'],
    [files?.deleted, 'deleted during the backup']
  ] as const
  const texts = counts.flatMap(([count, why]) => (count ? `${counted(count, 'file')}: ${why}` : []))
  if (archive?.lost)
    texts.push(`${counted(archive.lost, 'archived message')}: lost before the backup`)
  if (omittedArchive)
    texts.push(
      `the archived messages of ${counted(omittedArchive, 'conversation')}: back up PostgreSQL yourself`
    )
  if (brokenRows) texts.push(`${counted(brokenRows, 'row')}: lost or broken before the backup`)
  return texts
}

export function tableIn(arbiterRows: ReadonlyMap<string, Buffer>): RoutingTable | undefined {
  const encoded = storedTable(key => arbiterRows.get(key))
  return encoded && decodeTable(encoded)
}

/** Whether the groups are exactly the arbiters and the sets of the table. */
export function hasAllSets(table: RoutingTable, groups: readonly { set: string }[]): boolean {
  const wanted = ['', ...table.sets.map(({ id }) => id)]
  return groups.length === wanted.length && wanted.every(id => groups.some(({ set }) => set === id))
}

async function readRows(
  reader: BackupReader,
  { set, rows }: RaftGroupEntry,
  onRow: (key: string, value: Buffer) => void
): Promise<void> {
  let found = 0
  for await (const chunk of reader.chunks(set)) {
    for (const [key, value] of reader.rows(groupFileName(set), chunk)) {
      found++
      onRow(key, value)
    }
  }
  if (found === rows) return
  throw reader.damaged(groupFileName(set), `has ${found} rows instead of ${rows}`)
}
