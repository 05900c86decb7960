import { randomBytes } from 'node:crypto'
import { assert, RingsetError } from '@ringset/base'
import { unpack } from 'msgpackr/unpack'
import type { HardState, Membership, StandingRecord } from '../../types.ts'
import {
  groupNameLimitBytes,
  type KeyRange,
  maxGeneration,
  maxIndex,
  RaftGroupKeys
} from '../keys.ts'
import type { Level } from '../level.ts'
import { decodeRecord, type LogRecord } from '../log/log-record.ts'
import { RaftGroupLog } from '../log/raft-group-log.ts'
import type { RaftGroupMeta } from '../meta-file.ts'
import { RaftGroupChecksum } from '../raft-group-checksum.ts'
import type { RaftGroupState } from '../raft-group-state.ts'
import type { Install, LogStart, Progress, Quarantine } from '../rows/state-rows.ts'
import { unseal } from '../seal.ts'
import { mustBeDamage } from '../storage-errors.ts'

/** A stored group, with the damage that affects only this group. */
export interface FoundRaftGroup {
  readonly state: RaftGroupState
  /** False if the group is known only from the meta file. */
  readonly stored: boolean
  readonly stateChecksum: number
  /** Log records before the start of the log that have not been deleted yet. */
  readonly sweepable: readonly number[]
  readonly damage: string | undefined
  /** Whether an earlier startup classified the log and rows as `Remains`. */
  readonly remains: boolean
  /** True if the rows are damaged, which means that they do not or may not match `applied`. */
  readonly rowsLost: boolean
  /** Whether the stored data must be replaced. Set by `correct`. */
  corrected: boolean
}

/** Why a replica may not participate, and which data is unreliable. */
export interface Loss {
  readonly reason: string
  /**
   * True if the rows are unreliable, because an intermediate batch is missing and the data matches
   * no single point in time.
   */
  readonly rowsLost: boolean
  /**
   * True if the term and vote may be older than those already sent to peers, because part of the
   * directory is missing or from a different point in time.
   */
  readonly promisesLost: boolean
}

export interface RecoverOptions {
  readonly level: Level
  readonly tailLimitBytes: number
  /** Called when a record cannot be read back at runtime. */
  unreadable(error: RingsetError): void
}

type Read<T> = { readonly value: T | undefined; readonly bad: boolean }

/** Reads and checks one group: small rows, then the whole log, record by record. */
export async function findRaftGroup(
  options: RecoverOptions,
  name: string,
  meta: RaftGroupMeta | undefined
): Promise<FoundRaftGroup> {
  const { level } = options
  const keys = new RaftGroupKeys(name)
  const hardState = readRecord<HardState>(level, keys.hardState)
  const progress = readRecord<Progress>(level, keys.progress)
  const start = readRecord<LogStart>(level, keys.logStart)
  const membership = readRecord<Membership>(level, keys.membership)
  const install = readRecord<Install>(level, keys.install)
  const quarantine = readRecord<Quarantine>(level, keys.quarantine)
  const standing = readRecord<StandingRecord>(level, keys.standing)
  const heads = [hardState, progress, start]
  const stored = heads.some(row => row.value !== undefined || row.bad)
  const headBad =
    stored &&
    (heads.some(row => row.value === undefined) || membership.bad || quarantine.bad || standing.bad)

  const term = Math.max(hardState.value?.term ?? 0, meta?.term ?? 0)
  const found = await readLog(options, keys, name, start.value ?? emptyStart, term)
  const installing = install.value?.generation
  const newest = await newestGeneration(level, keys, maxGeneration)
  const generation =
    progress.value?.generation ??
    (installing === undefined ? newest : await newestGeneration(level, keys, installing))
  const state: RaftGroupState = {
    name,
    keys,
    log: found.log,
    hardState: hardState.value ?? { term: 0, vote: 0, commit: 0 },
    applied:
      progress.value?.applied ?? Math.max(found.log.lastIndex(), hardState.value?.commit ?? 0),
    generation,
    membership: membership.value,
    install: install.value,
    quarantine: quarantine.value?.reason,
    standing: standing.value,
    remains: undefined,
    nextGeneration: Math.max(newest, generation, installing ?? 0) + 1
  }
  const verdict = judge(state, headBad, found.damage, meta?.rowsDamaged ?? false)
  const stateChecksum = new RaftGroupChecksum(name).of(state.hardState, state)
  const below = keys.logRange(0, found.log.start.index + 1)
  const sweepable = (await level.keys({ ...below, fillCache: false }).all()).map(key =>
    keys.indexOfLogKey(key)
  )
  const remains = quarantine.value?.remains ?? false
  return { state, stored, stateChecksum, sweepable, remains, ...verdict, corrected: false }
}

