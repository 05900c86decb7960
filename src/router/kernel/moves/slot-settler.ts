/*
 * The last step of a move in the new set (slot-mover.ts has the overview). A set keeps a *copy* of
 * each session of its users, fed by the session's *home* set. During a move, a home with an older
 * routing table may have sent messages to the old set only. So the settler asks the home of each
 * session for newer messages, through `GapPuller`, and then logs `settle`. The slot is already
 * served meanwhile.
 *
 * Invariant: a home answers only once it routes by a table that names this set. Each message is
 * therefore either covered by the response or sent here later.
 *
 * A large slot takes minutes. So the settler first asks the old set which sessions changed there
 * after the seal, and renews those ahead of the others.
 *
 * The settler also exchanges each session's read cursors with the set of the other member, who may
 * have moved at the same time.
 */

import type { GapPuller, RenewalCaller } from '../leader/channels/gap-puller.ts'
import type { SetCall } from '../leader/set-calls.ts'
import { channelCommands } from '../state/commands/channel-commands.ts'
import { type ArrivalProgress, progressOf } from '../state/moves/arrival-progress.ts'
import { slotPrefix, slotRowName } from '../state/rows/row-keys.ts'
import { slotGroupRows } from '../state/sessions/group-copies.ts'
import { sessionsOfPage } from '../state/sessions/user-index.ts'
import type { ArrivalPorts } from './arrival/arrival.ts'
import { isDone, proposeStep } from './step-proposal.ts'

/** Small, because a gap that a user is waiting for is pulled after the sessions of a page. */
const pageBytes = 4 * 1024
const restMs = 100

/** Brings the copies of one arrived slot up to date, on the leader. */
export class SlotSettler implements RenewalCaller {
  readonly slot: number
  readonly #epoch: number
  readonly #term: ArrivalPorts
  readonly #puller: GapPuller
  /** The row kinds that refer to sessions and have not been fully read yet. */
  readonly #kinds = [slotGroupRows.name, 'user-page']
  /** The last key read for `#kinds[0]`. */
  #after: string | undefined
  /** Requests and proposals in flight. The next page is read when there are none. */
  #open = 0
  /** Sessions whose state is still to be sent to the other member's set. */
  #statesToSend: string[] = []
  /** Where to continue in the old set's write log. Undefined if that is not needed. */
  #late: Pick<ArrivalProgress, 'source' | 'move' | 'log' | 'position'> | undefined
  #isLarge = false
  #lateCall: SetCall | undefined
  #lateAtMs = 0
  #stopped = false
  #busy = false
  #restUntilMs = 0

  /**
   * Begins to settle a slot.
   * @param epoch the slot's ownership epoch.
   */
  constructor(slot: number, epoch: number, term: ArrivalPorts, puller: GapPuller) {
    this.slot = slot
    this.#epoch = epoch
    this.#term = term
    this.#puller = puller
  }

  tick(): void {
    if (this.#late !== undefined && this.#lateCall === undefined) this.#askLate(this.#late)
    if (this.#busy || this.#open > 0 || this.#term.env.nowMs() < this.#restUntilMs) return
    if (this.#statesToSend.length > 0) this.#sendStates()
    else if (this.#kinds.length === 0) this.#settle()
    else this.#read()
  }

  renewed(): void {
    this.#open--
  }

  /** Cancels the requests. Called if the slot moves away before it is settled. */
  stop(): void {
    this.#stopped = true
    this.#puller.withdraw(this)
    this.#term.calls.cancel(this.#lateCall)
  }

  /** The pages do not wait for this request, because the old set may have failed. */
  #askLate(late: Pick<ArrivalProgress, 'source' | 'move' | 'log' | 'position'>): void {
    const { env, calls } = this.#term
    if (env.nowMs() < this.#lateAtMs) return
    this.#lateAtMs = env.nowMs() + restMs
    const { slot } = this
    const { source, move, log, position } = late
    const request = { slot, epoch: move, after: '', ranges: [], cursor: { log, position } }
    this.#lateCall = calls.send(
      source,
      'SLOT_READ',
      { ...request, part: 'late' },
      { slot },
      result => {
        this.#lateCall = undefined
        if (typeof result === 'string') return
        const { rows, changes } = result
        for (const { key } of rows) this.#renew(slotRowName(key).id)
        this.#late = changes?.backlog ? { ...late, ...changes.cursor } : undefined
      }
    )
  }

  #read(): void {
    this.#busy = true
    const prefix = `${slotPrefix(this.slot)}/${this.#kinds[0]}`
    const range = { after: this.#after ?? `${prefix}/`, before: `${prefix}0`, maxBytes: pageBytes }
    this.#term.readRows(range, ({ rows, more }) => {
      this.#busy = false
      if (this.#stopped) return
      for (const [key, value] of rows) {
        const { kind, id } = slotRowName(key)
        const sessions = kind === slotGroupRows.name ? [id] : sessionsOfPage(value)
        for (const session of sessions) this.#renew(session)
      }
      this.#sendStates()
      this.#after = more ? (rows.at(-1)?.[0] ?? this.#after) : undefined
      if (!more) this.#kinds.shift()
      else if (!this.#isLarge) {
        const { machine, rows } = this.#term
        this.#isLarge = true
        this.#late = progressOf(rows, this.slot, machine.ownership.move(rows, this.slot))
      }
    })
  }

  #renew(session: string): void {
    this.#open++
    this.#statesToSend.push(session)
    this.#puller.renew(session, this)
  }

  /** Sends session states to the other members' sets. A set replies if it has a newer state. */
  #sendStates(): void {
    const { proposals, routes } = this.#term
    const sessions = this.#statesToSend
    this.#statesToSend = []
    for (const session of sessions) {
      const { slot, localMembers, targetSets } = routes.route(session)
      if (targetSets.length === 0) continue
      const writer = proposals.open()
      if (writer === undefined) {
        this.#statesToSend.push(session)
        continue
      }
      channelCommands.redirect.write(writer, { slot, session, msgid: 0, localMembers, targetSets })
      this.#open++
      proposals.own(result => {
        this.#open--
        if (!isDone(result)) this.#statesToSend.push(session)
      })
    }
  }

  #settle(): void {
    const step = { step: 'settle', slots: [this.slot], move: 0, epoch: this.#epoch } as const
    this.#busy = proposeStep(this.#term, step, () => {
      this.#busy = false
      this.#restUntilMs = this.#term.env.nowMs() + restMs
    })
  }
}
