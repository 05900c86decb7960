import type { RoleEnv } from '@ringset/protocol'
import type { SetStats } from '@ringset/protocol/features'
import { measureDeletion } from '#conversation/retention/leader/deletion-extent.ts'
import { leaderRules } from './conversation/conversation.ts'
import type { Host } from './conversation/host.ts'
import { BaseReaders } from './conversation/retention/leader/base-readers.ts'
import { DeletionClock } from './conversation/retention/leader/deletion-clock.ts'
import type {
  DeletionExtent,
  DeletionLimits
} from './conversation/retention/leader/deletion-extent.ts'
import type { PendingDeletion } from './conversation/retention/leader/grace.ts'
import type { MachineListener } from './conversation/router-state.ts'
import { KernelRole } from './kernel/kernel-role.ts'
import { historyReport, unreadHistory } from './kernel/leader/fence/history-report.ts'
import type { KernelHost } from './kernel/leader/host.ts'
import { SlotLoads } from './kernel/leader/slot-loads.ts'
import type { Leader } from './kernel/module.ts'
import type { SlotContents } from './kernel/moves/batches/slot-scan.ts'
import { scanSlots } from './kernel/moves/batches/slot-scan.ts'
import type { MovingSessions } from './kernel/moves/session-sample.ts'
import { sampleSessions } from './kernel/moves/session-sample.ts'
import type { HeldSlots } from './kernel/moves/slot-holds.ts'
import type { SlotArrival } from './kernel/moves/slot-mover.ts'
import type { ArchiveHealth } from './modules/journal/leader/archive-watch.ts'
import type { SinkStatus } from './modules/journal/leader/event-source.ts'
import type { FullTerm, ModuleSettings } from './modules.ts'
import { declarations } from './modules.ts'
import { commandTable, RouterMachine } from './router-machine.ts'
import type { RouterOptions, RouterStatus } from './router-options.ts'

/**
 * A replica of a set's router group: see docs/architecture.md. `KernelRole` runs it. This class
 * adds the conversation and the modules, and reports their state to the process.
 */
export class Router extends KernelRole<FullTerm> {
  readonly loads: SlotLoads
  readonly #counts: { messages: number }

  constructor(env: RoleEnv, options: RouterOptions) {
    const { transferLeaseMs, archive, notifications, searchFiles } = options
    const machine = new RouterMachine({}, options.cacheBytes)
    const loads = new SlotLoads()
    const counts = { messages: 0 }
    const meter = ({ isLeading }: FullTerm): Leader<MachineListener> => ({
      on: {
        appended(row) {
          counts.messages++
          if (isLeading) loads.count(row.slot)
        },
        accepted() {
          if (isLeading) env.metrics.count('router_accepted_messages_total')
        }
      }
    })
    super(env, options, {
      machine,
      commands: commandTable,
      modules: [...declarations, { leader: meter }],
      leaderRules,
      extendHost: (host): Omit<Host, keyof KernelHost> & ModuleSettings => ({
        transferLeaseMs,
        archive,
        lacksArchive: () => archive === undefined && !host.limits.retention.archiveRemoved,
        baseReaders: new BaseReaders(env),
        clock: new DeletionClock({ ...host, machine }),
        eventOptions: options.events ?? { keepMs: 0, backlogMs: 0, sinks: [] },
        notifications,
        searchFiles
      })
    })
    this.loads = loads
    this.#counts = counts
  }

  /** See `RouterMachine.appliedAtMs`. */
  appliedAtMs(): number | undefined {
    return this.term.machine.appliedAtMs
  }

  history(): ReturnType<typeof historyReport> {
    return this.term.damage.run(() => historyReport(this.term, this.term.fence)) ?? unreadHistory
  }

  /** The state of the sinks; empty unless this replica leads. */
  sinks(): SinkStatus[] {
    const { isLeading, damage, events } = this.term
    return isLeading ? (damage.run(() => events.status()) ?? []) : []
  }

