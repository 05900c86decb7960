import { restMs } from '@ringset/base/collections/tick-list.ts'
import { isGroup } from '@ringset/protocol/session.ts'
import type { LastRecovery } from '@ringset/routing-table/table.ts'
import { isPresent } from '#conversation/groups/state/member.ts'
import type { Term } from '#conversation/term.ts'
import { channelCommands } from '#kernel/state/commands/channel-commands.ts'
import type { FieldsOf } from '#kernel/state/commands/command.ts'
import { isCommandError } from '#kernel/state/commands/command.ts'
import { recoveryCommands } from '#kernel/state/commands/recovery-commands.ts'
import { type SlotRowName, slotPrefix, slotRowName } from '#kernel/state/rows/row-keys.ts'
import { restrictionOwner, rowOwners } from '#kernel/state/rows/row-owners.ts'
import { introductionId } from '#kernel/state/sessions/group-copies.ts'
import type { RestrictionTask } from '../state/restriction-tasks.ts'

const pageBytes = 16 * 1024
/** Maximum commands in flight, and members examined per tick. */
const commandsMax = 256
const stepsMax = 2_000

type Redirection = FieldsOf<typeof channelCommands.redirect>
type Step = Redirection | RestrictionTask

/** The progress of one pass over all sessions. It restarts with each leader. */
interface Visit {
  readonly recovery: LastRecovery
  /** The key prefixes that remain to be read, and the last key read under the first prefix. */
  readonly prefixes: string[]
  after: string | undefined
  /** The commands for the current page. A step that needs no command yields undefined. */
  page: Iterator<Step | undefined, void>
  readonly retries: Step[]
  /** Reads and commands in flight. */
  open: number
}

/**
 * Repairs users' conversation lists after the recovery of a lost set. The surviving replica may not
 * know the newest conversations of its users, and their new set fetches only those in each user's
 * index. So after each recovery, every set visits the sessions whose home it is, and announces them
 * again to the sets of the affected members. It also sends its users' blocks and cleared
 * histories again to the recovered slots that enforce them.
 */
export class Relisting {
  readonly #term: Term
  #visit: Visit | undefined

  constructor(term: Term) {
    this.#term = term
  }

  onSplit(): void {
    this.#visit = undefined
  }

