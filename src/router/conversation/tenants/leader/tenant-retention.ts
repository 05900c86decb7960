import { escapeUid } from '@ringset/protocol'
import { retentionCommands } from '#conversation/retention/state/retention-commands.ts'
import type { Term } from '#conversation/term.ts'
import { commit, concurrently, eachPage, readPage } from '#kernel/leader/steps.ts'
import { idle, type Steps, type Task } from '#kernel/leader/tasks.ts'
import { rangeOfPrefix, slotRowKey, slotRowName } from '#kernel/state/rows/row-keys.ts'
import { tenantCommands } from '../state/tenant-commands.ts'
import { unscheduledPrefix } from '../state/tenants.ts'

const pageBytes = 32 * 1024
const slotsAtOnce = 16

/**
 * Puts a tenant's sessions into the expiry schedule when it gets a retention policy. It reads only
 * that tenant's rows. `SlotPolicies` covers the slots that arrive later.
 */
export class TenantRetention implements Task {
  /** Whether a tenant may be waiting. */
  hasWork = true
  readonly #term: Term

  constructor(term: Term) {
    this.#term = term
  }

  *run(): Steps {
    const term = this.#term
    while (!this.hasWork) yield idle()
    this.hasWork = false
    if (!term.machine.tenants.tenancy(term.rows).hasRetention) return
    let isDone = true
    yield* eachPage(term, unscheduledPrefix, pageBytes, function* (page) {
      for (const [key] of page)
        if (!(yield* scheduleTenant(term, key.slice(unscheduledPrefix.length)))) isDone = false
    })
    this.hasWork ||= !isDone
  }
}

/** Returns false if it must be repeated. */
function* scheduleTenant(term: Term, prefix: string): Steps<boolean> {
  const { ownership, tenants } = term.machine
  const version = tenants.unscheduledVersion(term.rows, prefix)
  // A sealed slot may stay here, so its commands fail until its move has ended either way.
  const slots = (['owned', 'sealed'] as const).flatMap(one => ownership.slotsIn(term.rows, one))
  let isDone = true
  yield* concurrently(slots, slotsAtOnce, function* (slot) {
    for (const type of ['group', 'p2p'])
      if (isDone && !(yield* schedule(term, slot, `${type}/${escapeUid(prefix)}`))) isDone = false
  })
  return isDone && (yield* commit(term, tenantCommands.tenantScheduled, { prefix, version }))
}

/** Schedules a slot's sessions whose ids begin with `start`. */
function* schedule(term: Term, slot: number, start: string): Steps<boolean> {
  const slotEpoch = term.machine.ownership.slotEpoch(term.rows, slot)
  const range = { ...rangeOfPrefix(slotRowKey(slot, 'session', start)), maxBytes: pageBytes }
  for (;;) {
    const page = yield* readPage(term, range)
    if (page.rows.length === 0) return true
    const sessions = page.rows.map(([key]) => slotRowName(key).id)
    const fields = { slot, slotEpoch, sessions, isLast: false }
    if (!(yield* commit(term, retentionCommands.scheduleSessions, fields))) return false
    if (!page.more) return true
    range.after = page.rows.at(-1)![0]
  }
}