  /** The gateways through which users count as online; empty unless this replica leads. */
  gatewayLeases(): { transfer: string; connections: number | undefined }[] {
    return this.term.damage.run(() => this.term.leases.list()) ?? []
  }

  /** Returns the source of the daily statistics. Its methods read the current values. */
  figures(): SetStats {
    const { damage, machine, rows } = this.term
    return {
      counts: partition => machine.dailyCounts.of(rows, partition),
      activeUsers: partition => this.term.activeUsers.of(partition),
      fileBytes: partition => damage.run(() => machine.records.fileBytes.of(rows, partition)) ?? 0,
      changedTenants: this.term.activeUsers.changedTenants,
      gateways: () => this.term.leases.reports()
    }
  }

  /** Reports what is delaying deletions. The report is empty unless this replica is the leader. */
  deletions(): { pendingDeletions: PendingDeletion[]; clockAheadMs: number } {
    const { clock, journalLimits, policies } = this.term
    const pendingDeletions = [...policies.grace.pending, ...journalLimits.grace.pending]
    return { pendingDeletions, clockAheadMs: clock.aheadMs }
  }

  measureDeletion(limits: DeletionLimits, done: (extent: DeletionExtent) => void): void {
    this.term.damage.run(() => measureDeletion(this.term, limits, done))
  }

  /** Measures a subset of the given slots. Slots that this set does not hold are skipped. */
  measureSlots(slots: readonly number[], done: (found: readonly SlotContents[]) => void): void {
    const { machine, rows } = this.term
    const isHere = (slot: number): boolean =>
      ['owned', 'sealed'].includes(machine.ownership.state(rows, slot))
    this.term.damage.run(() => scanSlots(this.term, slots.filter(isHere), done))
  }

  /** Estimates the conversations that would move with a slot. */
  measureSessions(slot: number, done: (found: MovingSessions) => void): void {
    this.term.damage.run(() => sampleSessions(this.term, slot, done))
  }

  arrivals(slots: readonly number[]): SlotArrival[] {
    return this.term.damage.run(() => this.term.mover.arrivals(slots)) ?? []
  }

  /** The slots that cannot leave this set. Empty unless this replica is the leader. */
  heldSlots(): HeldSlots[] {
    return this.term.mover.holds.list()
  }

  /** The health of the archive; undefined unless this replica leads, and the set has an archive. */
  archive(): ArchiveHealth | undefined {
    return this.term.isLeading ? this.term.archiveWatch.health() : undefined
  }

  /** The size of the search index's segments. */
  searchIndex(): { memoryBytes: number; diskBytes: number } {
    const { memoryBytes, diskBytes } = this.term.searchIndex.store
    return { memoryBytes, diskBytes }
  }

  /** What a damaged row hides is reported as empty. The replica's status shows the damage. */
  status(): RouterStatus {
    const { commit, applied, quarantined } = this.term.replica.status()
    const rows = this.storedRows
    const { damage, machine, sender } = this.term
    const { ownership } = machine
    const { users = 0, sessions = 0 } = damage.run(() => machine.counters.get(rows)) ?? {}
    return {
      setId: this.term.setId,
      replicaId: this.term.replicaId,
      leading: this.term.replica.leading(),
      leader: this.term.replica.leader(),
      term: this.term.replica.term(),
      commit,
      applied,
      quarantined,
      slots: damage.run(() => ownership.count(rows, 'owned')) ?? 0,
      leaving: damage.run(() => ownership.count(rows, 'gone')) ?? 0,
      routeEpoch: damage.run(() => ownership.routeEpoch(rows)) ?? 0,
      users,
      sessions,
      messages: this.#counts.messages,
      connections: this.term.leases.connections,
      pendingCommands: this.term.appends.waiting + this.term.proposals.pending,
      lastEntryCommands: this.term.proposals.lastBatch,
      fence: damage.run(() => machine.history.fence(rows)),
      outboxes: damage.run(() => sender.depths()) ?? []
    }
  }
}
