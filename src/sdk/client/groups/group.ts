import { RingsetError } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import {
  type GroupChoice,
  type GroupData,
  type GroupSettings,
  groupSession,
  mapChoices
} from '@ringset/protocol'
import * as rules from '@ringset/protocol/arguments'
import {
  afterEffect,
  blankChange,
  type GroupChange,
  groupLimits,
  hardLimits,
  isGroupData,
  matcherOf,
  memberClasses,
  type PayloadOf
} from '@ringset/protocol/packets'
import type { CallAnswer } from '../calls.ts'
import type { CallOptions } from '../message-api.ts'
import { freshStream } from '../sending/message-key.ts'
import type {
  Group,
  GroupInfo,
  GroupMember,
  GroupResult,
  Invitation,
  InvitedOptions,
  MemberPage
} from './group-api.ts'
import { groupInfoOf, sortedMembers } from './group-info.ts'

export type GroupKind = 'GROUP_CHANGE' | 'GROUP_INFO' | 'GROUP_MEMBERS' | 'READ_BY'

/** Sends a request on behalf of the user or the back end, and retries it unchanged. */
export type GroupCall = <K extends GroupKind>(
  kind: K,
  payload: Omit<PayloadOf<K>, 'uid'>,
  options: CallOptions
) => Promise<CallAnswer<K>>

type Change = Partial<GroupChange> & Pick<GroupChange, 'action'>

const { fields, integer, oneOf, optional } = rules
const textOrEmpty =
  (limitBytes: number): rules.Rule<string> =>
  (value, name) =>
    value === '' ? value : rules.text(limitBytes)(value, name)
const groupData: rules.Rule<GroupData> = (value, name) => {
  if (isGroupData(value)) return value
  const wanted = `a JSON object of at most ${groupLimits.dataBytes} bytes`
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw rules.invalid(name, wanted, value)
  const message = `${name} is too large or has no JSON form: it must be ${wanted}`
  throw new RingsetError('INVALID_ARGUMENT', message, { argument: name })
}
const settingFields = {
  data: optional(groupData),
  title: optional(textOrEmpty(groupLimits.titleBytes)),
  description: optional(textOrEmpty(groupLimits.descriptionBytes)),
  ...(mapChoices(values => optional(oneOf(values))) as {
    [K in GroupChoice]: rules.Rule<GroupSettings[K] | undefined>
  })
}
const users = rules.list(rules.uid, 0, groupLimits.members)
const newGroup = fields({ ...settingFields, members: optional(users, []) })
const filterFields = fields({
  prefix: optional(textOrEmpty(hardLimits.uidBytes), ''),
  uids: optional(rules.list(rules.uid, 0, groupLimits.changeUsers), []),
  only: optional(oneOf(memberClasses), 'all')
})
const pageFields = fields({ after: optional(integer(0), 0), enough: optional(integer(1)) })
const invitationCode = optional(rules.text(groupLimits.inviteBytes), '')
/** The latest time that a `Date` can represent. */
const foreverMs = 8.64e15
const time = integer(1, foreverMs)

/**
 * Rethrows the error of a later step of a call. That error must not hide the effect of the earlier
 * steps.
 */
const failAfter =
  ({ changed }: GroupResult) =>
  (error: unknown): never => {
    throw afterEffect(error, changed ? 'data' : undefined)
  }

/** See `Group`. Shared by the clients of users and of back ends. */
export class GroupHandle implements Group {
  readonly name: string
  readonly session: string
  readonly #call: GroupCall

  /** Throws BAD_SESSION. */
  constructor(name: string, call: GroupCall) {
    this.name = name
    this.session = groupSession(name)
    this.#call = call
  }

