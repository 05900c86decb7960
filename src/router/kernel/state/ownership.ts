import { assert, type ErrorCode } from '@ringset/base'
import { type ByteReader, ByteWriter, list, struct, uint } from '@ringset/base/encoding'
import { uid } from '@ringset/protocol/packets'
import type { Rows } from '@ringset/raft'
import { readStored, storedRow } from '@ringset/raft'
import {
  parentSlot,
  type SlotRange,
  type SlotRun,
  type SlotSpace,
  type Split,
  slotOfKey,
  slotTotal
} from '@ringset/routing-table'
import { groupPrefix } from './rows/row-keys.ts'
import type { RowCache, RowCatalog, RowKind } from './rows/row-kind.ts'
import type { RowReader } from './rows/row-table.ts'

/**
 * The state of a slot according to the group's own log; see docs/internals/slot-moves.md. The order
 * is part of the row format.
 */
export const slotStates = ['none', 'owned', 'sealed', 'importing', 'gone', 'imported'] as const
export type SlotState = (typeof slotStates)[number]

const stateNumbers = { none: 0, owned: 1, sealed: 2, importing: 3, gone: 4, imported: 5 } as const
/**
 * The legal transitions. A slot with partial rows (`importing`, `gone`) is never served directly. A
 * slot created by a split inherits any state, and a resumption makes any slot arrive or leave.
 */
const nextStates: Readonly<Record<SlotState, readonly SlotState[]>> = {
  none: slotStates,
  owned: ['owned', 'sealed', 'importing', 'gone'],
  sealed: ['owned', 'importing', 'gone'],
  importing: ['imported', 'importing', 'gone'],
  imported: ['owned', 'importing', 'gone'],
  gone: ['none', 'importing', 'gone']
}
/** The flag that is set in a state byte if a move epoch follows. */
const moveBit = 0x80

/**
 * A step of moving a slot out of this group or into it. A step has no effect unless the slot is in
 * the state that the step requires.
 */
export const slotSteps = [
  'import',
  'imported',
  'take',
  'settle',
  'seal',
  'unseal',
  'leave',
  'drop',
  'forget',
  'rescue'
] as const
export type SlotStep = (typeof slotSteps)[number]

/** The slots of each tenant. */
export const tenantSlots = list(struct({ prefix: uid, first: uint(), count: uint() }))

/** The cluster's splits, in the order in which they were made. */
export const splitList = list(struct({ prefix: uid, epoch: uint() }))

const noSpace: SlotSpace = { slotCount: 0, tenants: [] }
const slotsPerRow = 256
const writer = new ByteWriter(4_096)
/**
 * Ownership is stored as one row for the route epoch and the slot space, plus one row per page of
 * slots.
 */
const format: RowKind = { name: 'ownership', version: 1, holds: 'internal', grantsAccess: false }
export const ownershipKey = `${groupPrefix}/${format.name}`
const pageKey = (page: number): string => `${ownershipKey}/${page}`

/**
 * Each slot's state, ownership epoch and current move epoch, as logged by the Raft group itself
 * (E-5). All slots are kept in typed arrays; a row packs 256 slots as runs.
 */
export class Ownership implements RowCache {
  #states = new Uint8Array(0)
  #epochs = new Float64Array(0)
  #moves = new Float64Array(0)
  /** The slot space in the log. Its `slotCount` is 0 before the group has its first slots. */
  #space = noSpace
  /** The slot space of this process's table. Commands never depend on it. */
  #expected = noSpace
  #routeEpoch = 0
  #loaded = false
  #metaDirty = false
  readonly #dirtyPages = new Set<number>()
  /** The number of slots in each state. */
  readonly #counts = slotStates.map(() => 0)
  /** The number of slots with a nonzero move epoch. */
  #moving = 0
  /** The number of changes that this process has applied. */
  changes = 0
  /** Called for every slot change, in log order. */
  onChange: ((slot: number, state: SlotState, slotEpoch: number) => void) | undefined

  constructor(catalog: RowCatalog) {
    catalog.addGroupRows(format, this)
  }

