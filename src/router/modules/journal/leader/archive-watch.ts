import { restMs } from '@ringset/base/collections/tick-list.ts'
import { isProduction } from '@ringset/routing-table/lineage.ts'
import type { Inventory } from '#conversation/retention/leader/archive.ts'
import { type ArchivePosition, covers } from '#conversation/retention/leader/archive-position.ts'
import type { Proposals } from '#kernel/leader/proposals.ts'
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
const newProgress = () => ({ checkAtMs: 0, verifiedAtMs: neverMs, error: '', missing: 0 })

/** Compares the positions in the archive with the cursors of its sink, and starts refills. */
export class ArchiveWatch {
  readonly #host: JournalTerm
  readonly #proposals: Proposals
  /** The state of the current progress. Its `checkAtMs` is infinite during a check. */
  #progress = newProgress()
  #isOwner: boolean | undefined

  constructor(host: JournalTerm, proposals: Proposals) {
    this.#host = host
    this.#proposals = proposals
  }

  /**
   * Forgets the last check if the cluster has entered or left production, because its result does
   * not hold in the other mode.
   */
  onTable(): void {
    const isOwner = isProduction(this.#host.env.table().table)
    if (isOwner !== this.#isOwner) this.#progress = newProgress()
    this.#isOwner = isOwner
  }

  tick(): number {
    this.#inspectIfDue()
    return restMs
  }

  #inspectIfDue(): void {
    const { env, archive, machine, rows } = this.#host
    const progress = this.#progress
    if (archive === undefined || env.nowMs() < progress.checkAtMs) return
    const { table } = env.table()
    const sink = this.#sink()
    if (sink === undefined || table === undefined) return
    const slots = [...machine.ownership.slotsIn(rows, 'owned')]
    // Read the cursors before querying the archive. A batch is stored before the cursor advances,
    // so the archive must contain everything up to these cursors.
    const cursors = slots.map(slot => {
      const cursor = machine.journal.cursor(rows, slot, sink)
      return { ...cursor, slot, era: cursor.scanEra }
    })
    const startMs = env.nowMs()
    progress.checkAtMs = Number.POSITIVE_INFINITY
    archive.inspect(slots, found => {
      progress.checkAtMs = env.nowMs() + checkEveryMs
      progress.error = typeof found === 'string' ? found : ''
      if (typeof found === 'string' || progress !== this.#progress) return
      progress.missing = found.missing
      if (cursors.every(cursor => covers(found.positions.get(cursor.slot), cursor)))
        progress.verifiedAtMs = startMs
      this.#refill(sink, cursors, found)
    })
  }

  /**
   * Returns the archive's health, or undefined if there is no archive. Visits every slot. Leader
   * only.
   */
  health(): ArchiveHealth | undefined {
    const { env, machine, rows, archive, lacksArchive } = this.#host
    const { error, missing, verifiedAtMs } = this.#progress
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
    const { machine, rows } = this.#host
    return machine.journal.settings.ofGroup(rows).sinks.find(({ isArchive }) => isArchive)?.id
  }

  #refill(sink: string, cursors: readonly ArchivePosition[], { positions }: Inventory): void {
    const { env, machine, rows } = this.#host
    const isUsed = (slot: number): boolean => machine.retention.archiveUse(rows, slot).isUsed
    const slots = cursors
      .map(cursor => ({ ...cursor, isBehind: !covers(positions.get(cursor.slot), cursor) }))
      .filter(({ slot, isBehind }) => isBehind || !isUsed(slot))
      .slice(0, refilledMax)
    const writer = slots.length === 0 ? undefined : this.#proposals.open()
    if (writer === undefined) return
    const behind = slots.filter(({ slot }) => isUsed(slot)).length
    if (behind > 0) env.log.warn('archive_behind', { slots: behind })
    journalCommands.refillArchive.write(writer, { sink, slots })
    this.#proposals.own(() => {})
    env.flushIn(0)
  }
}
