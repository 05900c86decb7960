import { RingsetError } from '@ringset/base'
import { checkUid, isGroup, isKnownSetting, parseSession } from '@ringset/protocol'
import {
  type GroupChange,
  groupLimits,
  isLabel,
  type Packet,
  type PayloadOf,
  type SettingsPatch
} from '@ringset/protocol/packets'
import { featureLevels, hasLevel } from '@ringset/routing-table'
import { isClosedTo } from '@ringset/routing-table/access'
import { changeKeysMax, hasDeactivated } from '#conversation/messages/leader/append-check.ts'
import type { Term } from '#conversation/term.ts'
import { propose } from '#kernel/leader/steps.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import type { AppendRouting } from '#kernel/state/commands/append.ts'
import type { CommandError, FieldsOf } from '#kernel/state/commands/command.ts'
import { commandError, isCommandError } from '#kernel/state/commands/command.ts'
import type { ChangeResult, SlotPlace } from '../state/group-commands.ts'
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

/** Proposes changes to the groups homed in this set, and routes their messages. */
export class GroupRequests {
  readonly memberSlots: MemberSlots
  readonly #term: Term
  readonly #unapplied = new Map<string, Unapplied>()

  constructor(term: Term) {
    this.memberSlots = new MemberSlots(term)
    this.#term = term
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
  routing(at: GroupRef & { readonly slotEpoch: number }): AppendRouting {
    if (isGroup(at.session))
      return { localMembers: 0, targetSets: this.targetSets(at, at.slotEpoch) }
    const { localMembers, targetSets } = this.#term.routes.route(at.session)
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
    this.#term.tasks.start(this.#prepareAndLog(request, caller, settle), {
      onDamage: ({ code }) => settle(commandError(code), false)
    })
  }

  *#prepareAndLog(request: Packet<'GROUP_CHANGE'>, caller: Creator, settle: Settle): Steps {
    const change = yield* prepareChange(this.#term, request, caller)
    if (typeof change === 'string') settle(commandError(change), false)
    else this.#log({ ...request, payload: { ...request.payload, change } }, caller, settle)
    this.#term.env.flushIn(0)
  }

  /** Adds the command of a prepared change to the next entry. Its result may outlive the term. */
  #log(request: Packet<'GROUP_CHANGE'>, caller: Creator, settle: Settle): void {
    const { env, limits, proposals } = this.#term
    const { slot, slotEpoch, payload } = request
    const { extras, ...plain } = payload
    const { session } = payload
    const slots = new Set(joiningUsers(payload).map(uid => env.table().slotOf(uid)))
    const unapplied = this.#begin(session)
    for (const uid of joiningUsers(payload)) unapplied.uids.add(uid)
    const targetSets = this.targetSets({ slot, session }, slotEpoch)
    const routing = { slot, slotEpoch, targetSets, ...this.#placement(slots) }
    const sizes = { membersMax: groupLimits.members, largeAbove: limits.largeGroupAbove }
    const fields = {
      ...routing,
      ...plain,
      ...sizes,
      keysMax: changeKeysMax(this.#term, payload),
      caller
    }
    const done = (result: unknown): void => {
      this.#end(session, unapplied)
      const changed = !isCommandError(result) && (result as ChangeResult).changed
      if (changed && payload.change.action === 'create') env.metrics.count('groups_created_total')
      settle(result, changed)
    }
    const isProposed = extras
      ? proposals.propose(groupCommands.compoundGroupChange, { ...fields, extras }, done)
      : proposals.propose(groupCommands.attributedGroupChange, fields, done)
    if (isProposed) return
    this.#end(session, unapplied)
    settle(commandError('OVERLOADED'), false)
  }

  #introduceAgain({ slot, session }: GroupRef, slotEpoch: number, moved: readonly number[]): void {
    if (this.#unapplied.get(session)?.introducing === true) return
    const command = { slot, slotEpoch, session, ...this.#placement(moved) }
    this.#term.tasks.start(this.#introduce(command), { ignoresFence: true })
  }

  /**
   * Reintroduces a group's members, in several steps if it is large. If a step fails, the group's
   * next message restarts the process.
   */
  *#introduce(command: FieldsOf<typeof groupCommands.introduceAgain>): Steps {
    const term = this.#term
    const unapplied = this.#begin(command.session)
    unapplied.introducing = true
    for (let from: number | undefined = 0; from !== undefined;) {
      // After a split, the command's owner list is missing the new slots.
      if (term.env.table().table!.splits?.some(({ epoch }) => epoch > command.epoch)) break
      const result: CommandError | { done: boolean; next?: number | undefined } =
        term.machine.groups.info(term.rows, command).isLarge
          ? yield* propose(term, groupCommands.introduceSome, { ...command, from })
          : yield* propose(term, groupCommands.introduceAgain, command)
      from = isCommandError(result) ? undefined : result.next
    }
    unapplied.introducing = false
    this.#end(command.session, unapplied)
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

function joiningUsers({ uid, change, extras }: PayloadOf<'GROUP_CHANGE'>): readonly string[] {
  if (change.action === 'update') return extras?.add ?? []
  if (change.action === 'add') return change.uids
  if (change.action === 'join') return [uid]
  return change.action === 'create' ? [uid, ...change.uids].filter(one => one !== '') : []
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: they are to be refused.
const controlCharacters = /[\u0000-\u001f\u007f-\u009f]/

/** Throws BAD_UID or BAD_PACKET for a change that is invalid in any state of the group. */
export function checkChange({ uid, change, trial }: PayloadOf<'GROUP_CHANGE'>): void {
  const { action, uids, settings, role, invite } = change
  if (uid !== '' || action === 'join' || action === 'leave') checkUid(uid)
  for (const uid of uids) checkUid(uid)
  const refuse = (text: string): never => {
    throw new RingsetError('BAD_PACKET', text)
  }
  if (trial && !['add', 'remove', 'decline', 'role', 'mute'].includes(action))
    refuse('only a change of a list of users can be tried')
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

/** Throws FORBIDDEN, FEATURE_DISABLED, BAD_UID and BAD_PACKET. */
export function checkExtras(
  { env }: Term,
  { uid, change, extras }: PayloadOf<'GROUP_CHANGE'>,
  isUser: boolean
): void {
  if (extras === undefined) return
  if (isUser || uid !== '') throw new RingsetError('FORBIDDEN', 'only a back end can do this')
  if (!hasLevel(env.table().table, featureLevels.groupLabels))
    throw new RingsetError('FEATURE_DISABLED')
  const { labels = [], add, remove, ifVersion } = extras
  for (const one of [...add, ...remove]) checkUid(one)
  const isLabelsOnly = add.length + remove.length === 0 && ifVersion === undefined
  const fits = change.action === 'update' || (change.action === 'create' && isLabelsOnly)
  if (!fits || !labels.every(isLabel) || add.some(one => remove.includes(one)))
    throw new RingsetError('BAD_PACKET', 'the labels or the members of this change are invalid')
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

/** Throws FEATURE_DISABLED for a change that replicas of the previous release cannot apply. */
export function checkLevel({ env }: Term, { action, settings }: GroupChange): void {
  const lacks = (level: number): boolean => !hasLevel(env.table().table, level)
  const isTooNew =
    (action === 'delete' && lacks(featureLevels.groupDeletion)) ||
    (settings.formerMembers !== undefined && lacks(featureLevels.formerMembers))
  if (isTooNew) throw new RingsetError('FEATURE_DISABLED')
}

/**
 * Refuses a change that names a deactivated user. Only a back end may add such users,
 * and no caller can transfer ownership to them.
 */
export function deactivatedRefusal(
  term: Term,
  { action, role, uids }: GroupChange,
  isUser: boolean
): 'USER_DEACTIVATED' | undefined {
  const applies =
    action === 'role' ? role === 'owner' : isUser && ['create', 'add'].includes(action)
  return applies && hasDeactivated(term, uids) ? 'USER_DEACTIVATED' : undefined
}
