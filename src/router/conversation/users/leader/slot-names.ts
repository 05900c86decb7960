import { isUid, readSession } from '@ringset/protocol'
import { namesPage, type PayloadOf, parseRecordKey } from '@ringset/protocol/packets'
import { directoryRecords, probePrefix } from '@ringset/protocol/records'
import { exists, groupInfoRows } from '#conversation/groups/state/groups.ts'
import type { Host } from '#conversation/host.ts'
import { readCharged } from '#conversation/records/leader/record-reads.ts'
import { recordRows, recordSeparator } from '#conversation/records/state/records.ts'
import { resultOf } from '#kernel/leader/steps.ts'
import type { Wait } from '#kernel/leader/tasks.ts'
import { scanAhead } from '#kernel/moves/batches/slot-scan.ts'
import { type SlotRowName, slotRowKey, slotRowName } from '#kernel/state/rows/row-keys.ts'
import { userRows } from '#kernel/state/sessions/user-index.ts'
import { isRetired } from './retired-uids.ts'

const pageBytes = 64 * 1024

/** Serves NAMES incrementally. It scans existing rows, so writes maintain no extra index. */
export function* slotNames(
  host: Host,
  request: PayloadOf<'NAMES'>
): Generator<Wait, PayloadOf<'NAMES_OK'>> {
  const page = yield* namesOfSlot(host, request)
  if (!request.scansAhead) return page
  const kinds = [groupInfoRows, recordRows.name, userRows]
  page.scanned = yield* resultOf(done => scanAhead(host, request.slot, kinds, done))
  return page
}

function* namesOfSlot(
  host: Host,
  { slot, groups, after }: PayloadOf<'NAMES'>
): Generator<Wait, PayloadOf<'NAMES_OK'>> {
  const names: string[] = []
  // The kinds of rows are listed in key order, so that one cursor serves all of them.
  for (const kind of groups ? [groupInfoRows] : [recordRows.name, userRows]) {
    const first = slotRowKey(slot, kind, '')
    // The character `0` sorts directly after `/`, so this key sorts after all keys of the kind.
    const before = `${first.slice(0, -1)}0`
    if (after >= before) continue
    const range = { after: after < first ? first : after, before, maxBytes: pageBytes }
    const page = yield* readCharged(host, range)
    for (const [key] of page.rows) {
      const row = slotRowName(key)
      const name = groups ? listedGroup(host, row) : listedUser(host, row)
      if (name !== undefined && names.push(name) === namesPage) return { names, next: key }
    }
    if (page.more) return { names, next: page.rows.at(-1)![0] }
  }
  return { names, next: '' }
}

function listedGroup({ machine, rows }: Host, { slot, id }: SlotRowName): string | undefined {
  // Skip ids that are not sessions. The base of a group with expired messages also has a row of
  // this kind.
  const name = readSession(id)?.routingKey
  return name !== undefined && exists(machine.groups.infos.peek(rows, slot, id)) ? name : undefined
}

/**
 * Returns the uid to list for a row. Profiles count only for users without conversations, so that
 * each user is listed once.
 */
function listedUser(host: Host, { slot, kind, id }: SlotRowName): string | undefined {
  const { rows } = host
  const [uid = '', key = ''] = id.split(recordSeparator)
  if (kind === recordRows.name) {
    if (parseRecordKey(key).collection !== directoryRecords.profile.name) return undefined
    if (rows.get(slotRowKey(slot, userRows, uid)) !== undefined) return undefined
  }
  if (!isUid(uid) || uid.startsWith(probePrefix)) return undefined
  return isRetired(host, uid) ? undefined : uid
}
