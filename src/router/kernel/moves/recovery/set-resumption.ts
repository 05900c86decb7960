/*
 * A set that was rolled back resumes in place, with the history that an operator has chosen
 * (docs/internals/lineage.md). The routing table carries that choice to the set:
 *
 * 1. The chosen replica refounds the group. Its first command closes the set, and begins a new era.
 * 2. The other replicas get a snapshot, and are then promoted to voters.
 * 3. The leader makes the sessions agree with those of the other sets: see `SessionRepair`.
 * 4. It opens the set. As after any recovery, the slots are then settled and relisted.
 *
 * Each step is derived from the log and is safe to repeat, so any later leader can continue.
 */

import { ByteWriter } from '@ringset/base/bytes.ts'
import { resumptionOf } from '@ringset/routing-table/lineage.ts'
import { ownersOf } from '@ringset/routing-table/runs.ts'
import { declaredTenants } from '@ringset/routing-table/slot-of.ts'
import { isBehind } from '#kernel/leader/host.ts'
import type { KernelTerm } from '#kernel/leader/term.ts'
import { beginEntry, finishEntry } from '#kernel/state/entries.ts'
import { resumeCommands } from '#kernel/state/fence/resume-commands.ts'
import type { Steps } from '../steps.ts'
import { SessionRepair } from './session-repair.ts'

/** The pause before a failed step is retried. */
const retryMs = 50

export class SetResumption {
  readonly #term: KernelTerm
  /** Whether the table has changed since this replica last checked it for a resumption. */
  #hasNewTable = true
  #repair: Steps | undefined
  #paused: { readonly untilMs: number; readonly resume: () => void } | undefined

  constructor(term: KernelTerm) {
    this.#term = term
  }

  onTable(): void {
    this.#hasNewTable = true
  }

  /** Restarts the repair, whose session-to-slot mapping is now stale. */
  onSplit(): void {
    this.#repair = undefined
    this.#paused = undefined
  }

  /**
   * Refounds the group if the table has chosen this replica. Each replica calls this in its tick.
   */
  followTable(): void {
    if (!this.#hasNewTable) return
    this.#hasNewTable = false
    const { env, setId, replicaId, replica } = this.#term
    const { table } = env.table()
    const request = resumptionOf(table, setId)
    if (table === undefined || request?.replicaId !== replicaId || request.bootId !== env.bootId)
      return
    const { index, epoch } = request
    if (replica.status().lastIndex >= index) return
    const slots = ownersOf(table.runs).flatMap((owner, slot) => (owner === setId ? slot : []))
    const writer = new ByteWriter(4_096)
    beginEntry(writer, table.slotCount, declaredTenants(table), table.splits)
    resumeCommands.resume.write(writer, { index, epoch, era: table.recovery!.era, slots })
    const data = () => finishEntry(writer, 1, env.wallMs())
    const learners = this.#members().all.filter(id => id !== replicaId)
    const done = (): void => env.log.warn('set_resuming', { setId, replicaId, index })
    this.#hasNewTable = !replica.refound({ learners, term: 0, index, keepsTail: true, data }, done)
  }

  /** Takes the next steps. The leader calls this in each tick while the set is `resuming`. */
  advance(nowMs: number): void {
    const paused = this.#paused
    if (paused !== undefined && nowMs >= paused.untilMs) {
      this.#paused = undefined
      paused.resume()
    }
    if (this.#repair !== undefined || isBehind(this.#term) || !this.#restoreVoters()) return
    const repair = new SessionRepair(this.#term, resume => {
      this.#paused = { untilMs: this.#term.env.nowMs() + retryMs, resume }
    }).run()
    const resume = (): void => {
      if (repair === this.#repair) repair.next().value?.(resume)
    }
    this.#repair = repair
    resume()
  }

  /**
   * Promotes the replicas that the table lists as voters, once a majority of them has the chosen
   * history.
   * @returns true when the promotion is complete. The set waits for it, so that it never serves
   *   from a single disk.
   */
  #restoreVoters(): boolean {
    const { replica, replicaId } = this.#term
    const { membership, progress, changing, commit } = replica.status()
    const { all, voters } = this.#members()
    if (changing) return false
    if (membership.voters.length > 1 || voters.every(id => id === replicaId)) return true
    const healed = progress.filter(
      ({ id, match, quarantined, reachable }) =>
        voters.includes(id) && reachable && !quarantined && match >= commit
    )
    if (2 * healed.length > voters.length) {
      replica.changeMembers({ voters, learners: all.filter(id => !voters.includes(id)) })
    }
    return false
  }

  #members(): { all: number[]; voters: number[] } {
    const { env, setId } = this.#term
    const { routers = [] } = env.table().set(setId) ?? {}
    return {
      all: routers.map(({ replicaId }) => replicaId),
      voters: routers.flatMap(({ replicaId, role }) => (role === 'voter' ? replicaId : []))
    }
  }
}
