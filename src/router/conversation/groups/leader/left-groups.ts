import { getOrInsert, restMs } from '@ringset/base/collections'
import type { Term } from '#conversation/term.ts'
import { groupCommands } from '../state/group-commands.ts'
import type { GroupRef } from '../state/groups.ts'

/** The maximum groups recorded per tick. The rest are handled when a read finds them again. */
const notedMax = 1_024

/** Lazily removes groups from a user's index when a read finds that the user has left them. */
export class LeftGroups {
  readonly workKind = 'sweep'
  readonly #term: Term
  /** The groups to remove, by user. */
  readonly #noted = new Map<string, GroupRef[]>()
  #count = 0

  constructor(term: Term) {
    this.#term = term
  }

  /** Records that a user of this set is not a member of a group in the user's index. */
  note(uid: string, session: string): void {
    const { env, machine, rows } = this.#term
    if (this.#count >= notedMax) return
    if (machine.users.isMarkedLeft(rows, env.table().slotOf(uid), uid, session)) return
    getOrInsert(this.#noted, uid, () => []).push({
      slot: this.#term.routes.homeSlot(session),
      session
    })
    this.#count++
  }

  tick(): number {
    const { env, machine, proposals, rows } = this.#term
    for (const [uid, left] of this.#noted) {
      const slot = env.table().slotOf(uid)
      const slotEpoch = machine.ownership.slotEpoch(rows, slot)
      if (!proposals.propose(groupCommands.markLeftGroups, { slot, slotEpoch, uid, left })) break
    }
    this.#noted.clear()
    this.#count = 0
    return restMs
  }
}
