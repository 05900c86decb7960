import { type Log, RingsetError } from '@ringset/base'
import { groupOfHardStateKey, hardStateRange, identityKey } from '../keys.ts'
import type { Level } from '../level.ts'
import { type MetaFound, type MetaState, readMetaFile } from '../meta-file.ts'
import type { Identity } from '../rows/state-rows.ts'
import {
  correct,
  type FoundRaftGroup,
  findRaftGroup,
  type Loss,
  type RecoverOptions,
  randomId,
  readRecord
} from './recover-group.ts'
import { type FoundSupers, findSupers } from './super-records.ts'

export interface RecoverDatabaseOptions extends RecoverOptions {
  readonly metaPath: string
  readonly soleGroups: ReadonlyMap<string, string>
  readonly node: string
  readonly log: Log
}

export interface Recovered {
  readonly identity: Identity
  readonly meta: MetaState
  readonly metaVersion: number
  /**
   * The sequence number after which new batches continue; higher than any that was ever durable.
   */
  readonly sequence: number
  readonly groups: readonly FoundRaftGroup[]
}

const wholeLoss = { rowsLost: true, promisesLost: true }

/**
 * Reads everything, checks the database for consistency with itself and with the meta file, and
 * corrects differences. Throws DATA_DAMAGED instead if a group has no other replica that could end
 * its quarantine. Writes nothing.
 */
export async function recoverDatabase(options: RecoverDatabaseOptions): Promise<Recovered> {
  const { level, node, log } = options
  const metaFound = readMetaFile(options.metaPath)
  const meta = typeof metaFound === 'string' ? undefined : metaFound.state
  const stored = readRecord<Identity>(level, identityKey)
  checkOwner(node, meta?.identity)
  checkOwner(node, stored.value)
  const supers = await findSupers(level)
  const names = new Set([...(await storedGroups(level)), ...(meta?.groups.keys() ?? [])])
  const groups: FoundRaftGroup[] = []
  for (const name of names) groups.push(await findRaftGroup(options, name, meta?.groups.get(name)))

  const loss = findLoss(metaFound, stored.value, supers, groups) ?? checksumMismatch(supers, groups)
  let quarantined = false
  for (const group of groups) {
    const { state, damage, rowsLost } = group
    const own = damage === undefined ? undefined : { reason: damage, rowsLost, promisesLost: false }
    const lost = loss === undefined ? own : { ...loss, rowsLost: rowsLost || loss.rowsLost }
    if (lost !== undefined && options.soleGroups.has(state.name)) {
      throw new RingsetError('DATA_DAMAGED', lost.reason, { group: state.name })
    }
    correct(options, group, meta?.groups.get(state.name), lost)
    if (lost === undefined) continue
    quarantined = true
    log.error('storage_quarantined', { group: state.name, reason: lost.reason })
  }
  if (loss !== undefined && groups.length === 0) {
    log.warn('storage_started_afresh', { reason: loss.reason })
  }
  const known = meta?.identity ?? stored.value
  const keep = known !== undefined && !quarantined
  const identity = { node, incarnation: keep ? known.incarnation : randomId() }
  const watermark = meta?.watermark ?? 0
  return {
    identity,
    meta: {
      identity,
      watermark,
      databaseDamaged: meta?.databaseDamaged ?? false,
      groups: votesOf(meta, groups)
    },
    metaVersion: typeof metaFound === 'string' ? 0 : metaFound.version,
    sequence: Math.max(supers.newest?.sequence ?? 0, watermark),
    groups
  }
}

function checkOwner(node: string, found: Identity | undefined): void {
  if (found === undefined || found.node === node) return
  throw new RingsetError('WRONG_CLUSTER', 'the data directory belongs to another node', {
    node,
    found: found.node,
    remedy: 'Check `--data`, the node id and `cluster.name`.'
  })
}

function findLoss(
  metaFound: MetaFound,
  stored: Identity | undefined,
  supers: FoundSupers,
  groups: readonly FoundRaftGroup[]
): Loss | undefined {
  const { newest, gap } = supers
  const anything = stored !== undefined || newest !== undefined || groups.some(it => it.stored)
  if (gap !== undefined) return { reason: gap, ...wholeLoss }
  if (anything && (stored === undefined || newest === undefined)) {
    return { reason: "the database's super records are missing", ...wholeLoss }
  }
  if (metaFound === 'absent' || metaFound === 'damaged') {
    if (!anything) return undefined
    const reason = `the meta file is ${metaFound}; the log may be truncated`
    return { reason, rowsLost: false, promisesLost: true }
  }
  const { watermark, identity } = metaFound.state
  const sequence = newest?.sequence ?? 0
  if (sequence < watermark) {
    const reason = `the database ends at batch ${sequence}, but ${watermark} was durable`
    return { reason, rowsLost: false, promisesLost: false }
  }
  if (stored !== undefined && stored.incarnation !== identity.incarnation) {
    const reason = 'the database and the meta file belong to different incarnations'
    return { reason, rowsLost: false, promisesLost: true }
  }
  return undefined
}

/**
 * Describes a state checksum mismatch. Returns nothing if a group is damaged: the state checksum
 * cannot match then, and the verdict on that group already reports the damage.
 */
function checksumMismatch(
  supers: FoundSupers,
  groups: readonly FoundRaftGroup[]
): Loss | undefined {
  if (supers.newest === undefined || groups.some(group => group.damage !== undefined)) {
    return undefined
  }
  let stateChecksum = 0
  for (const group of groups) if (group.stored) stateChecksum ^= group.stateChecksum
  if (stateChecksum >>> 0 === supers.newest.stateChecksum) return undefined
  return { reason: 'the groups do not match the state checksum of the newest batch', ...wholeLoss }
}

function votesOf(
  meta: MetaState | undefined,
  groups: readonly FoundRaftGroup[]
): MetaState['groups'] {
  const votes: MetaState['groups'] = new Map()
  for (const { state } of groups) {
    const { term, vote } = state.hardState
    const rowsDamaged = meta?.groups.get(state.name)?.rowsDamaged ?? false
    votes.set(state.name, { term, vote, rowsDamaged, quarantined: state.quarantine !== undefined })
  }
  return votes
}

async function storedGroups(level: Level): Promise<string[]> {
  const keys = await level.keys({ ...hardStateRange, fillCache: false }).all()
  return keys.map(groupOfHardStateKey)
}
