import { readdir, readFile, rename, rm, stat, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type Log, RingsetError, timeUnits } from '@ringset/base'
import { createLevel, type Level } from '../level.ts'
import { readMetaFile } from '../meta-file.ts'
import { checkDurableEnd } from './durable-end.ts'
import type { FoldedManifest, LiveFiles } from './level-manifest.ts'
import { checkTable, checkTableFrame } from './level-table.ts'
import type { PlacedTable } from './manifest-edit.ts'

/** Location of a database, and which of its groups have other replicas. */
export interface LevelPlace {
  readonly directory: string
  readonly metaPath: string
  /**
   * Groups without another replica, and their names for operators: their lost data could not be
   * replaced.
   */
  readonly soleGroups: ReadonlyMap<string, string>
  readonly log: Log
}

/** The time budget for checking tables at startup, newest first. The scrub checks the rest. */
const tableCheckMs = 2_000
/** A crash within this time of its start continues a series of crashes. */
const seriesMs = 10 * timeUnits.m
const tablesAtOnce = 8
/** The block cache is small, because LevelDB itself rarely rereads a block: see `PointReads`. */
const blockCacheBytes = 1024 * 1024
const activityLogBytesMax = 8 * 1024 * 1024

/** Returns the path of a marker file, which exists while the database is open and after a crash. */
function inUsePath(directory: string): string {
  return `${directory}.in-use`
}

/** The number of crashes in the current series, which the marker file counts. 0 after a stop. */
export async function crashesOf(directory: string): Promise<number> {
  const path = inUsePath(directory)
  const marker = await stat(path).catch(ignoreMissing)
  if (marker === undefined) return 0
  if (Date.now() - marker.mtimeMs > seriesMs) return 1
  return (Number(await readFile(path, 'utf8')) || 0) + 1
}

export async function closeLevel(level: Level, directory: string): Promise<void> {
  await level.close()
  await rm(inUsePath(directory), { force: true })
}

export async function openLevel(directory: string, writeBufferBytes: number): Promise<Level> {
  await writeFile(inUsePath(directory), String(await crashesOf(directory)))
  const level = createLevel(directory, {
    writeBufferSize: writeBufferBytes,
    cacheSize: blockCacheBytes
  })
  await level.open()
  return level
}

/**
 * Frees the space of LevelDB's text log, which it never rotates. LevelDB goes on writing at the
 * same offset, so the file becomes sparse. Never rejects.
 */
export async function trimActivityLog(directory: string): Promise<void> {
  const path = join(directory, 'LOG')
  const blocks = await stat(path).then(
    ({ blocks }) => blocks,
    () => 0
  )
  if (blocks * 512 > activityLogBytesMax) await truncate(path).catch(() => {})
}

/**
 * Throws DATA_LOCKED if another process has the database open. Call it before changing the files
 * of a database that has a CURRENT file.
 */
export async function mustBeClosed(directory: string): Promise<void> {
  try {
    // LevelDB takes its lock, and then fails because the database exists, without reading it.
    await createLevel(directory, { errorIfExists: true }).open()
  } catch (error) {
    if (!/exists/.test(String((error as Error).cause))) throw error
  }
}

/**
 * Throws DATA_DAMAGED for a database that LevelDB must not open. LevelDB deletes all tables if
 * CURRENT is missing, may abort the process if a table's index is damaged, and replaces a damaged
 * log by its readable part, which may be the only copy.
 */
export async function mustBeOpenable(
  place: LevelPlace,
  manifest: FoldedManifest | undefined
): Promise<void> {
  const { directory, metaPath, soleGroups } = place
  const meta = readMetaFile(metaPath)
  if (typeof meta !== 'string' && meta.state.databaseDamaged) {
    throw new RingsetError('DATA_DAMAGED', 'the database was found damaged while it was in use')
  }
  const watermark = typeof meta === 'string' ? 0 : meta.state.watermark
  const names = await readdir(directory).catch(ignoreMissing)
  if (names === undefined) {
    if (soleGroups.size > 0) await checkDurableEnd({ tables: new Map(), logs: [] }, watermark)
    return
  }
  if (names.includes('CURRENT')) {
    // LevelDB checks its manifest itself.
    if (manifest === undefined) return
    const live = await manifest.liveFiles()
    // A sole replica starts anyway, because its intact rows may be the last copy.
    const crashes = soleGroups.size === 0 ? await crashesOf(directory) : 0
    await checkTables(live, crashes > 0 ? manifest.nextCompacted() : [], crashes)
    if (soleGroups.size > 0) await checkDurableEnd(live, watermark)
  } else if (names.some(name => name.endsWith('.ldb') || name.endsWith('.log'))) {
    throw new RingsetError('DATA_DAMAGED', "the database's CURRENT file is missing")
  }
}

/**
 * After a crash, the data blocks are checked too. LevelDB may have aborted because a compaction
 * parsed a damaged block, and would abort again after every start. So the `suspects` come first.
 * In case the block is elsewhere, the time budget doubles with each crash of a series.
 */
async function checkTables(
  { tables }: LiveFiles,
  suspects: readonly PlacedTable[],
  crashes: number
): Promise<void> {
  const untilMs = performance.now() + tableCheckMs * 2 ** Math.max(crashes - 1, 0)
  const paths = new Set(suspects.map(({ path }) => path))
  const waiting = [...tables.values().filter(({ path }) => !paths.has(path)), ...suspects]
  const check = async (): Promise<void> => {
    while (performance.now() < untilMs) {
      const table = waiting.pop()
      if (table === undefined) return
      await checkTableFrame(table)
      if (crashes === 0) continue
      for await (const _ of checkTable(table)) if (performance.now() >= untilMs) return
    }
  }
  await Promise.all(Array.from({ length: tablesAtOnce }, check))
}

/**
 * Replaces a damaged database with an empty one and keeps it as `DIRECTORY.damaged`. The meta file
 * then shows that everything is lost, which quarantines all groups. Throws DATA_DAMAGED if the meta
 * file cannot show it, or if a group has no other replica to heal it.
 */
export async function quarantineDatabase(place: LevelPlace, cause: RingsetError): Promise<void> {
  const { directory, metaPath, soleGroups, log } = place
  const meta = readMetaFile(metaPath)
  const refuse = (why: string): RingsetError => {
    const text = `${cause.message}, and ${why}`
    return new RingsetError('DATA_DAMAGED', text, { directory, ...cause.facts }, cause)
  }
  if (soleGroups.size > 0) {
    const damaged = soleGroups.get(String(cause.facts.group))
    const names = damaged ?? [...soleGroups.values()].join(' and ')
    throw refuse(`no other replica of ${names} can repair it`)
  }
  if (typeof meta === 'string') throw refuse(`its meta file is ${meta}, too`)
  const copy = `${directory}.damaged`
  // If a group has not healed since the last quarantine, the earlier copy already contains all its
  // data.
  const unhealed = [...meta.state.groups.values()].some(({ quarantined }) => quarantined)
  const kept = unhealed && (await readdir(copy).catch(ignoreMissing)) !== undefined
  log.error('storage_set_aside', { directory, reason: cause.message, ...cause.facts, kept: !kept })
  if (kept) {
    await rm(directory, { recursive: true, force: true })
    return
  }
  await rm(copy, { recursive: true, force: true })
  await rename(directory, copy).catch(ignoreMissing)
}

export function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error
}
