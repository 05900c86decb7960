import { RingsetError } from '@ringset/base/errors.ts'
import { isKnownSetting } from '@ringset/protocol/group-settings.ts'
import type { GroupChange, SettingsPatch } from '@ringset/protocol/packets/group-layouts.ts'
import { groupLimits } from '@ringset/protocol/packets/group-layouts.ts'
import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import type { Packet } from '@ringset/protocol/packets/packet.ts'
import { checkUid, isGroup, parseSession } from '@ringset/protocol/session.ts'
import { isClosedTo } from '@ringset/routing-table/access/access-rules.ts'
import { hasDeactivated } from '#conversation/messages/leader/append-check.ts'
import type { Term } from '#conversation/term.ts'
import type { Proposals } from '#kernel/leader/proposals.ts'
import type { SessionRoutes } from '#kernel/leader/session-routes.ts'
import type { RouterLimits } from '#kernel/limits.ts'
import type { AppendRouting } from '#kernel/state/commands/append.ts'
import type { FieldsOf } from '#kernel/state/commands/command.ts'
import { commandError, isCommandError } from '#kernel/state/commands/command.ts'
import type { SlotPlace } from '../state/group-commands.ts'
import { groupCommands } from '../state/group-commands.ts'
import type { Creator } from '../state/group-records.ts'
import type { GroupRef } from '../state/groups.ts'
import { MemberSlots } from './member-slots.ts'
import { prepareChange } from './prepare-change.ts'

type Settle = (result: unknown, changed: boolean) => void

/** A group's commands that have been proposed but not yet applied. */
interface Unapplied {
  commands: number
  /** The users that these commands may add. */
  readonly uids: Set<string>
  introducing: boolean
}

/**
 * Proposes changes to the groups homed in this set, and routes their messages. Every proposal
 * callback runs exactly once, so no state outlives a term.
 */
export class GroupRequests {
  hasWork = false
  readonly memberSlots: MemberSlots
  readonly #term: Term
  readonly #proposals: Proposals
  readonly #limits: RouterLimits
  readonly #unapplied = new Map<string, Unapplied>()
  /** Changes whose preparation is paused. Each turn resumes one change. */
  readonly #paused: (() => void)[] = []

  constructor(term: Term, proposals: Proposals, limits: RouterLimits) {
    this.memberSlots = new MemberSlots(term)
    this.#limits = limits
    this.#term = term
    this.#proposals = proposals
  }

  resume(): boolean {
    this.#paused.shift()?.()
    this.hasWork = this.#paused.length > 0
    return true
  }

  /**
   * The other sets that need the next message of a group. May propose a command, so it must be
   * called before the message is written.
   */
  targetSets(group: GroupRef, slotEpoch: number): string[] {
    const { env, machine, rows, setId } = this.#term
    const table = env.table()
    const { introducedEpoch } = machine.groups.home(rows, group)
    const sets = new Set<string>()
    const moved: number[] = []
    for (const slot of this.memberSlots.of(group)) {
      const owner = table.owner(slot)!
      sets.add(owner.setId)
      if (owner.slotEpoch > introducedEpoch) moved.push(slot)
    }
    for (const uid of this.#unapplied.get(group.session)?.uids ?? []) {
      sets.add(table.owner(table.slotOf(uid))!.setId)
    }
    if (moved.length > 0) this.#introduceAgain(group, slotEpoch, moved)
    sets.delete(setId)
    return [...sets]
  }

  /**
   * Returns the routing for the next message in a group or direct session. Same calling rules as
   * `targetSets`.
   */
  routing(routes: SessionRoutes, at: GroupRef & { readonly slotEpoch: number }): AppendRouting {
    if (isGroup(at.session))
      return { localMembers: 0, targetSets: this.targetSets(at, at.slotEpoch) }
    const { localMembers, targetSets } = routes.route(at.session)
    return { localMembers, targetSets }
  }

  /** Whether the group has no changes in flight. */
  isSettled(session: string): boolean {
    return !this.#unapplied.has(session)
  }

  /**
   * Proposes a group change.
   * @param settle receives the result of the command, or a refusal. It is not called if the term
   *   ends first.
   */
  propose(request: Packet<'GROUP_CHANGE'>, caller: Creator, settle: Settle): void {
    const { session, change } = request.payload
    const { table } = this.#term.env.table()
    // After a recovery, the group may still hold an invitation that was revoked.
    if (change.action === 'join' && isClosedTo(table, parseSession(session).routingKey)) {
      settle(commandError('SET_UNAVAILABLE'), false)
      return
    }
    const steps = prepareChange(this.#term, request, caller, later => {
      this.#paused.push(later)
      this.hasWork = true
      this.#term.env.flushIn(0)
    })
    const resume = (): void => {
      proceed()
      this.#term.env.flushIn(0)
    }
    const proceed = (): void => {
      const { done, value } = steps.next()
      if (!done) value(resume)
      else if (typeof value === 'string') settle(commandError(value), false)
      else {
        const prepared = { ...request, payload: { ...request.payload, change: value } }
        if (!this.#log(prepared, caller, settle)) settle(commandError('OVERLOADED'), false)
      }
    }
    proceed()
  }

