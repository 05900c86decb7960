import { RingsetError } from '@ringset/base'
import { type EndpointId, isFrom } from '@ringset/protocol'
import type { PayloadOf } from '@ringset/protocol/packets'
import { withoutSecrets } from '@ringset/protocol/server'
import type { RowPage, RowRange } from '@ringset/raft'
import type { Host } from '#conversation/host.ts'
import { readPage } from '#kernel/leader/steps.ts'
import type { Wait } from '#kernel/leader/tasks.ts'
import { decodeRecord, localPrefix, recordRowPrefix, recordSeparator } from '../state/records.ts'

/** Estimated bytes to read per requested record. */
const typicalRecordBytes = 512

/** Throws BAD_PACKET unless these names are valid row key components. */
export function checkRecordNames(owner: string, keys: readonly string[]): void {
  const isOwner = owner !== '' && owner.isWellFormed() && !owner.includes(recordSeparator)
  if (isOwner && keys.every(key => /^[ -~]*$/.test(key))) return
  throw new RingsetError('BAD_PACKET', 'invalid record owner or key')
}

/**
 * Serves RECORDS_READ incrementally. The link layer has already checked that a logic client may
 * read the collection.
 */
export function* readRecords(
  host: Host,
  from: EndpointId,
  request: PayloadOf<'RECORDS_READ'>
): Generator<Wait, PayloadOf<'RECORDS_READ_OK'>> {
  const { records, more } = yield* findRecords(host, request)
  if (isFrom(from, 'control')) return { records, more }
  return {
    records: records.map(record => ({
      ...record,
      value: withoutSecrets(record.key, record.value)
    })),
    more
  }
}

function* findRecords(
  host: Host,
  { owner, key, after, limit }: PayloadOf<'RECORDS_READ'>
): Generator<Wait, PayloadOf<'RECORDS_READ_OK'>> {
  const { env, machine, rows } = host
  const at = { slot: env.table().slotOf(owner), owner }
  if (limit === 0) {
    const found = machine.records.get(rows, at, key)
    return { records: found ? [found] : [], more: false }
  }
  const range = {
    after: recordRowPrefix(at, after < key ? key : after + recordSeparator),
    before: recordRowPrefix(at, `${key}\x7f`),
    maxBytes: limit * typicalRecordBytes
  }
  const page = yield* readCharged(host, range)
  const records = page.rows.slice(0, limit).map(([rowKey, row]) => decodeRecord(rowKey, row))
  return { records, more: page.more || page.rows.length > limit }
}

/** Serves RECORDS_FIND incrementally. At a handover, both sets return the slot's records. */
export function* findLocalRecords(
  host: Host,
  { key, after, limit }: PayloadOf<'RECORDS_FIND'>
): Generator<Wait, PayloadOf<'RECORDS_FIND_OK'>> {
  const { env, machine, rows } = host
  const page = yield* readCharged(host, {
    // Append the character that sorts after the separator, to skip all owners with that key.
    after: localPrefix + (after < key ? key : `${after}\x02`),
    before: `${localPrefix}${key}\x7f`,
    maxBytes: limit * typicalRecordBytes
  })
  const names = page.rows
    .slice(0, limit)
    .map(([rowKey]) => rowKey.slice(localPrefix.length).split(recordSeparator) as [string, string])
  const records = names.flatMap(([found, owner]) => {
    const slot = env.table().slotOf(owner)
    const state = machine.ownership.state(rows, slot)
    // A slot that is still being copied may have records that its owner has deleted.
    const isHere = state === 'owned' || state === 'sealed' || state === 'imported'
    return (isHere && machine.records.get(rows, { slot, owner }, found)) || []
  })
  const more = page.more || page.rows.length > limit
  return { records, next: (more && names.at(-1)?.[0]) || '' }
}

/** Reads a range of rows as one step of a long read, and charges them to the request. */
export function* readCharged(host: Host, range: RowRange): Generator<Wait, RowPage> {
  if (range.after >= range.before) return { rows: [], more: false }
  const page = yield* readPage(host, range)
  for (const [key, row] of page.rows) host.work.read(key, row)
  return page
}
