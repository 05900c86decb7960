import { randomInt } from 'node:crypto'
import { RingsetError } from '../../../base/errors.ts'
import {
  parseRecordKey,
  type StoredRecord,
  scopePrefix
} from '../../../protocol/packets/record-kinds.ts'
import { accountRecords } from '../../../protocol/records/account-records.ts'
import { type CollectionFormat, decodeValue } from '../../../protocol/records/declaration.ts'
import { pushRecords } from '../../../protocol/records/device-records.ts'
import { directoryRecords, splitPersonKey } from '../../../protocol/records/directory-records.ts'
import { indexRecords } from '../../../protocol/records/index-records.ts'
import { isUid } from '../../../protocol/session.ts'
import { type Records, taskRetryMs } from './records.ts'
import { SharedIndex } from './shared-index.ts'

const progressOwner = '#index-backfill'
/** Each run of the task scans this many pages, and then stores its position. */
const pagesPerRun = 16

/**
 * Copies the entries of indexes from before feature level 3 to their users, once in the life of a
 * cluster. Returns the function that creates the task.
 * @param reindex gets each entry of a person that is not ASCII: its terms may differ now.
 */
export function indexBackfill(
  records: Records,
  reindex: (uid: string, term: string) => Promise<void>
): () => Promise<unknown> {
  const progress = records.collection(indexRecords.backfill)
  const copiers = new Map([
    copier(records, directoryRecords.person, key => splitPersonKey(key).uid),
    copier(records, directoryRecords.handle, (_, uid) => uid),
    copier(records, accountRecords.list, uid => uid),
    copier(records, accountRecords.providerSession, (_, uid) => uid),
    copier(records, accountRecords.knownName, (_, uid) => uid),
    copier(records, pushRecords.holder, (_, { uid }) => uid)
  ])
  const copy = (record: StoredRecord) => {
    const { collection, key } = parseRecordKey(record.key)
    const { term, uid } = splitPersonKey(key)
    const isOutdated =
      collection === directoryRecords.person.name && /[^ -~]/.test(term) && isUid(uid)
    return isOutdated ? reindex(uid, term) : copiers.get(collection)?.(record)
  }
  records.onDue(progress, async ({ value, version }) => {
    const { sets } = records
    if (sets === undefined) throw new RingsetError('FEATURE_DISABLED')
    // A slot may have moved to a set that was scanned before.
    const at =
      value.layout === sets.layout ? value : { layout: sets.layout, sets: sets.ids(), after: '' }
    const isDone = at.sets.length === 0
    for (let pages = 0; pages < pagesPerRun && at.sets.length > 0; pages++) {
      const request = { key: scopePrefix('shared'), after: at.after }
      const page = await sets.call(at.sets[0]!, 'RECORDS_SCAN', request)
      await Promise.all(page.records.map(copy))
      at.after = page.next
      if (page.next === '') at.sets.shift()
    }
    await progress.put(progressOwner, '', at, { version, dueAtMs: isDone ? 0 : records.wallMs() })
  })
  return async () => {
    if (await progress.get(progressOwner)) return
    // By then all nodes know the level, and write copies themselves.
    const first = { version: 0, dueAtMs: records.wallMs() + taskRetryMs }
    await progress.put(progressOwner, '', { layout: -1, sets: [], after: '' }, first)
  }
}

function copier<T>(
  records: Records,
  format: CollectionFormat<T>,
  userOf: (key: string, value: T) => string
): [string, (record: StoredRecord) => Promise<void>] {
  const index = new SharedIndex(records, format)
  const copy = async (record: StoredRecord): Promise<void> => {
    if (decodeValue(format, record.value) === undefined) return
    const entry = index.entries.decode(record)
    const { owner, key } = entry
    const [uid, version] = [userOf(key, entry.value), randomInt(1, 2 ** 48)]
    if (!isUid(uid) || !(await records.write(uid, index.copying(entry, 0), version))) return
    // The user may have been erased since the scan.
    const present = await index.entries.get(owner, key)
    if (present && userOf(key, present.value) === uid) return
    await records.write(uid, index.copying({ owner, key }, version))
  }
  return [format.name, copy]
}