function judge(
  state: RaftGroupState,
  headBad: boolean,
  logDamage: string | undefined,
  rowsDamaged: boolean
): { damage: string | undefined; rowsLost: boolean } {
  const { log, applied, hardState } = state
  if (headBad) {
    return { damage: 'the stored term, applied index or log start is damaged', rowsLost: true }
  }
  if (rowsDamaged) return { damage: 'a row failed its checksum', rowsLost: true }
  const last = log.lastIndex()
  if (applied > last || applied < log.start.index) {
    return { damage: logDamage ?? 'the rows are ahead of the log', rowsLost: true }
  }
  if (logDamage !== undefined) return { damage: logDamage, rowsLost: false }
  if (hardState.commit > last) {
    return { damage: 'the log ends before the commit index', rowsLost: false }
  }
  return { damage: undefined, rowsLost: false }
}

/**
 * Creates the state of a group that is not in the database. Its term and vote may be known, because
 * the meta file is written first.
 */
export function freshRaftGroup(
  options: RecoverOptions,
  name: string,
  meta: RaftGroupMeta | undefined
): RaftGroupState {
  const nameBytes = Buffer.byteLength(name, 'utf8')
  assert(nameBytes > 0 && nameBytes <= groupNameLimitBytes, 'a group has a short name', { name })
  const keys = new RaftGroupKeys(name)
  return {
    name,
    keys,
    log: newLog(options, keys, name, emptyStart),
    hardState: { term: meta?.term ?? 0, vote: meta?.vote ?? 0, commit: 0 },
    applied: 0,
    generation: 0,
    membership: undefined,
    install: undefined,
    quarantine: undefined,
    standing: undefined,
    remains: undefined,
    nextGeneration: 1
  }
}

/**
 * Corrects the state so that a replica can start from it. With `rowsLost` it starts with empty rows
 * and without a commit index, because it is unknown which entries are committed. A complete log can
 * rebuild the rows. Otherwise the log and rows are kept until a leader replaces them. With
 * `promisesLost` the replica is no longer a member, like one that has lost all data, until a leader
 * heals it.
 */
export function correct(
  options: RecoverOptions,
  found: FoundRaftGroup,
  meta: RaftGroupMeta | undefined,
  loss: Loss | undefined
): void {
  const { state } = found
  if (meta !== undefined) state.hardState = newerVote(state.hardState, meta)
  if (loss !== undefined) state.quarantine = loss.reason
  if (loss?.promisesLost) {
    const peers = state.standing?.peers ?? []
    state.standing = { incarnation: randomId(), member: false, peers }
  }
  let commit = 0
  if (loss?.rowsLost || found.remains) {
    if (loss?.rowsLost) state.install = undefined
    if (found.remains || !holdsEverything(state)) {
      keepAsRemains(state, found.sweepable)
      state.log = newLog(options, state.keys, state.name, emptyStart)
    }
    state.applied = 0
    state.generation = state.nextGeneration++
  } else {
    commit = Math.min(Math.max(state.hardState.commit, state.applied), state.log.lastIndex())
  }
  state.hardState = { ...state.hardState, commit }
  const stateChecksum = new RaftGroupChecksum(state.name).of(
    state.hardState,
    state.remains ?? state
  )
  found.corrected = stateChecksum !== found.stateChecksum || loss !== undefined
}

/** Whether the log has all entries that were ever applied. */
function holdsEverything({ log, applied }: RaftGroupState): boolean {
  return log.start.index === 0 && log.lastIndex() > 0 && log.lastIndex() >= applied
}

/** Keeps log and rows as remains, with an applied index that matches both as far as possible. */
function keepAsRemains(state: RaftGroupState, sweepable: readonly number[]): void {
  const { log, generation } = state
  const last = log.lastIndex()
  const applied = Math.max(state.applied, log.start.index)
  if (applied > last) {
    const term = log.term(last) ?? 0
    // All records are dropped first: the rows include their effects.
    log.reset(0, 0)
    log.reset(applied, term)
  }
  state.remains = { log, applied, generation, sweepable }
}

export function randomId(): number {
  return randomBytes(6).readUIntBE(0, 6) || 1
}

/**
 * Returns the newer of the two votes. The meta file is written first, so it may be ahead of the
 * database, but it is behind if it was lost.
 */
function newerVote(stored: HardState, meta: RaftGroupMeta): HardState {
  if (meta.term < stored.term) return stored
  if (meta.term === stored.term && stored.vote !== 0) return stored
  return { ...stored, term: meta.term, vote: meta.vote }
}

