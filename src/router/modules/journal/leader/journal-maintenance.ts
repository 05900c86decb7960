import { restMs } from '@ringset/base/collections/tick-list.ts'
import { slotTotal } from '@ringset/routing-table/slot-of.ts'
import { mayHaveRows, type SlotContents, scanSlots } from '#kernel/moves/batches/slot-scan.ts'
import type { FieldsOf } from '#kernel/state/commands/command.ts'
import { isCommandError } from '#kernel/state/commands/command.ts'
import { slotRowKey, slotRowName } from '#kernel/state/rows/row-keys.ts'
import { deadLetterCommands } from '../state/dead-letter-commands.ts'
import { journalCommands } from '../state/journal-commands.ts'
import { reportedRows } from '../state/journal-rows.ts'
import type { EventOptions } from './event-options.ts'
import type { JournalTerm } from './journal-term.ts'

/**
 * Each slot is checked for expired events at this interval, or every `keepMs` if that is shorter.
 */
const trimRoundMs = 60_000
const trimRoundMinMs = 1_000
/** The interval between trim steps. Each step is kept short, because it delays messages. */
const trimStepMs = 250
/** The maximum number of events that one command deletes. */
const trimItems = 4_096
const sweepBytes = 32 * 1024
/** A slot with more bytes than this is searched without a scan of its other rows. */
const scannedBytes = 4 * 1024

type Upkeep =
  'configureJournal' | 'moveSink' | 'trimJournal' | 'trimSetAside' | 'reportLostConnections'

/**
 * The background work for the journal: logs its settings, deletes old events, and finds connections
 * that have ended without an event.
 */
const upkeep = { ...journalCommands, ...deadLetterCommands }
export class JournalMaintenance {
  readonly workKind = 'sweep'
  readonly #term: JournalTerm
  readonly #options: EventOptions
  #isConfiguring = false
  #nextTrimSlot = 0
  #trimAtMs = 0
  /** The slots in which to search for lost connections. */
  readonly #unswept = new Set<number>()
  /** Slots removed from `#unswept` because a scan found connections or was inconclusive. */
  #suspected: number[] = []
  #isSweeping = false
  /** For each slot, the ownership epoch in which it was last swept. */
  readonly #sweptEpochs = new Map<number, number>()
  #ownershipChanges = -1
  #expiries = 0

  constructor(term: JournalTerm, options: EventOptions) {
    this.#term = term
    this.#options = options
  }

  /** Logs the settings before the term's first request, so that the request produces its event. */
  start(): void {
    this.#configure()
  }