  /**
   * Adds the command of a prepared change to the next entry.
   * @returns false if the log has no room.
   */
  #log(request: Packet<'GROUP_CHANGE'>, caller: Creator, settle: Settle): boolean {
    const { env } = this.#term
    const { slot, slotEpoch, payload } = request
    const { session } = payload
    const slots = new Set(joiningUsers(payload).map(uid => env.table().slotOf(uid)))
    const unapplied = this.#begin(session)
    for (const uid of joiningUsers(payload)) unapplied.uids.add(uid)
    const targetSets = this.targetSets({ slot, session }, slotEpoch)
    const writer = this.#proposals.open()
    if (writer === undefined) {
      this.#end(session, unapplied)
      return false
    }
    const routing = { slot, slotEpoch, targetSets, ...this.#placement(slots) }
    const sizes = { membersMax: groupLimits.members, largeAbove: this.#limits.largeGroupAbove }
    const fields = { ...routing, ...payload, ...sizes, keysMax: this.#limits.idempotencyKeys }
    groupCommands.attributedGroupChange.write(writer, { ...fields, caller })
    this.#proposals.own(result => {
      this.#end(session, unapplied)
      const changed = !isCommandError(result) && (result as { changed: boolean }).changed
      if (changed && payload.change.action === 'create') env.metrics.count('groups_created_total')
      settle(result, changed)
    })
    return true
  }

  #introduceAgain({ slot, session }: GroupRef, slotEpoch: number, moved: readonly number[]): void {
    if (this.#unapplied.get(session)?.introducing === true) return
    this.#introduceFrom({ slot, slotEpoch, session, ...this.#placement(moved) }, 0)
  }

  /**
   * Reintroduces a large group's members in sequential steps. If a step fails, the group's next
   * message restarts the process.
   */
  #introduceFrom(command: FieldsOf<typeof groupCommands.introduceAgain>, from: number): void {
    const { env, machine, rows } = this.#term
    // After a split, the command's owner list is missing the new slots.
    const isOutdated = env.table().table!.splits?.some(({ epoch }) => epoch > command.epoch)
    const writer = isOutdated ? undefined : this.#proposals.open()
    if (writer === undefined) return
    if (machine.groups.info(rows, command).isLarge) {
      groupCommands.introduceSome.write(writer, { ...command, from })
    } else groupCommands.introduceAgain.write(writer, command)
    const unapplied = this.#begin(command.session)
    unapplied.introducing = true
    this.#proposals.own(result => {
      unapplied.introducing = false
      this.#end(command.session, unapplied)
      const { next } = result as { next?: number }
      if (next === undefined) return
      this.#introduceFrom(command, next)
      env.flushIn(0)
    })
  }

  #placement(slots: Iterable<number>): { epoch: number; owners: SlotPlace[] } {
    const table = this.#term.env.table()
    const owners = [...slots].map(slot => {
      const { setId } = table.owner(slot)!
      return { slot, setId: setId === this.#term.setId ? '' : setId }
    })
    return { epoch: table.epoch, owners }
  }

  #begin(session: string): Unapplied {
    const unapplied = this.#unapplied.get(session) ?? {
      commands: 0,
      uids: new Set(),
      introducing: false
    }
    unapplied.commands++
    this.#unapplied.set(session, unapplied)
    return unapplied
  }

  #end(session: string, unapplied: Unapplied): void {
    if (--unapplied.commands === 0) this.#unapplied.delete(session)
  }
}

function joiningUsers({ uid, change }: PayloadOf<'GROUP_CHANGE'>): readonly string[] {
  if (change.action === 'add') return change.uids
  if (change.action === 'join') return [uid]
  return change.action === 'create' ? [uid, ...change.uids].filter(one => one !== '') : []
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: they are to be refused.
const controlCharacters = /[\u0000-\u001f\u007f-\u009f]/

/** Throws BAD_UID or BAD_PACKET for a change that is invalid in any state of the group. */
export function checkChange({ uid, change }: PayloadOf<'GROUP_CHANGE'>): void {
  const { action, uids, settings, role, invite } = change
  if (uid !== '' || action === 'join' || action === 'leave') checkUid(uid)
  for (const uid of uids) checkUid(uid)
  const refuse = (text: string): never => {
    throw new RingsetError('BAD_PACKET', text)
  }
  if (action === 'request') refuse('use the join action to request membership')
  if (uids.length > groupLimits.changeUsers) refuse('a change can include at most 200 users')
  if (action === 'create' && uid === '' && uids.length === 0) refuse('a group needs an owner')
  if (action === 'role' && role === 'owner' && uids.length !== 1)
    refuse('a group can have only one owner')
  if (controlCharacters.test(settings.title ?? ''))
    refuse('a title must not contain control characters')
  if (action === 'invite' && invite !== '' && invite.length < groupLimits.inviteMinBytes) {
    refuse('an invitation code must be at least 16 characters long')
  }
}

/**
 * Throws FEATURE_DISABLED for a setting that only a later version knows, and FORBIDDEN if a user
 * sets `data`.
 */
export function checkSettings({ data, ...settings }: SettingsPatch, isUser: boolean): void {
  if (data !== undefined && isUser) {
    throw new RingsetError('FORBIDDEN', "only a back end can set a group's data")
  }
  for (const [name, value] of Object.entries(settings)) {
    if (value !== undefined && !isKnownSetting(name, value)) {
      throw new RingsetError('FEATURE_DISABLED')
    }
  }
}

/**
 * Throws USER_DEACTIVATED if a change names a deactivated user. Only a back end may add such users,
 * and no caller can transfer ownership to them.
 */
export function checkDeactivated(
  term: Term,
  { action, role, uids }: GroupChange,
  isUser: boolean
): void {
  const applies =
    action === 'role' ? role === 'owner' : isUser && ['create', 'add'].includes(action)
  if (applies && hasDeactivated(term, uids)) throw new RingsetError('USER_DEACTIVATED')
}