  async create(group: unknown = {}, options: CallOptions = {}): Promise<GroupResult> {
    const { members, ...settings } = newGroup(group, 'create.group')
    const uids = members.splice(0, groupLimits.changeUsers)
    await this.#try({ action: 'add' }, members, options, true)
    const create = (chosen: typeof settings) =>
      this.#change({ action: 'create', uids, settings: chosen }, options)
    const { joining, history = 'all', adding = 'members' } = settings
    const hasDefaults = joining === 'open' && !(settings.history && settings.adding)
    const created = await create(hasDefaults ? { ...settings, history, adding } : settings).catch(
      error => {
        // Retry without the defaults, because a version with different defaults may have created
        // the group with the same call.
        if (hasDefaults && error.code === 'GROUP_EXISTS') return create(settings)
        throw error
      }
    )
    if (members.length === 0) return created
    const added = await this.#inParts({ action: 'add' }, members, options).catch(failAfter(created))
    return { msgid: added.msgid, changed: created.changed || added.changed }
  }

  async info({ invitation, ...options }: InvitedOptions = {}): Promise<GroupInfo> {
    const invite = invitationCode(invitation, 'info.invitation')
    const info = await this.#call('GROUP_INFO', { session: this.session, invite }, options)
    return groupInfoOf(this.name, info)
  }

  async members({ limit, ...query }: Parameters<Group['members']>[0] = {}): Promise<GroupMember[]> {
    const most = optional(integer(1), Number.POSITIVE_INFINITY)(limit, 'members.limit')
    const members: GroupMember[] = []
    const pages = pagesAfter(after => this.memberPage({ ...query, after, enough: limit }), 0)
    for await (const page of pages) {
      members.push(...page.members)
      if (members.length >= most) break
    }
    return sortedMembers(members).slice(0, limit)
  }

  async memberPage(query: Parameters<Group['memberPage']>[0] = {}): Promise<MemberPage> {
    const { prefix, uids, only, after, enough, ...options } = query
    const filter = filterFields({ prefix, uids, only }, 'members')
    const request = { ...pageFields({ after, enough }, 'members'), session: this.session, filter }
    if (uids?.length === 0) return { members: [], next: undefined }
    const { members, next } = await this.#call('GROUP_MEMBERS', request, options)
    return { members: members.filter(matcherOf(filter)), next: next || undefined }
  }

  async update(given: unknown, options?: CallOptions): Promise<GroupResult> {
    const settings = fields(settingFields)(given, 'update.settings')
    return await this.#change({ action: 'update', settings }, options)
  }

  add(uids: readonly string[], options?: CallOptions): Promise<GroupResult> {
    return this.#changeUsers({ action: 'add' }, uids, options)
  }

  remove(uids: readonly string[], options?: CallOptions): Promise<GroupResult> {
    return this.#changeUsers({ action: 'remove' }, uids, options)
  }

  async join({ invitation, ...options }: InvitedOptions = {}): Promise<'member' | 'requested'> {
    const invite = invitationCode(invitation, 'join.invitation')
    await this.#change({ action: 'join', invite }, options)
    // For a removed user, joining creates a request even with an invitation.
    return (await this.info(options)).state === 'requested' ? 'requested' : 'member'
  }