/** Key ranges without live data: dropped log records and unused generations. */
export function garbageOf(state: RaftGroupState): { log: KeyRange; rows: KeyRange[] } {
  const { keys, log, generation, install, remains, nextGeneration } = state
  const rows: KeyRange[] = []
  const live = [generation]
  if (install !== undefined) live.push(install.generation)
  if (remains !== undefined) live.push(remains.generation)
  let from = 0
  for (const kept of live.sort((a, b) => a - b)) {
    if (kept > from) rows.push(keys.rowRange(from, kept))
    from = kept + 1
  }
  if (nextGeneration > from) rows.push(keys.rowRange(from, nextGeneration))
  return { log: keys.logRange(0, log.start.index + 1), rows }
}

const emptyStart: LogStart = { index: 0, term: 0, chain: 0 }
const scanRows = 128
const scanBytes = 1024 * 1024

/** Reads records from the start of the log until the chain breaks. */
async function readLog(
  options: RecoverOptions,
  keys: RaftGroupKeys,
  name: string,
  start: LogStart,
  term: number
): Promise<{ log: RaftGroupLog; damage: string | undefined }> {
  const log = newLog(options, keys, name, start)
  let damage: string | undefined
  const discard: number[] = []
  const iterator = options.level.iterator({
    ...keys.logRange(start.index + 1, maxIndex),
    fillCache: false,
    highWaterMarkBytes: scanBytes
  })
  try {
    for (;;) {
      const rows = await iterator.nextv(scanRows)
      if (rows.length === 0) break
      for (const [key, value] of rows) {
        const first = keys.indexOfLogKey(key)
        const record =
          damage === undefined ? follows(log, first, decodeRecord(value), term) : undefined
        if (record !== undefined) log.restore(record)
        else {
          damage ??= `the log record at ${first} is damaged or does not follow the one before`
          discard.push(first)
        }
      }
    }
  } catch (error) {
    const { message } = mustBeDamage(error)
    damage ??= `the log cannot be read after ${log.lastIndex()}: ${message}`
  } finally {
    await iterator.close()
  }
  log.discard(discard)
  return { log, damage }
}

function newLog(
  options: RecoverOptions,
  keys: RaftGroupKeys,
  name: string,
  start: LogStart
): RaftGroupLog {
  return new RaftGroupLog(start, options.tailLimitBytes, first => {
    try {
      const record = loadRecord(options.level, keys, first)
      if (record !== undefined) return record
      const facts = { group: name, first }
      throw new RingsetError('DATA_DAMAGED', 'a log record fails its checksum', facts)
    } catch (error) {
      options.unreadable(error as RingsetError)
      throw error
    }
  })
}

function follows(
  log: RaftGroupLog,
  first: number,
  record: LogRecord | undefined,
  term: number
): LogRecord | undefined {
  if (record === undefined) return undefined
  const { entries, chainBefore } = record
  if (first !== log.lastIndex() + 1 || entries[0]!.index !== first) return undefined
  if (chainBefore !== log.chain) return undefined
  let before = log.term(log.lastIndex()) ?? 0
  for (const entry of entries) {
    if (entry.term < before || entry.term > term) return undefined
    before = entry.term
  }
  return record
}

function loadRecord(level: Level, keys: RaftGroupKeys, first: number): LogRecord | undefined {
  const value = readValue(level, keys.log(first))
  return Buffer.isBuffer(value) ? decodeRecord(value) : undefined
}

/** Reads a record that `sealRecord` has written. */
export function readRecord<T>(level: Level, key: Buffer): Read<T> {
  const value = readValue(level, key)
  if (value === undefined) return { value, bad: false }
  const body = value === 'damaged' ? undefined : unseal(key, value)
  if (body === undefined) return { value: undefined, bad: true }
  try {
    return { value: unpack(body) as T, bad: false }
  } catch {
    return { value: undefined, bad: true }
  }
}

/**
 * Throws when the value cannot be read for a reason other than damage, for example a lack of file
 * descriptors.
 */
function readValue(level: Level, key: Buffer): Buffer | 'damaged' | undefined {
  try {
    return level.getSync(key)
  } catch (error) {
    mustBeDamage(error)
    return 'damaged'
  }
}

/** The newest generation below `end` that has rows. */
async function newestGeneration(level: Level, keys: RaftGroupKeys, end: number): Promise<number> {
  const range = keys.rowRange(0, end)
  const [newest] = await level.keys({ ...range, reverse: true, limit: 1, fillCache: false }).all()
  return newest === undefined ? 0 : keys.generationOfRowKey(newest)
}