  onTable(): void {
    if (this.#term.replica.leading()) this.#configure()
  }

  tick(): number {
    this.#work()
    return this.#isSweeping || this.#unswept.size + this.#suspected.length > 0 ? 0 : restMs
  }

  #work(): void {
    const { env, machine, rows } = this.#term
    if (machine.journal.settings.ofGroup(rows).enabled) this.#sweep()
    if (env.nowMs() < this.#trimAtMs) return
    // The step is scaled by the elapsed time, because an idle process has fewer ticks.
    const passedMs = Math.min(trimStepMs + env.nowMs() - this.#trimAtMs, 3 * trimStepMs)
    this.#trimAtMs = env.nowMs() + trimStepMs
    this.#configure()
    const slotCount = slotTotal(machine.ownership.space(rows))
    const roundMs = Math.min(
      trimRoundMs,
      Math.max(this.#options.keepMs || trimRoundMs, trimRoundMinMs)
    )
    for (let i = 0; i < (slotCount * passedMs) / roundMs; i++) {
      this.#nextTrimSlot = (this.#nextTrimSlot + 1) % slotCount
      this.#trim(this.#nextTrimSlot)
    }
  }

  #configure(): void {
    const { env, machine, rows } = this.#term
    if (this.#isConfiguring || env.table().table === undefined) return
    const { keepMs, sinks } = this.#options
    const enabled = keepMs > 0 || sinks.length > 0
    const stored = machine.journal.settings.ofGroup(rows)
    const isSame = (sink: EventOptions['sinks'][number], i: number): boolean =>
      sink.id === stored.sinks[i]!.id && sink.isArchive === stored.sinks[i]!.isArchive
    const hasSinks = sinks.length === stored.sinks.length && sinks.every(isSame)
    if (enabled === stored.enabled && hasSinks) return
    for (const { id, startsNow } of sinks) {
      const isNew = !stored.sinks.some(known => known.id === id)
      if (isNew && startsNow && !this.#skipEarlierEvents(id)) return
    }
    this.#isConfiguring = this.#propose('configureJournal', { enabled, sinks }, () => {
      this.#isConfiguring = false
    })
  }

  /** Returns false if the log has no room for the command. */
  #skipEarlierEvents(sink: string): boolean {
    const { machine, rows } = this.#term
    const cursors = [...machine.ownership.slotsIn(rows, 'owned')].flatMap(slot => {
      const { deleted, latest } = machine.journal.heads.peek(rows, slot, `${slot}`)
      return latest > deleted ? { slot, position: latest } : []
    })
    return cursors.length === 0 || this.#propose('moveSink', { sink, cursors }, () => {})
  }

  #trim(slot: number): void {
    const { env, machine, rows } = this.#term
    const { journal, ownership } = machine
    if (ownership.state(rows, slot) !== 'owned' || env.table().move(slot) !== undefined) return
    const { deleted, latest } = journal.heads.peek(rows, slot, `${slot}`)
    const { keepMs, backlogMs } = this.#options
    if (latest === 0) return
    const wallMs = this.#term.clock.wallMs()
    const slotEpoch = ownership.slotEpoch(rows, slot)
    const beforeMs = wallMs - Math.max(keepMs, backlogMs)
    if (journal.deadLetters(rows, slot).some(({ item }) => item.atMs < beforeMs)) {
      this.#propose('trimSetAside', { slot, slotEpoch, beforeMs }, () => {})
    }
    if (deleted === latest) return
    const [oldest] = journal.itemsAfter(rows, slot, deleted)
    if (oldest !== undefined && oldest.item.atMs > wallMs - keepMs) return
    const olderThan = (ageMs: number): number =>
      Math.min(journal.positionBefore(rows, slot, wallMs - ageMs), deleted + trimItems)
    const expiredTo = Math.min(olderThan(keepMs), journal.exportedTo(rows, slot))
    const forcedTo = olderThan(Math.max(keepMs, backlogMs))
    const to = Math.max(expiredTo, forcedTo)
    if (to <= deleted) return
    this.#propose('trimJournal', { slot, slotEpoch, expiredTo, forcedTo }, isApplied => {
      if (isApplied && to === deleted + trimItems) this.#trim(slot)
    })
  }

  /** Sweeps all slots in a new term or after a gateway exits, and each slot that moves here. */
  #sweep(): void {
    const { machine, rows } = this.#term
    const { ownership, transfers } = machine
    const hasExpiry = transfers.expiries !== this.#expiries
    if (hasExpiry || ownership.changes !== this.#ownershipChanges) {
      this.#expiries = transfers.expiries
      this.#ownershipChanges = ownership.changes
      if (hasExpiry) this.#sweptEpochs.clear()
      for (const slot of ownership.slotsIn(rows, 'owned')) {
        if (this.#sweptEpochs.get(slot) !== ownership.slotEpoch(rows, slot)) this.#unswept.add(slot)
      }
    }
    if (this.#isSweeping) return
    const slot = this.#suspected.pop()
    this.#isSweeping = slot !== undefined || this.#unswept.size > 0
    if (slot !== undefined) this.#sweepSlot(slot, slotRowKey(slot, reportedRows.name, ''))
    else if (this.#isSweeping) this.#scan()
  }

  /**
   * Skips slots without connections in one scan. A read per slot would keep an idle leader busy.
   */
  #scan(): void {
    const { ownership, transfers } = this.#term.machine
    const stateOf = (): string => `${ownership.changes} ${transfers.expiries}`
    const before = stateOf()
    const take = (found: readonly SlotContents[]): void => {
      this.#isSweeping = false
      if (stateOf() !== before) return
      for (const contents of found) {
        const { slot } = contents
        if (!this.#unswept.delete(slot)) continue
        this.#sweptEpochs.set(slot, ownership.slotEpoch(this.#term.rows, slot))
        if (mayHaveRows(contents, [reportedRows.name])) this.#suspected.push(slot)
      }
    }
    scanSlots(this.#term, [...this.#unswept], take, scannedBytes)
  }

  #sweepSlot(slot: number, after: string): void {
    const { readRows, machine, rows } = this.#term
    const { journal, presence, ownership } = machine
    const before = `${slotRowKey(slot, reportedRows.name, '').slice(0, -1)}0`
    readRows({ after, before, maxBytes: sweepBytes }, page => {
      const proceed = (isApplied: boolean): void => {
        if (isApplied && page.more) {
          this.#sweepSlot(slot, page.rows.at(-1)![0])
          return
        }
        this.#isSweeping = false
        if (isApplied) return
        this.#sweptEpochs.delete(slot)
        if (ownership.state(rows, slot) === 'owned') this.#unswept.add(slot)
      }
      const uids = page.rows
        .map(([key]) => slotRowName(key).id)
        .filter(uid => journal.hasUnreportedEnd(rows, slot, uid, presence.routes(rows, slot, uid)))
      const command = { slot, slotEpoch: ownership.slotEpoch(rows, slot), uids }
      if (uids.length === 0) proceed(true)
      else if (!this.#propose('reportLostConnections', command, proceed)) proceed(false)
    })
  }

  /**
   * Proposes a maintenance command.
   * @returns false, without calling `done`, if it cannot be proposed now.
   */
  #propose<K extends Upkeep>(
    name: K,
    command: FieldsOf<(typeof upkeep)[K]>,
    done: (isApplied: boolean) => void
  ): boolean {
    const writer = this.#term.replica.leading() ? this.#term.proposals.open() : undefined
    if (writer === undefined) return false
    upkeep[name].write(writer, command as never)
    this.#term.proposals.own(result => done(!isCommandError(result)))
    return true
  }
}