  /** The mapping of keys to slots according to the log. */
  space(rows: RowReader): SlotSpace {
    if (!this.#loaded) this.#load(rows)
    return this.#space
  }

  /**
   * The mapping of keys to slots for the entry that is being applied.
   * @param logged the tenants that the entry carries, which are then stored permanently.
   */
  spaceOfEntry(rows: RowReader, slotCount: number, logged: readonly SlotRange[]): SlotSpace {
    if (this.space(rows).tenants.length === 0 && logged.length > 0) {
      this.#space = { ...this.#space, tenants: logged }
      this.#metaDirty = true
    }
    return this.#space.slotCount === slotCount ? this.#space : { ...this.#space, slotCount }
  }

  /**
   * Sets the slot space of this process's table. Until the log records one of that table's splits,
   * the split's slots report the state that they will inherit, so that their users are served
   * meanwhile.
   */
  expect(space: SlotSpace): void {
    this.#expected = space
  }

  /** Returns the log's or the table's slot space, whichever has more splits. */
  newestSpace(rows: RowReader): SlotSpace {
    const logged = this.space(rows)
    return (logged.splits?.length ?? 0) >= (this.#expected.splits?.length ?? 0)
      ? logged
      : this.#expected
  }

  /**
   * Adds the next split. Each new slot begins with the state, the epoch and the move of its parent,
   * as if it had always existed and had taken the same steps.
   */
  split(rows: RowReader, slotCount: number, { prefix, epoch }: Split): void {
    this.#begin(rows, slotCount)
    const first = this.#states.length
    this.#space = { ...this.#space, splits: [...(this.#space.splits ?? []), { prefix, epoch }] }
    const added = new Array<number>(slotCount).fill(0)
    this.#states = Uint8Array.from([...this.#states, ...added])
    this.#epochs = Float64Array.from([...this.#epochs, ...added])
    this.#moves = Float64Array.from([...this.#moves, ...added])
    this.#counts[stateNumbers.none]! += slotCount
    for (let slot = first; slot < first + slotCount; slot++) {
      const parent = parentSlot(slot, this.#space)
      this.#set(
        slot,
        slotStates[this.#states[parent]!]!,
        this.#epochs[parent]!,
        this.#moves[parent]!
      )
    }
    this.raiseRouteEpoch(rows, epoch)
  }

  /**
   * Whether a name belongs to a slot.
   * @param slot a slot that the name mapped to at some point, possibly before a split.
   */
  holds(rows: RowReader, slot: number, name: string): boolean {
    const space = this.space(rows)
    return space.splits === undefined || slotOfKey(name, space) === slot
  }

  /**
   * The slot of a name according to the log.
   * @param slot the name's slot according to an older or a newer table.
   */
  loggedSlot(rows: RowReader, slot: number, name: string): number {
    const space = this.space(rows)
    if (space.splits !== undefined) return slotOfKey(name, space)
    return slot % (space.slotCount || this.#expected.slotCount || slot + 1)
  }

  state(rows: RowReader, slot: number): SlotState {
    const at = this.#indexOf(rows, slot)
    return slotStates[this.#states[at] ?? 0]!
  }

  /**
   * Returns the slot's ownership epoch in this group, or 0 if the slot was never here. For an
   * arriving slot, returns its move epoch.
   */
  slotEpoch(rows: RowReader, slot: number): number {
    const at = this.#indexOf(rows, slot)
    return this.#epochs[at] ?? 0
  }

  /**
   * Returns the epoch of the slot's current move, or 0 if there is none. An owned slot with a move
   * epoch arrived in that move and has not been settled yet.
   */
  move(rows: RowReader, slot: number): number {
    const at = this.#indexOf(rows, slot)
    return this.#moves[at] ?? 0
  }

  /** The slot itself, or its parent while the log lacks its split: see `expect`. */
  #indexOf(rows: RowReader, slot: number): number {
    if (!this.#loaded) this.#load(rows)
    if (slot < this.#states.length) return slot
    const isExpected = slot >= this.#expected.slotCount && slot < slotTotal(this.#expected)
    return isExpected ? this.#indexOf(rows, parentSlot(slot, this.#expected)) : slot
  }

  /**
   * The epoch of the newest table on which the group has acted. No message may be routed by an
   * older table.
   */
  routeEpoch(rows: RowReader): number {
    if (!this.#loaded) this.#load(rows)
    return this.#routeEpoch
  }

  raiseRouteEpoch(rows: RowReader, epoch: number): void {
    if (!this.#loaded) this.#load(rows)
    if (epoch <= this.#routeEpoch) return
    this.#routeEpoch = epoch
    this.#metaDirty = true
  }

  /**
   * Returns an error code if a command for the slot must not execute here. Checked again at apply
   * time, because a seal may commit in between.
   * @param name the name for which the caller has computed the slot, perhaps before a split.
   */
  refusal(rows: RowReader, slot: number, slotEpoch: number, name?: string): ErrorCode | undefined {
    if (!this.#loaded) this.#load(rows)
    if (name !== undefined && !this.holds(rows, slot, name)) return 'STALE_SLOT'
    const state = this.#states[slot] ?? 0
    const own = this.#epochs[slot] ?? 0
    if (state === stateNumbers.owned) {
      if (slotEpoch === own) return undefined
      return slotEpoch < own ? 'STALE_SLOT' : 'ROUTER_BEHIND'
    }
    if (state === stateNumbers.sealed) return 'SLOT_SEALED'
    return state !== stateNumbers.none && slotEpoch > own ? 'ROUTER_BEHIND' : 'MOVED'
  }

  /**
   * Claims slots that have never had an owner, skipping any that this group already knows. Returns
   * the number of slots claimed.
   */
  own(rows: RowReader, slotCount: number, runs: readonly Omit<SlotRun, 'setId'>[]): number {
    this.#begin(rows, slotCount)
    let taken = 0
    for (const { first, count, slotEpoch } of runs) {
      assert(first + count <= this.#states.length, 'a run ends inside the table')
      for (let slot = first; slot < first + count; slot++) {
        // A slot that has moved away from this group still has a nonzero epoch.
        if (this.#states[slot] !== stateNumbers.none || this.#epochs[slot] !== 0) continue
        this.#set(slot, 'owned', slotEpoch, 0)
        taken++
      }
    }
    return taken
  }

  /**
   * Executes a step of the move that began at table epoch `move`.
   * @param epoch for `take` and `leave`, the epoch of the table that ended the move; for `settle`
   *   and `forget`, the slot's epoch.
   * @returns false, with no effect, if the slot is not in the state that the step requires.
   */
  step(
    rows: RowReader,
    slotCount: number,
    slot: number,
    step: SlotStep,
    move: number,
    epoch: number
  ): boolean {
    this.#begin(rows, slotCount)
    assert(slot < this.#states.length, 'a step belongs to a slot of the table', { slot })
    const state = slotStates[this.#states[slot]!]!
    const own = this.#epochs[slot]!
    const same = this.#moves[slot] === move
    switch (step) {
      case 'import':
        // Rows of slots that left must be deleted before another slot arrives.
        if (state !== 'none' || own >= move || this.count(rows, 'gone') > 0) return false
        return this.#set(slot, 'importing', move, move)
      case 'rescue':
        // The slot comes from a lost set. Its users are waiting, and the rows that remain here may
        // depend on that set, so they need not be deleted first. A remaining session has all its
        // messages and continues.
        if ((state !== 'none' && state !== 'gone') || own >= move) return false
        return this.#set(slot, 'importing', move, move)
      case 'imported':
        return state === 'importing' && same && this.#set(slot, 'imported', move, move)
      case 'take':
        if (state !== 'imported' || !same) return false
        this.raiseRouteEpoch(rows, epoch)
        return this.#set(slot, 'owned', epoch, move)
      case 'settle':
        return state === 'owned' && own === epoch && this.#set(slot, 'owned', own, 0)
      case 'seal':
        return state === 'owned' && own < move && this.#set(slot, 'sealed', own, move)
      case 'unseal':
        // The slot keeps the epoch of the move, and so is settled again: it may have been unsettled
        // before the seal.
        return state === 'sealed' && same && this.#set(slot, 'owned', own, move)
      case 'leave':
        if (state !== 'sealed' || !same) return false
        this.raiseRouteEpoch(rows, epoch)
        return this.#set(slot, 'gone', epoch, 0)
      case 'drop':
        if ((state !== 'importing' && state !== 'imported') || !same) return false
        return this.#set(slot, 'gone', move, 0)
      case 'forget':
        return state === 'gone' && own === epoch && this.#set(slot, 'none', own, 0)
    }
  }

  /**
   * Aligns slot ownership with a resumption's table. The set's own slots arrive again, as if in a
   * move at this epoch, but keep their rows. All other slots leave.
   */
  resume(rows: RowReader, slotCount: number, slots: ReadonlySet<number>, epoch: number): void {
    this.#begin(rows, slotCount)
    for (let slot = 0; slot < this.#states.length; slot++) {
      if (slots.has(slot)) this.#set(slot, 'importing', epoch, epoch)
      else this.#set(slot, this.#states[slot] === stateNumbers.none ? 'none' : 'gone', epoch, 0)
    }
    this.#routeEpoch = epoch
  }

  /** How many slots are in `state`. */
  count(rows: RowReader, state: SlotState): number {
    if (!this.#loaded) this.#load(rows)
    return this.#counts[stateNumbers[state]]!
  }

  slotsIn(rows: RowReader, state: SlotState): number[] {
    if (!this.#loaded) this.#load(rows)
    const wanted = stateNumbers[state]
    const found: number[] = []
    for (let slot = 0; slot < this.#states.length; slot++) {
      if (this.#states[slot] === wanted) found.push(slot)
    }
    return found
  }

  /**
   * The slots of these runs whose last arrival is not in the log, ascending. The group's data for
   * them is absent, partial or left over from earlier ownership.
   */
  missing(rows: RowReader, runs: readonly SlotRun[]): number[] {
    const found: number[] = []
    for (const { first, count, slotEpoch } of runs) {
      for (let slot = first; slot < first + count; slot++) {
        const state = this.state(rows, slot)
        const isHere = state === 'owned' || state === 'sealed'
        const hasArrived = isHere ? this.slotEpoch(rows, slot) >= slotEpoch : state === 'imported'
        if (!hasArrived) found.push(slot)
      }
    }
    return found
  }

  /**
   * Slots that are leaving or arriving, that have arrived and are not settled, or that have left
   * and are not forgotten.
   */
  unsettled(rows: RowReader): number[] {
    if (!this.#loaded) this.#load(rows)
    const found: number[] = []
    if (this.#moving + this.#counts[stateNumbers.gone]! === 0) return found
    for (let slot = 0; slot < this.#states.length; slot++) {
      if (this.#moves[slot] !== 0 || this.#states[slot] === stateNumbers.gone) found.push(slot)
    }
    return found
  }

  flush(rows: Rows): void {
    if (this.#dirtyPages.size === 0 && !this.#metaDirty) return
    writer.reset()
    const { slotCount, tenants, splits } = this.#space
    writer.varint(slotCount)
    if (this.#routeEpoch > 0 || tenants.length > 0) writer.varint(this.#routeEpoch)
    if (tenants.length > 0 || splits !== undefined) tenantSlots.write(writer, [...tenants])
    if (splits !== undefined) splitList.write(writer, [...splits])
    rows.put(ownershipKey, storedRow(format, writer.finish()))
    for (const page of this.#dirtyPages) {
      writer.reset()
      this.#writePage(page * slotsPerRow)
      rows.put(pageKey(page), storedRow(format, writer.finish()))
    }
    this.#dirtyPages.clear()
    this.#metaDirty = false
  }

  reset(): void {
    this.#loaded = false
    this.#metaDirty = false
    this.#dirtyPages.clear()
  }

  #set(slot: number, state: SlotState, slotEpoch: number, move: number): true {
    const from = slotStates[this.#states[slot]!]
    assert(from !== undefined, 'a slot with a state is in the table')
    assert(nextStates[from].includes(state), 'a slot skips no step of a move', {
      slot,
      from,
      state
    })
    assert(this.#counts[stateNumbers[from]]! > 0, 'each slot is counted in its state')
    this.#counts[stateNumbers[from]]!--
    this.#states[slot] = stateNumbers[state]
    this.#counts[stateNumbers[state]]!++
    this.#epochs[slot] = slotEpoch
    this.#moving += Number(move !== 0) - Number(this.#moves[slot] !== 0)
    this.#moves[slot] = move
    this.#dirtyPages.add(Math.floor(slot / slotsPerRow))
    this.changes++
    this.onChange?.(slot, state, slotEpoch)
    return true
  }

  #begin(rows: RowReader, slotCount: number): void {
    if (!this.#loaded) this.#load(rows)
    if (this.#states.length === 0) {
      this.#space = { ...this.#space, slotCount }
      this.#size(slotCount)
    }
    assert(this.#space.slotCount === slotCount, 'the slot count never changes')
  }

  #size(slotCount: number): void {
    this.#states = new Uint8Array(slotCount)
    this.#epochs = new Float64Array(slotCount)
    this.#moves = new Float64Array(slotCount)
    this.#moving = 0
    this.#counts.fill(0)
    this.#counts[stateNumbers.none] = slotCount
  }

  /**
   * Loads the rows into the arrays. An `Attempt` can abort this at any read, so nothing is modified
   * until all reads are done.
   */
  #load(rows: RowReader): void {
    const meta = rows.get(ownershipKey)
    const { routeEpoch, ...space } = meta
      ? readStored(format, ownershipKey, meta, readMeta)
      : readMeta(undefined)
    const length = Math.ceil(slotTotal(space) / slotsPerRow)
    const pages = Array.from({ length }, (_, page) => rows.get(pageKey(page)))
    this.#routeEpoch = routeEpoch
    this.#space = space
    this.#size(slotTotal(space))
    for (const [page, bytes] of pages.entries()) {
      if (bytes === undefined) continue
      readStored(format, pageKey(page), bytes, reader => this.#readPage(reader, page * slotsPerRow))
    }
    // Only now, so that the slots of a damaged page never count as having no state.
    this.#loaded = true
  }

  #readPage(reader: ByteReader, first: number): void {
    let slot = first
    while (reader.remaining > 0) {
      const end = slot + reader.varint()
      const byte = reader.u8()
      const state = byte & ~moveBit
      const slotEpoch = reader.varint()
      const move = (byte & moveBit) === 0 ? 0 : reader.varint()
      const isValid = state < slotStates.length && end <= this.#states.length
      assert(isValid, 'a page has known states for slots of the table')
      this.#counts[stateNumbers.none]! -= end - slot
      this.#counts[state]! += end - slot
      this.#states.fill(state, slot, end)
      this.#epochs.fill(slotEpoch, slot, end)
      this.#moves.fill(move, slot, end)
      if (move !== 0) this.#moving += end - slot
      slot = end
    }
  }

  #writePage(first: number): void {
    const end = Math.min(first + slotsPerRow, this.#states.length)
    let slot = first
    while (slot < end) {
      const start = slot
      const state = this.#states[slot]!
      const slotEpoch = this.#epochs[slot]!
      const move = this.#moves[slot]!
      while (
        slot < end &&
        this.#states[slot] === state &&
        this.#epochs[slot] === slotEpoch &&
        this.#moves[slot] === move
      ) {
        slot++
      }
      writer.varint(slot - start)
      writer.u8(move === 0 ? state : state | moveBit)
      writer.varint(slotEpoch)
      if (move !== 0) writer.varint(move)
    }
  }
}

function readMeta(reader: ByteReader | undefined) {
  const slotCount = reader?.varint() ?? 0
  assert(slotCount <= 0x1_0000, 'a slot number has 16 bits')
  const routeEpoch = reader?.remaining ? reader.varint() : 0
  const tenants = reader?.remaining ? tenantSlots.read(reader) : []
  const splits = reader?.remaining ? splitList.read(reader) : undefined
  return { slotCount, routeEpoch, tenants, splits }
}