  tick(): number {
    const recovery = this.#dueRecovery()
    if (recovery === undefined) {
      this.#visit = undefined
      return restMs
    }
    if (this.#visit?.recovery.era !== recovery.era) {
      const { machine, rows } = this.#term
      const slots = machine.ownership.slotsIn(rows, 'owned')
      const prefixes = ['session', 'settings'].flatMap(kind =>
        slots.map(slot => `${slotPrefix(slot)}/${kind}`)
      )
      this.#visit = {
        recovery,
        prefixes,
        after: undefined,
        page: [].values(),
        retries: [],
        open: 0
      }
    }
    this.#advance(this.#visit)
    return 0
  }

  /**
   * The recovery that still needs a relisting pass, once all slots of the lost set have arrived.
   */
  #dueRecovery(): LastRecovery | undefined {
    const { env, machine, rows } = this.#term
    const { recovery, sets = [] } = env.table().table ?? {}
    if (recovery === undefined || recovery.era <= machine.history.relistedEra(rows))
      return undefined
    const isArriving = machine.ownership.count(rows, 'imported') > 0 && this.#visit === undefined
    return isArriving || sets.some(({ state }) => state === 'lost') ? undefined : recovery
  }

  #advance(visit: Visit): void {
    for (const retry of visit.retries.splice(0)) this.#take(visit, retry)
    for (let steps = 0; steps < stepsMax; steps++) {
      if (visit.open + visit.retries.length >= commandsMax) return
      const { done, value } = visit.page.next()
      if (value !== undefined) this.#take(visit, value)
      if (!done) continue
      if (visit.open + visit.retries.length > 0) return
      if (visit.prefixes.length > 0) this.#read(visit)
      else this.#finish(visit)
      return
    }
  }

  #read(visit: Visit): void {
    const prefix = visit.prefixes[0]!
    const range = { after: visit.after ?? `${prefix}/`, before: `${prefix}0`, maxBytes: pageBytes }
    visit.open++
    this.#term.readRows(range, ({ rows, more }) => {
      visit.open--
      visit.page = this.#steps(
        rows.map(([key]) => slotRowName(key)),
        visit.recovery
      )
      visit.after = more ? (rows.at(-1)?.[0] ?? visit.after) : undefined
      if (!more) visit.prefixes.shift()
      if (visit === this.#visit && rows.length === 0) this.#advance(visit)
    })
  }

  *#steps(found: readonly SlotRowName[], recovery: LastRecovery) {
    const { routes } = this.#term
    const { env, machine, rows } = this.#term
    // The table records only the latest recovery's epoch, and this set may have missed earlier
    // recoveries.
    const epoch = recovery.era > machine.history.relistedEra(rows) + 1 ? 0 : recovery.epoch
    const hasMoved = (uid: string): boolean =>
      env.table().owner(env.table().slotOf(uid))!.slotEpoch > epoch
    const to = (session: string, msgid: number): Redirection => {
      const { slot, localMembers, targetSets } = routes.ofItem(session)
      return { slot, session, msgid, localMembers, targetSets }
    }
    for (const { kind, id: session, slot: userSlot } of found) {
      if (kind === 'settings') {
        const uid = rowOwners.member.nameOf(session)
        const task = { slot: userSlot, uid, session: session.slice(0, -uid.length - 1) }
        yield hasMoved(restrictionOwner(task.session, uid)) ? task : undefined
        continue
      }
      const { slot, members } = routes.route(session)
      const row = machine.sessions.get(rows, slot, session)
      // A recovered home has lost its outbox, and may have taken the session from a copy.
      const isRecovered = env.table().owner(slot)!.slotEpoch > epoch
      if (!isGroup(session)) {
        yield row.latest > 0 && (isRecovered || members.some(hasMoved))
          ? to(session, row.latest)
          : undefined
        continue
      }
      for (const member of [...machine.groups.members(rows, row)]) {
        const isDue = isPresent(member) && (isRecovered || hasMoved(member.uid))
        yield isDue ? to(introductionId({ uid: member.uid, session }), 0) : undefined
      }
    }
  }

  #take(visit: Visit, step: Step): void {
    if ('uid' in step) this.#restrict(visit, step)
    else this.#propose(visit, step)
  }

  #restrict(visit: Visit, task: RestrictionTask): void {
    const { env, calls, machine, rows } = this.#term
    const settings = machine.settings.of(rows, task, task.session)
    if (settings === undefined) return
    const slot = env.table().slotOf(restrictionOwner(task.session, task.uid))
    const { setId, slotEpoch } = env.table().owner(slot)!
    const [{ uid, session }, { version, blocked, clearedTo }] = [task, settings]
    const restriction = { uid, session, version, blocked, clearedTo }
    const call = calls.send(setId, 'RESTRICT', restriction, { slot, slotEpoch }, result => {
      visit.open--
      if (typeof result === 'string') visit.retries.push(task)
    })
    if (call === undefined) visit.retries.push(task)
    else visit.open++
  }

  #propose(visit: Visit, redirection: Redirection): void {
    const { proposals } = this.#term
    // If the slot has moved away during the pass, the session's next message will list it.
    if (this.#term.machine.ownership.state(this.#term.rows, redirection.slot) !== 'owned') return
    const writer = proposals.open()
    if (writer === undefined) {
      visit.retries.push(redirection)
      return
    }
    channelCommands.redirect.write(writer, redirection)
    visit.open++
    proposals.own(result => {
      visit.open--
      if (!isCommandError(result) && (result as { done: boolean }).done) return
      const { slot, localMembers, targetSets } = this.#term.routes.ofItem(redirection.session)
      visit.retries.push({ ...redirection, slot, localMembers, targetSets })
    })
  }

  #finish(visit: Visit): void {
    const { proposals } = this.#term
    const writer = proposals.open()
    if (writer === undefined) return
    recoveryCommands.relisted.write(writer, { era: visit.recovery.era })
    visit.open++
    proposals.own(() => {
      visit.open--
    })
  }
}
