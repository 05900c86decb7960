/*
 * Group commit for the router's leader. Each Raft entry costs a disk write and a round of
 * replication, so the commands of an event-loop turn share one entry. The entry keeps growing while
 * the disk writes the previous one, or briefly when CPU time is scarce. An idle set thus adds no
 * latency, and a busy one gets large batches.
 *
 * Call `propose`; or call `open`, encode one command into the writer, and at once call `request` or
 * `own` to say who gets the result. `submit` passes the entries to Raft, and `Machine` applies
 * them.
 *
 * Invariants:
 * - Commands are logged in the order of writing. If Raft refuses an entry, those queued behind it
 *   fail too, since they may depend on it.
 * - Each command gets exactly one result, and is never proposed in a later term.
 * - A command that a replica could not decode, or does not know yet, is refused.
 * - Pending commands are bounded in number and bytes: at the limit, `open` returns undefined.
 */

import { assert, type ErrorCode } from '@ringset/base'
import { Queue } from '@ringset/base/collections'
import { ByteWriter } from '@ringset/base/encoding'
import type { EndpointId, RoleEnv } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import type { ProposeOutcome, Refusal, ReplicaApi } from '@ringset/raft'
import {
  declaredTenants,
  hasLevel,
  oldestLevel,
  type SlotSpace,
  slotTotal
} from '@ringset/routing-table'
import type { RouterLimits } from '../limits.ts'
import type { Command, CommandError, Constant } from '../state/commands/command.ts'
import { commandError, unfitNumber } from '../state/commands/command.ts'
import type { CommandTable } from '../state/commands/command-table.ts'
import { beginEntry, finishEntry } from '../state/entries.ts'
import type { RowWork } from '../state/rows/row-work.ts'

/** The shortest wait that justifies the cost of a timer. */
const shortestWaitMs = 0.5
/**
 * The value of `cpuWait` (the share of time spent waiting for a CPU) at or above which an entry
 * waits the full `gatherMs`.
 */
const scarceShare = 0.5
/** The peak number of pending commands is tracked over the current and the previous period. */
const peakPeriodMs = 100

/** Receives the result of a command that this router proposed itself. */
type Done = (result: unknown) => void

/** The commands of one entry, and for each command the request to answer or the callback to run. */
interface OpenEntry {
  /**
   * The cluster's slot count, or 0 if the entry was opened before a table was known, in which case
   * it cannot hold slot commands. A split changes the count, and therefore closes the entry.
   */
  readonly slotTotal: number
  readonly commands: Waiting[]
  /** The encoded entry; undefined until it is closed. */
  data: Buffer | undefined
}

type Waiting = { readonly caller: EndpointId; readonly request: Packet } | Done

interface ProposalsOptions {
  readonly env: RoleEnv
  readonly replica: Omit<ReplicaApi, 'getRow' | 'readRows'>
  readonly work: RowWork
  readonly commands: CommandTable
  readonly limits: RouterLimits
  /**
   * The slot space in the log. An entry carries any part of the table's slot space that the log
   * does not have yet.
   */
  loggedSpace(): SlotSpace
  /** The timestamp of an entry that is closed now. */
  timeMs(): number
  /**
   * Called with the result of a request's command. A `CommandError` means that the command was not
   * applied, or may not have been.
   */
  settle(caller: EndpointId, request: Packet, result: unknown): void
  /** See `DamageGuard.report`. It gets what `timeMs` and the callbacks of own commands throw. */
  onError(error: unknown): void
}

/** Batches commands into log entries, and hands each result to its caller. */
export class Proposals {
  hasWork = false
  /** The number of commands that callers have requested so far, as opposed to the router's own. */
  requestCount = 0
  /** The number of commands that are no longer `pending`. */
  settledCount = 0
  readonly #options: ProposalsOptions
  readonly #writer = new ByteWriter(64 * 1024)
  #open: OpenEntry | undefined
  /** Closed entries that are not proposed yet, and their size. */
  readonly #full = new Queue<OpenEntry>()
  #fullBytes = 0
  /** Position of the command that is being written. */
  #commandAt = 0
  /** Whether that command has no receiver yet. It stays so if its writer has thrown. */
  #isWriting = false
  /** Commands that must not be logged. The next `submit` refuses them. */
  readonly #withdrawn: { readonly waiting: Waiting; readonly code: ErrorCode }[] = []
  #pendingCommands = 0
  #pendingBytes = 0
  #lastBatch = 0
  #proposedAtMs = Number.NEGATIVE_INFINITY
  #wakesAtMs = Number.NEGATIVE_INFINITY
  /** The peak number of pending commands in the current and the previous period. */
  #peak = 0
  #earlierPeak = 0
  #peakPeriod = 0
  #hasEnded = false

  constructor(options: ProposalsOptions) {
    this.#options = options
  }

  /** Number of commands with an unknown outcome. */
  get pending(): number {
    return this.#pendingCommands
  }

  /** Number of commands in the last entry. */
  get lastBatch(): number {
    return this.#lastBatch
  }

