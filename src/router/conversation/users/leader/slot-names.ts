import { escapeUid, isUid, readSession } from '@ringset/protocol'
import { namesPage, type PayloadOf, parseRecordKey, scopePrefix } from '@ringset/protocol/packets'
import { directoryRecords, keyIn, probePrefix } from '@ringset/protocol/records'
import { exists, groupInfoRows } from '#conversation/groups/state/groups.ts'
import { roomSettingsRows } from '#conversation/hooks.ts'
import type { Host } from '#conversation/host.ts'
import { readCharged } from '#conversation/records/leader/record-reads.ts'
import { recordRows, recordSeparator } from '#conversation/records/state/records.ts'
import { accessRows } from '#conversation/users/state/access.ts'
import { readPage, resultOf } from '#kernel/leader/steps.ts'
import type { Wait } from '#kernel/leader/tasks.ts'
import { scanAhead } from '#kernel/moves/batches/slot-scan.ts'
import {
  rangeOfPrefix,
  type SlotRowName,
  slotPrefix,
  slotRowKey,
  slotRowName
} from '#kernel/state/rows/row-keys.ts'
import { userRows } from '#kernel/state/sessions/user-index.ts'
import type { GroupSlots } from './group-slots.ts'
import { isRetired } from './retired-uids.ts'

type Request = PayloadOf<'NAMES'>
type Scanned = NonNullable<PayloadOf<'NAMES_OK'>['scanned']>

const profileKey = keyIn(directoryRecords.profile)
const pageBytes = 64 * 1024
/** How many later slots one request probes for a prefix. */
const probedSlots = 1_024

/**
 * Serves NAMES incrementally. It scans existing rows, so writes maintain no extra index. A slot's
 * rows are sorted by name, so a tenant's names cost one seek for each slot, whatever else it holds.
 */
export function* slotNames(
  host: Host,
  groupSlots: GroupSlots,
  request: Request
): Generator<Wait, PayloadOf<'NAMES_OK'>> {
  const page = yield* namesOfSlot(host, request)
  if (!request.scansAhead) return page
  const kinds = [accessRows, groupInfoRows, recordRows.name, userRows]
  page.scanned =
    request.prefix || request.of === 'rooms'
      ? yield* probeAhead(host, groupSlots, request)
      : yield* resultOf(done => scanAhead(host, request.slot, kinds, done))
  return page
}

/** The row ranges of a slot that a request covers. They ascend, so one cursor serves them all. */
const rangesOf = (slot: number, request: Request) => prefixesOf(slot, request).map(rangeOfPrefix)

const groupStart = (prefix = ''): string => `group/${escapeUid(prefix)}`

function prefixesOf(slot: number, { groups, of, prefix = '' }: Request): string[] {
  if (of === 'rooms') return [slotRowKey(slot, roomSettingsRows, prefix)]
  const kinds = [...(of === 'owners' ? [] : [accessRows]), recordRows.name, userRows]
  if (!groups) return kinds.map(kind => slotRowKey(slot, kind, prefix))
  return [slotRowKey(slot, groupInfoRows, groupStart(prefix))]
}

function* namesOfSlot(host: Host, request: Request): Generator<Wait, PayloadOf<'NAMES_OK'>> {
  const { slot, groups, of, after } = request
  const nameIn = (row: SlotRowName): string | undefined => {
    if (of === 'rooms') return row.id
    return groups ? listedGroup(host, row) : listedUser(host, row, of === 'owners')
  }
  const names: string[] = []
  for (const { after: first, before } of rangesOf(slot, request)) {
    if (after >= before) continue
    const range = { after: [after, first].sort()[1]!, before, maxBytes: pageBytes }
    const page = yield* readCharged(host, range)
    for (const [key] of page.rows) {
      const name = nameIn(slotRowName(key))
      if (name === undefined || name === names.at(-1)) continue
      if (names.push(name) === namesPage) return { names, next: key }
    }
    if (page.more) return { names, next: page.rows.at(-1)![0] }
  }
  return { names, next: '' }
}

/** Tells which of this set's next slots lack the prefix. Empty if a slot has moved meanwhile. */
function* probeAhead(
  host: Host,
  groupSlots: GroupSlots,
  request: Request
): Generator<Wait, Scanned> {
  const { ownership } = host.machine
  const { changes } = ownership
  const { slotCount } = ownership.space(host.rows)
  const end = request.slot - (request.slot % slotCount) + slotCount
  const slots = ownership
    .slotsIn(host.rows, 'owned')
    .filter(slot => slot > request.slot && slot < end)
    .sort((a, b) => a - b)
    .slice(0, probedSlots)
  const isOfGroups = request.groups && request.of !== 'rooms'
  const known = isOfGroups ? yield* groupSlots.have(slots, groupStart(request.prefix)) : []
  const unknown = slots.filter((_, i) => known[i] === undefined)
  const used = yield* probe(host, unknown, request)
  const scanned = slots.map((slot, i) => ({
    slot,
    isEmpty: !(known[i] ?? used.has(slot % slotCount))
  }))
  return ownership.changes === changes ? scanned : []
}

/** Seeks the request's prefix in slots. Returns the original slots of those that may have it. */
function* probe(
  host: Host,
  slots: readonly number[],
  request: Request
): Generator<Wait, Set<number>> {
  const { slotCount } = host.machine.ownership.space(host.rows)
  if (slots.length === 0) return new Set()
  // A range over several slots is read as it is stored, which is under the names' original slots.
  const originals = slots.map(slot => slot % slotCount)
  const prefixes = prefixesOf(0, request).map(prefix => prefix.slice(4))
  const { rows } = yield* readPage(host, {
    after: slotPrefix(originals[0]!),
    before: slotPrefix(originals.at(-1)! + 1),
    maxBytes: pageBytes,
    filter: key => prefixes.some(prefix => key.startsWith(prefix, 4)),
    probes: originals.flatMap(slot => rangesOf(slot, request))
  })
  return new Set(rows.map(([key]) => slotRowName(key).slot))
}

function listedGroup({ machine, rows }: Host, { slot, id }: SlotRowName): string | undefined {
  const name = readSession(id)?.routingKey
  return name !== undefined && exists(machine.groups.infos.peek(rows, slot, id)) ? name : undefined
}

/**
 * Returns the uid to list for a row. Records count only for users without conversations, and a
 * ban only for users without a profile either, so that each user is listed once.
 * @param isOwner whether to list retired users, and those with any record instead of a profile.
 */
function listedUser(
  host: Host,
  { slot, kind, id }: SlotRowName,
  isOwner: boolean
): string | undefined {
  const { rows, machine } = host
  const [uid = '', key = ''] = id.split(recordSeparator)
  if (kind === recordRows.name) {
    const isProfile = parseRecordKey(key).collection === directoryRecords.profile.name
    if (!isProfile && !(isOwner && key.startsWith(scopePrefix('user')))) return undefined
  } else if (kind === accessRows) {
    if (machine.access.bannedSinceMs(rows, slot, uid) === 0) return undefined
    if (machine.records.get(rows, { slot, owner: uid }, profileKey) !== undefined) return undefined
  }
  if (kind !== userRows && rows.get(slotRowKey(slot, userRows, uid)) !== undefined) return undefined
  if (!isUid(uid) || uid.startsWith(probePrefix)) return undefined
  return !isOwner && isRetired(host, uid) ? undefined : uid
}
