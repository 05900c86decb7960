import { getOrInsert } from '@ringset/base/collections'
import { batchLimits } from '@ringset/protocol/packets'
import type { RowPage } from '@ringset/raft'
import { slotOfKey } from '@ringset/routing-table'
import type { KernelHost } from '#kernel/leader/host.ts'
import { resultOf } from '#kernel/leader/steps.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import { slotPrefix, slotRowName } from '#kernel/state/rows/row-keys.ts'
import { listingRows, slotGroupRows } from '#kernel/state/sessions/group-copies.ts'
import { importedCopyRows } from '#kernel/state/sessions/imported-copies.ts'

type Row = RowPage['rows'][number]
type ScanHost = Pick<KernelHost, 'machine' | 'rows' | 'readRows'>

/** What a scan has found in one slot. */
export interface SlotContents {
  readonly slot: number
  /** All rows of the slot; undefined if they exceed a page. */
  readonly rows: readonly Row[] | undefined
  /** The total size of the rows, or 0 if the slot has only a few metadata rows, such as its era. */
  readonly sizeBytes: number
  /**
   * Whether the slot neither contains nor refers to a session. If so, a move only needs to copy or
   * delete `rows`.
   */
  readonly isPlain: boolean
}

/** The maximum pages per scan. Split slots get a second allowance of the same size. */
const pagesMax = 8
const emptyBytesMax = 1_024
/** The row kinds that refer to session copies, which are stored under their home slots. */
const referringKinds = [slotGroupRows.name, listingRows, 'user-page', importedCopyRows.name]

/**
 * Reads many slots with shared range reads, so that the cost depends on the number of rows and not
 * of slots. The rows are at least as new as the call.
 * @param pageBytes the maximum size of one slot's rows.
 * @param done receives the contents of at least one slot. Call again for the remaining slots.
 */
export function scanSlots(
  host: ScanHost,
  slots: readonly number[],
  done: (found: SlotContents[]) => void,
  pageBytes: number = batchLimits.largeBytes
): void {
  const space = host.machine.ownership.newestSpace(host.rows)
  const originalOf = (slot: number): number => slot % space.slotCount
  const finish = (covered: readonly number[], stored: StoredRows): void => {
    const found: SlotContents[] = []
    const mixed: number[] = []
    for (const slot of covered) {
      const pages = [...new Set([originalOf(slot), slot])].map(prefix => stored.get(prefix))
      const rows = pages.includes(undefined) ? undefined : pages.flatMap(page => page!)
      if (space.splits === undefined) found.push(contentsOf(host, slot, rows))
      else if (rows === undefined) mixed.push(slot)
      else found.push(contentsOf(host, slot, rowsOfSlot(host, slot, rows)))
    }
    readEach(host, mixed, pageBytes, found, done)
  }
  // The rows of a name are stored under its original slot: see `StoredKeys`.
  readPrefixes(host, slots.map(originalOf), { pageBytes, pagesMax }, originals => {
    const covered = slots.filter(slot => originals.has(originalOf(slot)))
    const split = covered.filter(slot => slot >= space.slotCount)
    readPrefixes(host, split, { pageBytes, pagesMax }, own => {
      const read = covered.filter(slot => slot < space.slotCount || own.has(slot))
      finish(read, new Map([...originals, ...own]))
    })
  })
}

/** Whether a slot may have a row of one of these kinds. */
export function mayHaveRows({ rows }: SlotContents, kinds: readonly string[]): boolean {
  return rows?.some(([key]) => kinds.includes(slotRowName(key).kind)) ?? true
}

/** Filters the slots to those that may have rows of one kind. One read covers many small slots. */
export function* slotsWithRows(
  host: ScanHost,
  slots: readonly number[],
  kind: string
): Steps<Set<number>> {
  const found = new Set<number>()
  for (const unread = new Set(slots); unread.size > 0;) {
    const scanned = yield* resultOf<SlotContents[]>(done => scanSlots(host, [...unread], done))
    for (const contents of scanned) {
      unread.delete(contents.slot)
      if (mayHaveRows(contents, [kind])) found.add(contents.slot)
    }
  }
  return found
}

/** Rows grouped by their key's numeric prefix. The value is undefined if they exceed a page. */
type StoredRows = Map<number, Row[] | undefined>