  async successor(options: CallOptions = {}): Promise<string | undefined> {
    // A server that does not know `isLeave` tries to decline no one.
    const change = { ...blankChange, action: 'decline' } as const
    const trial = { uids: [], added: 0, isNew: false, isLeave: true }
    const request = { session: this.session, id: freshStream(), change, trial }
    return (await this.#call('GROUP_CHANGE', request, options)).owner
  }

  leave(options?: CallOptions): Promise<GroupResult> {
    return this.#change({ action: 'leave' }, options)
  }

  decline(uids: readonly string[], options?: CallOptions): Promise<GroupResult> {
    return this.#changeUsers({ action: 'decline' }, uids, options)
  }

  async setRole(uids: readonly string[], to: string, options?: CallOptions): Promise<GroupResult> {
    const role = oneOf(['member', 'admin'] as const)(to, 'setRole.role')
    return await this.#changeUsers({ action: 'role', role }, uids, options)
  }

  setOwner(uid: string, options?: CallOptions): Promise<GroupResult> {
    return this.#changeUsers({ action: 'role', role: 'owner' }, [uid], options)
  }

  async mute(
    uids: readonly string[],
    { untilMs = foreverMs, ...options }: Parameters<Group['mute']>[1] = {}
  ): Promise<GroupResult> {
    const change = { action: 'mute', untilMs: time(untilMs, 'mute.untilMs') } as const
    return await this.#changeUsers(change, uids, options)
  }

  unmute(uids: readonly string[], options?: CallOptions): Promise<GroupResult> {
    return this.#changeUsers({ action: 'mute' }, uids, options)
  }

  async invite({
    expiresAtMs,
    ...options
  }: Parameters<Group['invite']>[0] = {}): Promise<Invitation> {
    const untilMs = optional(time, 0)(expiresAtMs, 'invite.expiresAtMs')
    const bytes = crypto.getRandomValues(new Uint8Array(16))
    const code = Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join('')
    await this.#change({ action: 'invite', invite: code, untilMs }, options)
    return { code, expiresAtMs }
  }

  revokeInvitation(options?: CallOptions): Promise<GroupResult> {
    return this.#change({ action: 'invite' }, options)
  }

  dissolve(options?: CallOptions): Promise<GroupResult> {
    return this.#change({ action: 'dissolve' }, options)
  }

  delete(options?: CallOptions): Promise<GroupResult> {
    return this.#change({ action: 'delete' }, options)
  }

  async readBy(given: number, options: CallOptions = {}): ReturnType<Group['readBy']> {
    const msgid = integer(1)(given, 'readBy.msgid')
    const { read, unread } = await this.#call('READ_BY', { session: this.session, msgid }, options)
    return { read, unread }
  }

  async receipts(options: CallOptions = {}): ReturnType<Group['receipts']> {
    // All present members, and no others, are recipients of the highest possible msgid.
    const request = { session: this.session, msgid: Number.MAX_SAFE_INTEGER, withCursors: true }
    const { cursors } = await this.#call('READ_BY', request, options)
    return cursors!
  }

  async #changeUsers(change: Change, given: unknown, options?: CallOptions): Promise<GroupResult> {
    const uids = [...new Set(users(given, `${change.action}.uids`))]
    if (uids.length > groupLimits.changeUsers) await this.#try(change, uids, options)
    return await this.#inParts(change, uids, options)
  }

  /** Rejects with the refusal that any part of the list would get, before any part is changed. */
  async #try(partial: Change, all: readonly string[], options: CallOptions = {}, isNew = false) {
    const change = { ...blankChange, ...partial }
    for (let at = 0, added = 0; at < all.length; at += groupLimits.changeUsers) {
      const trial = { uids: all.slice(at, at + groupLimits.changeUsers), added, isNew }
      const request = { session: this.session, id: freshStream(), change, trial }
      const answer = await this.#call('GROUP_CHANGE', request, options).catch(error => {
        // A server that ignores `trial` adds no one to the group, which it may not find.
        if (!isNew || !['GROUP_NOT_FOUND', 'NOT_MEMBER'].includes(error.code)) throw error
      })
      if (answer?.added === undefined) return
      added += answer.added
    }
  }

  async #inParts(
    change: Change,
    all: readonly string[],
    options?: CallOptions
  ): Promise<GroupResult> {
    const remaining = [...new Set(all)]
    let result = { msgid: 0, changed: false }
    do {
      const uids = remaining.splice(0, groupLimits.changeUsers)
      const { msgid, changed } = await this.#change({ ...change, uids }, options).catch(
        failAfter(result)
      )
      result = { msgid, changed: changed || result.changed }
    } while (remaining.length > 0)
    return result
  }

  async #change(change: Change, options: CallOptions = {}): Promise<GroupResult> {
    const request = { session: this.session, id: freshStream() }
    const { msgid, changed } = await this.#call(
      'GROUP_CHANGE',
      { ...request, change: { ...blankChange, ...change } },
      options
    )
    return { msgid, changed }
  }
}
