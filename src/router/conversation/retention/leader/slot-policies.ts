import { milderPolicy, type Policies, policyFor, stricterPolicy } from '@ringset/protocol'
import type { RetentionPolicy } from '@ringset/protocol/packets'
import { slotTotal, tenantOfSlot } from '@ringset/routing-table'
import type { Host } from '#conversation/host.ts'
import type { Term } from '#conversation/term.ts'
import { commit, concurrently, eachPage, propose } from '#kernel/leader/steps.ts'
import type { Steps, Task } from '#kernel/leader/tasks.ts'
import { slotRowKey, slotRowName } from '#kernel/state/rows/row-keys.ts'
import { isLimited } from '../state/retention.ts'
import { retentionCommands } from '../state/retention-commands.ts'
import { Grace } from './grace.ts'

/** Size of the session rows scheduled per command. */
const pageBytes = 32 * 1024
/** The maximum number of slots whose sessions are scheduled concurrently. */
const scansMax = 64
const checkEveryMs = 300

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
export class SlotPolicies implements Task {
  readonly grace: Grace
  readonly #term: Term
  /** Identifies the table and settings that have been applied to all slots. */
  #settled: string | undefined
  /** The table epoch at which the settings arrived if the set had no sessions then, or else -1. */
  #emptyInEpoch = -1

  constructor(term: Term) {
    this.grace = new Grace(term, 'router_pending_policies')
    this.#term = term
  }

  *run(): Steps {
    for (; ; yield checkEveryMs) yield* this.#check()
  }

  *#check(): Steps {
    const { env, machine, rows, setId } = this.#term
    const view = env.table()
    const { epoch, table } = view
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
    const { hasRetention } = machine.tenants.tenancy(rows)
    const wanted = JSON.stringify([epoch, retention, quotaBytes, waits, hasRetention])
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
      else if (!isScheduled && (isLimited(row) || row.hasOwnPolicies || hasRetention))
        unscheduled.push(slot)
    }
    this.grace.hold([...held])
    const countsBytes = quotaBytes > 0 && !machine.storedBytes.isCounting(rows)
    if (changed.length > 0 || countsBytes) {
      const fields = { tableEpoch: epoch, countsBytes, slots: changed }
      yield* propose(this.#term, retentionCommands.slotPolicies, fields)
    } else if (unscheduled.length > 0) yield* scheduleSessions(this.#term, unscheduled)
    else if (isComplete) this.#settled = wanted
  }
}

/** Puts the sessions of these slots into the expiry schedule. It stops after a failure. */
function scheduleSessions(term: Term, slots: readonly number[]): Steps {
  let hasFailed = false
  return concurrently(slots, scansMax, function* (slot) {
    if (hasFailed) return
    const slotEpoch = term.machine.ownership.slotEpoch(term.rows, slot)
    const prefix = slotRowKey(slot, 'session', '')
    const isDone = yield* eachPage(term, prefix, pageBytes, (page, isLast) => {
      const sessions = page.map(([key]) => slotRowName(key).id)
      return commit(term, retentionCommands.scheduleSessions, { slot, slotEpoch, sessions, isLast })
    })
    hasFailed ||= !isDone
  })
}
