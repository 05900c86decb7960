import { RingsetError } from '../../../../base/errors.ts'
import type { EndpointId } from '../../../../protocol/endpoint.ts'
import type { PayloadOf } from '../../../../protocol/packets/kinds.ts'
import { withoutSecrets } from '../../../../protocol/records/collections.ts'
import type { RowPage } from '../../../../raft/replica/store.ts'
import { decodeRecord, recordRowPrefix, recordSeparator } from '../../state/records/records.ts'
import type { RouterParts } from '../admission.ts'
import type { Wait } from '../search/searched-session.ts'

/** A page reads about this much for each record that is asked for. */
const typicalRecordBytes = 512

/** Throws BAD_PACKET unless these can be parts of the key of a row. */
export function checkRecordNames(owner: string, keys: readonly string[]): void {
  const isOwner = owner !== '' && owner.isWellFormed() && !owner.includes(recordSeparator)
  if (isOwner && keys.every(key => /^[ -~]*$/.test(key))) return
  throw new RingsetError('BAD_PACKET', 'an invalid owner or key of a record')
}

/** The steps of RECORDS_READ. The link has checked that a logic client may read the collection. */
export function* readRecords(
  parts: RouterParts,
  from: EndpointId,
  request: PayloadOf<'RECORDS_READ'>
): Generator<Wait, PayloadOf<'RECORDS_READ_OK'>> {
  const { records, more } = yield* findRecords(parts, request)
  if (!from.startsWith('client/')) return { records, more }
  return {
    records: records.map(one => ({ ...one, value: withoutSecrets(one.key, one.value) })),
    more
  }
}

function* findRecords(
  { env, machine, replica, rows }: RouterParts,
  { owner, key, after, limit }: PayloadOf<'RECORDS_READ'>
): Generator<Wait, PayloadOf<'RECORDS_READ_OK'>> {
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
  let page: RowPage = { rows: [], more: false }
  if (range.after < range.before) {
    yield resume =>
      replica.readRows(range, read => {
        page = read
        resume()
      })
  }
  const records = page.rows.slice(0, limit).map(([rowKey, row]) => decodeRecord(rowKey, row))
  return { records, more: page.more || page.rows.length > limit }
}
