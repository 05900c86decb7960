import { restMs } from '@ringset/base/collections/tick-list.ts'
import type { RetentionPolicy } from '@ringset/protocol/packets/retention-kinds.ts'
import {
  milderPolicy,
  type Policies,
  policyFor,
  stricterPolicy
} from '@ringset/protocol/stricter-limits.ts'
import { tenantOfSlot } from '@ringset/routing-table/placements.ts'
import { slotTotal } from '@ringset/routing-table/slot-of.ts'
import type { Host } from '#conversation/host.ts'
import type { Term } from '#conversation/term.ts'
import { isCommandError } from '#kernel/state/commands/command.ts'
import { slotPrefix, slotRowName } from '#kernel/state/rows/row-keys.ts'
import { isLimited } from '../state/retention.ts'
import { retentionCommands } from '../state/retention-commands.ts'
import { Grace } from './grace.ts'

/** Size of the session rows scheduled per command. */
const pageBytes = 32 * 1024
/** The maximum number of slots whose sessions are scheduled concurrently. */
const scansMax = 64
const checkEveryMs = 250

function tenantOf({ env }: Host, slot: number): string | undefined {
  const { table } = env.table()
  return table && tenantOfSlot(table, slot)?.id
}

/** Returns the policy that a slot's sessions inherit from the settings. */
export function inheritedPolicy(
  host: Host,
  { retention }: { readonly retention: Policies },
  slot: number
): RetentionPolicy {
  return policyFor(retention, tenantOf(host, slot))
}

/**
 * Writes the retention settings into the slots of this set. A slot's sessions are visited only when
 * its policy has changed, or when it has arrived here.
 */
export class SlotPolicies {
  readonly grace: Grace
  readonly #term: Term
  /** Identifies the table and settings that have been applied to all slots. */
  #settled: string | undefined
  #checkAtMs = 0
  /** The table epoch at which the settings arrived if the set had no sessions then, or else -1. */
  #emptyInEpoch = -1
  /** The number of commands and scans in progress. They always complete, even if the term ends. */
  #open = 0

  constructor(term: Term) {
    this.grace = new Grace(term.env, term.limits, 'router_pending_policies')
    this.#term = term
  }

  tick(): number {
    this.#checkIfDue()
    return restMs
  }

  #checkIfDue(): void {
    const { env, machine, rows, setId } = this.#term
    const view = env.table()
    const { epoch, table } = view
    if (this.#open > 0 || env.nowMs() < this.#checkAtMs) return
    this.#checkAtMs = env.nowMs() + checkEveryMs
    const { retention, storedBytesPerUser: quotaBytes } = this.#term.limits
    if (table === undefined || slotTotal(table) > slotTotal(machine.ownership.space(rows))) return
    if (
      this.grace.want([
        retention.maxAgeMs,
        retention.maxCount,
        retention.tenants,
        retention.archiveRemoved,
        // Adding or removing a tenant changes the policy of its users.
        retention.tenants.map(({ tenant }) => table.tenants.some(({ id }) => id === tenant))
      ])
    ) {
      this.#emptyInEpoch = machine.counters.get(rows).sessions === 0 ? epoch : -1
    }
    // The grace period also applies with an archive, because archived messages are not delivered to
    // devices that were offline.
    const waits = this.grace.leftMs > 0
    const wanted = JSON.stringify([epoch, retention, quotaBytes, waits])
    if (wanted === this.#settled) return
    const held = new Set<string>()
    const changed: ({ slot: number } & RetentionPolicy)[] = []
    const unscheduled: number[] = []
    let isComplete = true
    for (let slot = 0; slot < slotTotal(table); slot++) {
      if (view.owner(slot)?.setId !== setId) continue
      if (machine.ownership.state(rows, slot) !== 'owned') {
        isComplete = false
        continue
      }
      const row = machine.retention.ofSlot(rows, slot)
      let policy = inheritedPolicy(this.#term, this.#term.limits, slot)
      // The policy used to archive messages. Deleting them is a new policy, with a grace period.
      if (this.#term.lacksArchive() && machine.retention.archiveUse(rows, slot).isUsed) {
        policy = { maxAgeMs: 0, maxCount: 0 }
      }
      if (waits && machine.ownership.slotEpoch(rows, slot) > this.#emptyInEpoch) {
        for (const what of stricterPolicy(row, policy, tenantOf(this.#term, slot))) held.add(what)
        policy = milderPolicy(row, policy)
      }
      const differs = row.maxAgeMs !== policy.maxAgeMs || row.maxCount !== policy.maxCount
      const isScheduled = row.scheduledIn === machine.ownership.slotEpoch(rows, slot) + 1
      if (differs && row.tableEpoch <= epoch) changed.push({ slot, ...policy })
      else if (!isScheduled && (isLimited(row) || row.hasOwnPolicies)) unscheduled.push(slot)
    }
    this.grace.hold([...held])
    const countsBytes = quotaBytes > 0 && !machine.storedBytes.isCounting(rows)
    if (changed.length > 0 || countsBytes) {
      const writer = this.#term.proposals.open()
      if (writer === undefined) return
      retentionCommands.slotPolicies.write(writer, {
        tableEpoch: epoch,
        countsBytes,
        slots: changed
      })
      this.#open++
      this.#term.proposals.own(() => this.#open--)
    } else if (unscheduled.length > 0) {
      for (let i = 0; i < scansMax; i++) this.#scanNext(unscheduled)
    } else if (isComplete) this.#settled = wanted
  }

  #scanNext(slots: number[]): void {
    const slot = slots.pop()
    if (slot === undefined) return
    const { machine, rows } = this.#term
    const owned = { slot, slotEpoch: machine.ownership.slotEpoch(rows, slot) }
    this.#open++
    this.#scan(owned, `${slotPrefix(slot)}/session/`, isDone => {
      this.#open--
      if (isDone) this.#scanNext(slots)
    })
  }

  #scan(
    owned: { slot: number; slotEpoch: number },
    after: string,
    done: (isDone: boolean) => void
  ): void {
    const { env, readRows, replica } = this.#term
    const term = replica.term()
    const before = `${slotPrefix(owned.slot)}/session0`
    readRows({ after, before, maxBytes: pageBytes }, ({ rows, more }) => {
      const leads = replica.leading() && replica.term() === term
      const writer = leads ? this.#term.proposals.open() : undefined
      if (writer === undefined) return done(false)
      const sessions = rows.map(([key]) => slotRowName(key).id)
      retentionCommands.scheduleSessions.write(writer, { ...owned, sessions, isLast: !more })
      this.#term.proposals.own(result => {
        if (isCommandError(result) || !more) done(!isCommandError(result))
        else this.#scan(owned, rows.at(-1)![0], done)
      })
      env.flushIn(0)
    })
  }
}
