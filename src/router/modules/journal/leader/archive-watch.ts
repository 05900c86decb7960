import { isProduction } from '@ringset/routing-table'
import type { Inventory } from '#conversation/retention/leader/archive.ts'
import { type ArchivePosition, covers } from '#conversation/retention/leader/archive-position.ts'
import { resultOf } from '#kernel/leader/steps.ts'
import { type Steps, type Task, untilNewTable } from '#kernel/leader/tasks.ts'
import { journalCommands } from '../state/journal-commands.ts'
import type { JournalTerm } from './journal-term.ts'

const checkEveryMs = 2_000
/** The maximum number of slots for which one command starts a refill. */
const refilledMax = 4_096

/** The archive as the leader of one set sees it. */
export interface ArchiveHealth {
  readonly sink: string
  /** The time since the start of the last check that found the archive complete. */
  readonly verifiedAgoMs: number
  /** Why the last check failed; empty if it succeeded. */
  readonly error: string
  /** The number of slots whose stored messages have not yet been sent to the archive. */
  readonly refilling: number
  /** When the archive was last found to have lost rows, or 0 if never. */
  readonly behindAtMs: number
  /** The number of lost messages across all sets, excluding accepted losses. */
  readonly missing: number
  /** Whether the set has used an archive that is no longer configured. */
  readonly isRemoved: boolean
}

const neverMs = -(2 ** 40)
const noChecks = () => ({ nextAtMs: 0, verifiedAtMs: neverMs, error: '', missing: 0 })

/** Compares the positions in the archive with the cursors of its sink, and starts refills. */
export class ArchiveWatch implements Task {
  readonly #term: JournalTerm
  #checks = noChecks()
  #isProduction: boolean

  constructor(term: JournalTerm) {
    this.#term = term
    this.#isProduction = isProduction(term.env.table().table)
  }

  /**
   * Forgets the last check if the cluster has entered or left production, because its result does
   * not hold in the other mode.
   */
  onTable(): void {
    const wasProduction = this.#isProduction
    this.#isProduction = isProduction(this.#term.env.table().table)
    if (this.#isProduction !== wasProduction) this.#checks = noChecks()
  }

  *run(): Steps {
    const { env, archive, machine, rows } = this.#term
    if (archive === undefined) return yield untilNewTable
    const checks = this.#checks
    const sink = this.#sink()
    if (sink === undefined || env.nowMs() < checks.nextAtMs) return
    const slots = [...machine.ownership.slotsIn(rows, 'owned')]
    // Read the cursors before querying the archive. A batch is stored before the cursor advances,
    // so the archive must contain everything up to these cursors.
    const cursors = slots.map(slot => {
      const cursor = machine.journal.cursor(rows, slot, sink)
      return { ...cursor, slot, era: cursor.scanEra }
    })
    const startMs = env.nowMs()
    const found = yield* resultOf<Inventory | string>(done => archive.inspect(slots, done))
    checks.nextAtMs = env.nowMs() + checkEveryMs
    checks.error = typeof found === 'string' ? found : ''
    if (typeof found === 'string' || checks !== this.#checks) return
    checks.missing = found.missing
    if (cursors.every(cursor => covers(found.positions.get(cursor.slot), cursor)))
      checks.verifiedAtMs = startMs
    this.#refill(sink, cursors, found)
  }

  /**
   * Returns the archive's health, or undefined if there is no archive. Visits every slot. Leader
   * only.
   */
  health(): ArchiveHealth | undefined {
    const { env, machine, rows, archive, lacksArchive } = this.#term
    const { error, missing, verifiedAtMs } = this.#checks
    const sink = this.#sink() ?? ''
    const verifiedAgoMs = Math.ceil(env.nowMs() - verifiedAtMs)
    const health = {
      sink,
      verifiedAgoMs,
      error,
      missing,
      refilling: 0,
      behindAtMs: 0,
      isRemoved: false
    }
    for (const slot of machine.ownership.slotsIn(rows, 'owned')) {
      const { isUsed, behindAtMs } = machine.retention.archiveUse(rows, slot)
      health.isRemoved ||= isUsed && lacksArchive()
      if (sink === '' || !isProduction(env.table().table)) continue
      health.behindAtMs = Math.max(health.behindAtMs, behindAtMs)
      if (machine.journal.cursor(rows, slot, sink).scanAfter !== undefined) health.refilling++
    }
    return archive !== undefined || health.isRemoved ? health : undefined
  }

  #sink(): string | undefined {
    const { machine, rows } = this.#term
    return machine.journal.settings.ofGroup(rows).sinks.find(({ isArchive }) => isArchive)?.id
  }

  #refill(sink: string, cursors: readonly ArchivePosition[], { positions }: Inventory): void {
    const { env, machine, proposals, rows } = this.#term
    const isUsed = (slot: number): boolean => machine.retention.archiveUse(rows, slot).isUsed
    const slots = cursors
      .map(cursor => ({ ...cursor, isBehind: !covers(positions.get(cursor.slot), cursor) }))
      .filter(({ slot, isBehind }) => isBehind || !isUsed(slot))
      .slice(0, refilledMax)
    if (slots.length === 0 || !proposals.propose(journalCommands.refillArchive, { sink, slots }))
      return
    const behind = slots.filter(({ slot }) => isUsed(slot)).length
    if (behind > 0) env.log.warn('archive_behind', { slots: behind })
    env.flushIn(0)
  }
}
