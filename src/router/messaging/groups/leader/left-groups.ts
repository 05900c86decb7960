import { getOrInsert } from '@ringset/base/collections/lookup.ts'
import { restMs } from '@ringset/base/collections/tick-list.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import { writeCommand } from '#state/commands.ts'
import type { GroupRef } from '../state/groups.ts'

/** The maximum groups recorded per tick. The rest are handled when a read finds them again. */
const notedMax = 1_024

/** Lazily removes groups from a user's index when a read finds that the user has left them. */
export class LeftGroups {
  readonly workKind = 'sweep'
  readonly #ports: SharedPorts
  /** The groups to remove, by user. */
  readonly #noted = new Map<string, GroupRef[]>()
  #count = 0

  constructor(ports: SharedPorts) {
    this.#ports = ports
  }

  onLeadership(): void {
    this.#clear()
  }

  /** Records that a user of this set is not a member of a group in the user's index. */
  note(uid: string, session: string): void {
    const { env, machine, rows } = this.#ports.parts
    if (this.#count >= notedMax) return
    if (machine.users.isMarkedLeft(rows, env.table().slotOf(uid), uid, session)) return
    getOrInsert(this.#noted, uid, () => []).push({
      slot: this.#ports.routes.homeSlot(session),
      session
    })
    this.#count++
  }

  tick(): number {
    this.#markNoted()
    return restMs
  }

  #markNoted(): void {
    if (this.#count === 0) return
    const { env, machine, rows } = this.#ports.parts
    for (const [uid, left] of this.#noted) {
      const writer = this.#ports.proposals.open()
      if (writer === undefined) break
      const slot = env.table().slotOf(uid)
      const slotEpoch = machine.ownership.slotEpoch(rows, slot)
      writeCommand(writer, 'markLeftGroups', { slot, slotEpoch, uid, left })
      this.#ports.proposals.own(() => {})
    }
    this.#clear()
  }

  #clear(): void {
    this.#noted.clear()
    this.#count = 0
  }
}