/** Reads the lowest prefixes. Each page begins at a prefix that is not read yet. */
function readPrefixes(
  { readRows }: ScanHost,
  wanted: readonly number[],
  limits: { readonly pageBytes: number; readonly pagesMax: number },
  done: (stored: StoredRows) => void
): void {
  const prefixes = [...new Set(wanted)].sort((a, b) => a - b)
  const stored: StoredRows = new Map()
  const readPage = (pages: number): void => {
    const first = prefixes[stored.size]
    if (first === undefined || pages === limits.pagesMax) {
      done(stored)
      return
    }
    const [after, before] = [`${slotPrefix(first)}/`, slotPrefix(prefixes.at(-1)! + 1)]
    readRows({ after, before, maxBytes: limits.pageBytes, isContinued: pages > 0 }, page => {
      const byPrefix = new Map<number, Row[]>()
      for (const row of page.rows) getOrInsert(byPrefix, prefixOf(row), () => []).push(row)
      const cut = page.more ? prefixOf(page.rows.at(-1)!) : Number.POSITIVE_INFINITY
      if (cut === first) stored.set(first, undefined)
      for (let next = prefixes[stored.size]!; next < cut; next = prefixes[stored.size]!) {
        stored.set(next, byPrefix.get(next) ?? [])
      }
      readPage(pages + 1)
    })
  }
  readPage(0)
}

const prefixOf = ([key]: Row): number => Number.parseInt(key.slice(0, 4), 16)

/**
 * Reads slots one by one. This is the fallback when an original slot and those split off it (a
 * *family*), whose rows share a key prefix, do not fit into one page together.
 */
function readEach(
  host: ScanHost,
  [slot, ...rest]: readonly number[],
  maxBytes: number,
  found: SlotContents[],
  done: (found: SlotContents[]) => void
): void {
  if (slot === undefined) {
    done(found)
    return
  }
  const prefix = slotPrefix(slot)
  host.readRows({ after: `${prefix}/`, before: `${prefix}0`, maxBytes }, ({ rows, more }) => {
    found.push(contentsOf(host, slot, more ? undefined : rows))
    readEach(host, rest, maxBytes, found, done)
  })
}

/** Selects one slot's rows from its family's stored rows, and rewrites their keys for that slot. */
function rowsOfSlot({ machine, rows }: ScanHost, slot: number, stored: readonly Row[]): Row[] {
  const space = machine.ownership.newestSpace(rows)
  return stored.flatMap(([key, value]): Row[] => {
    const name = slotRowName(key)
    const { of } = machine.catalog.slotRows(name.kind).kind
    const owner = of === 'slot' ? name.slot : slotOfKey(of.nameOf(name.id), space)
    return owner === slot ? [[slotPrefix(slot) + key.slice(4), value]] : []
  })
}

function contentsOf(
  { machine }: ScanHost,
  slot: number,
  rows: readonly Row[] | undefined
): SlotContents {
  if (rows === undefined) return { slot, rows, sizeBytes: batchLimits.largeBytes, isPlain: false }
  let sizeBytes = 0
  let isPlain = true
  let hasNames = false
  for (const [key, value] of rows) {
    const { name, move, of } = machine.catalog.slotRows(slotRowName(key).kind).kind
    const isOfSession = move === 'session' || move === 'message' || move === 'derived'
    if (isOfSession || referringKinds.includes(name)) isPlain = false
    hasNames ||= of !== 'slot'
    sizeBytes += key.length + value.length
  }
  const isEmpty = isPlain && !hasNames && sizeBytes <= emptyBytesMax
  return { slot, rows, sizeBytes: isEmpty ? 0 : sizeBytes, isPlain }
}

/**
 * Scans this set's slots above `after`, for `EmptySlots`. The caller must have confirmed its
 * leadership. The result is empty if a slot has moved meanwhile.
 * @param kinds the row kinds to look for. A slot with none of them counts as empty.
 */
export function scanAhead(
  host: ScanHost,
  after: number,
  kinds: readonly string[],
  done: (scanned: { slot: number; isEmpty: boolean }[]) => void
): void {
  const { ownership } = host.machine
  const { changes } = ownership
  const { slotCount } = ownership.space(host.rows)
  const end = after - (after % slotCount) + slotCount
  const owned = ownership.slotsIn(host.rows, 'owned')
  // The slot itself is scanned too, so that `done` runs in a later turn.
  const slots = [after, ...owned.filter(slot => slot > after && slot < end)]
  scanSlots(host, slots, found => {
    const valid = ownership.changes === changes ? found.filter(({ slot }) => slot > after) : []
    done(valid.map(contents => ({ slot: contents.slot, isEmpty: !mayHaveRows(contents, kinds) })))
  })
}