  /** Whether the next log write can start soon and has room for more commands. */
  hasRoom(): boolean {
    if (this.#options.replica.appending()) return false
    const openBytes = this.#open === undefined ? 0 : this.#writer.length
    return openBytes + this.#fullBytes < this.#options.limits.entryBytes
  }

  /**
   * A writer at the position of the next command, or undefined if too many commands are pending or
   * the term has ended.
   */
  open(): ByteWriter | undefined {
    const { limits, env } = this.#options
    this.#dropUnfinished()
    const open = this.#open
    const openBytes = open === undefined ? 0 : this.#writer.length
    if (
      this.#hasEnded ||
      this.#pendingCommands >= limits.pendingCommands ||
      this.#pendingBytes + openBytes >= limits.pendingBytes
    ) {
      return undefined
    }
    const { table } = env.table()
    const total = table === undefined ? 0 : slotTotal(table)
    if (open === undefined) {
      this.#beginEntry(table)
      this.#open = { slotTotal: total, commands: [], data: undefined }
      this.hasWork = true
    } else if (open.slotTotal !== total || this.#isFull(open)) {
      this.#close(open)
      return this.open()
    }
    this.#commandAt = this.#writer.length
    this.#isWriting = true
    return this.#writer
  }

  #dropUnfinished(): void {
    if (this.#isWriting) this.#writer.truncate(this.#commandAt)
    this.#isWriting = false
  }

  /**
   * Entries carry the table's tenants and splits until the leader sees them applied. This ensures
   * that no command is applied before the split that was used to compute its slots.
   */
  #beginEntry(table: SlotSpace | undefined): void {
    const logged = this.#options.loggedSpace()
    const tenants = table === undefined || logged.tenants.length > 0 ? [] : declaredTenants(table)
    const hasNewSplit = (table?.splits?.length ?? 0) > (logged.splits?.length ?? 0)
    beginEntry(this.#writer, table?.slotCount ?? 0, tenants, hasNewSplit ? table!.splits : [])
  }

  /**
   * Adds a command of the router's own.
   * @param done called exactly once, with the command's result or a `CommandError`.
   * @returns false, without calling `done`, if `open` has no room.
   */
  propose<T, Result>(
    command: Command<T, Result>,
    fields: NoInfer<Constant<T>>,
    done: (result: Result | CommandError) => void = () => {}
  ): boolean {
    const writer = this.open()
    if (writer === undefined) return false
    command.write(writer, fields)
    this.own(done as Done)
    return true
  }

  /** Associates the command just written with `request`, which is answered with its result. */
  request(caller: EndpointId, request: Packet): void {
    this.requestCount++
    this.#add({ caller, request })
  }

  /**
   * Registers the command just written as internal to the router. `done` is called exactly once,
   * with the command's result or a `CommandError`.
   */
  own(done: Done): void {
    this.#add(done)
  }

  /**
   * Proposes the collected commands, unless the disk is still writing the last entry. The next
   * entry grows meanwhile, so under load the size of entries adapts to the speed of the disk.
   */
  submit(): void {
    if (this.#withdrawn.length > 0) this.#refuseWithdrawn()
    const { env, replica } = this.#options
    if (this.#full.size === 0 && (replica.appending() || this.#deferForBatching())) return
    if (this.#open !== undefined) this.#close(this.#open)
    this.hasWork = this.#withdrawn.length > 0
    if (this.#full.size > 0) this.#proposedAtMs = env.nowMs()
    let refusal: Refusal | undefined
    for (let left = this.#full.size; left > 0 && this.#full.size > 0; left--) {
      const entry = this.#takeFull()
      // Once an entry is refused, fail the remaining entries too, because their commands may depend
      // on the refused commands.
      refusal ??= this.#propose(entry)
      if (refusal !== undefined) this.#fail(entry, refusalCode(refusal))
    }
  }

  #takeFull(): OpenEntry {
    const entry = this.#full.shift()!
    this.#fullBytes -= entry.data!.length
    return entry
  }

  #propose(entry: OpenEntry): Refusal | undefined {
    const { env, replica } = this.#options
    this.#lastBatch = entry.commands.length
    env.metrics.observe('router_entry_commands', this.#lastBatch)
    return replica.propose(entry.data!, outcome => this.#onOutcome(entry, outcome))
  }

  /**
   * Refuses the commands that are not proposed yet. A command is never carried over into another
   * term, because it may depend on the leader state of its own term. They have had no effect, so
   * callers may safely retry.
   */
  end(): void {
    this.#hasEnded = true
    if (this.#open !== undefined) this.#close(this.#open)
    this.#refuseWithdrawn()
    for (let left = this.#full.size; left > 0; left--) this.#fail(this.#takeFull(), 'NO_LEADER')
  }

  #isFull(open: OpenEntry): boolean {
    const { entryCommands, entryBytes } = this.#options.limits
    return open.commands.length >= entryCommands || this.#writer.length >= entryBytes
  }

  /**
   * Decides whether the open entry waits for further commands, and if so schedules a wake-up.
   *
   * Each entry costs CPU time on all replicas, so fewer and larger entries are faster when CPUs are
   * busy. The wait grows with the square of CPU contention, because short waits for a CPU are
   * normal. There is no wait with a single voter, where entries are cheap. There is also no wait
   * when the entry has as many commands as were recently pending at once: probably all callers are
   * then waiting for it, and no further command would arrive.
   */
  #deferForBatching(): boolean {
    if (this.#open === undefined || this.#isFull(this.#open)) return false
    const { env, limits, replica } = this.#options
    const nowMs = env.nowMs()
    if (this.#open.commands.length >= this.#recentPeak(nowMs)) return false
    const scarcity = Math.min(1, env.cpuWait() / scarceShare)
    const waitMs = this.#proposedAtMs + limits.gatherMs * scarcity ** 2 - nowMs
    if (waitMs < shortestWaitMs || replica.status().membership.voters.length === 1) return false
    if (nowMs >= this.#wakesAtMs) {
      this.#wakesAtMs = nowMs + waitMs
      env.flushIn(waitMs)
    }
    return true
  }

  #recentPeak(nowMs: number): number {
    const period = Math.floor(nowMs / peakPeriodMs)
    if (period !== this.#peakPeriod) {
      this.#earlierPeak = period === this.#peakPeriod + 1 ? this.#peak : 0
      this.#peak = 0
      this.#peakPeriod = period
    }
    this.#peak = Math.max(this.#peak, this.#pendingCommands)
    return Math.max(this.#peak, this.#earlierPeak)
  }

  #add(waiting: Waiting): void {
    const open = this.#open!
    const { env } = this.#options
    const { target } = this.#writer
    const number = target[this.#commandAt]!
    this.#isWriting = false
    if (number === unfitNumber) {
      env.log.error('command_exceeds_limit', { command: target[this.#commandAt + 1]! })
      this.#withdraw(open, waiting, 'BAD_PACKET')
    } else if (
      !hasLevel(env.table().table, this.#options.commands.get(number).level ?? oldestLevel)
    ) {
      this.#withdraw(open, waiting, 'FEATURE_DISABLED')
    } else {
      open.commands.push(waiting)
      this.#pendingCommands++
    }
  }

  /** Withdraws the command just written, because a replica would stop when it reached it. */
  #withdraw(open: OpenEntry, waiting: Waiting, code: ErrorCode): void {
    this.#writer.truncate(this.#commandAt)
    if (open.commands.length === 0) this.#open = undefined
    this.#withdrawn.push({ waiting, code })
    this.hasWork = true
  }

  #refuseWithdrawn(): void {
    for (const { waiting, code } of this.#withdrawn.splice(0)) {
      this.#settle(waiting, commandError(code))
    }
  }

  #close(open: OpenEntry): void {
    this.#dropUnfinished()
    this.#open = undefined
    try {
      open.data = finishEntry(this.#writer, open.commands.length, this.#options.timeMs())
    } catch (error) {
      // The time depends on a row.
      this.#options.onError(error)
      for (const waiting of open.commands) this.#withdrawn.push({ waiting, code: 'DATA_DAMAGED' })
      this.#pendingCommands -= open.commands.length
      this.settledCount += open.commands.length
      return
    }
    this.#pendingBytes += open.data.length
    this.#fullBytes += open.data.length
    this.#full.push(open)
  }

  #fail(entry: OpenEntry, code: ErrorCode): void {
    this.#settleAll(
      entry,
      entry.commands.map(() => commandError(code)),
      []
    )
  }

  /** Delivers an entry's results. The replica calls this before it applies the next entry. */
  #onOutcome(entry: OpenEntry, outcome: ProposeOutcome): void {
    if (outcome === 'lost') this.#fail(entry, 'PROPOSAL_DROPPED')
    else this.#settleAll(entry, outcome.results, this.#options.work.ofCommands)
  }

  #settleAll(entry: OpenEntry, results: readonly unknown[], workBytes: readonly number[]): void {
    const { work } = this.#options
    const { commands, data } = entry
    this.#pendingCommands -= commands.length
    this.settledCount += commands.length
    this.#pendingBytes -= data!.length
    assert(results.length === commands.length, 'each command has one result')
    assert(this.#pendingCommands >= 0 && this.#pendingBytes >= 0, 'an entry is settled once')
    for (let i = 0; i < commands.length; i++) {
      work.begin(workBytes[i] ?? 0)
      this.#settle(commands[i]!, results[i])
    }
    work.end()
  }

  #settle(waiting: Waiting, result: unknown): void {
    if (typeof waiting !== 'function') {
      this.#options.settle(waiting.caller, waiting.request, result)
      return
    }
    try {
      waiting(result)
    } catch (error) {
      this.#options.onError(error)
    }
  }
}

export function refusalCode(refusal: Refusal): ErrorCode {
  if (refusal === 'notLeader') return 'NOT_LEADER'
  return refusal === 'overloaded' ? 'OVERLOADED' : 'NO_LEADER'
}
