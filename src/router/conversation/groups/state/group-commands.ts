import {
  bool,
  id48,
  list,
  oneOf,
  optional,
  struct,
  u16,
  uint,
  type ValueOf
} from '@ringset/base/encoding'
import { firstKeyId, isDeleted, isGroup } from '@ringset/protocol'
import { decodeMessage, messageTypes } from '@ringset/protocol/content'
import {
  blankChange,
  encodeGroupEvent,
  type GroupChange,
  type GroupEvent,
  type GroupExtras,
  groupChange,
  groupExtrasFields,
  messageKinds,
  name,
  type ReadState,
  session,
  uid
} from '@ringset/protocol/packets'
import { featureLevels, slotOfKey } from '@ringset/routing-table'
import { appendRosterPart } from '#conversation/messages/state/append-rules.ts'
import { readStateOf } from '#conversation/messages/state/participant.ts'
import { watchGroupChange } from '#conversation/revocations/state/session-revocations.ts'
import type { RouterState } from '#conversation/router-state.ts'
import { command, ownerCommand } from '#conversation/router-state.ts'
import { FollowedThreads } from '#conversation/threads/state/followed-threads.ts'
import { pairMember } from '#conversation/threads/state/pair-threads.ts'
import { appendOwnMessage, beginEra } from '#kernel/state/commands/append.ts'
import { acceptsIntroductions, introduceMember } from '#kernel/state/commands/apply-message.ts'
import {
  type AppliedEntry,
  type CommandError,
  commandError,
  namesIn,
  owned
} from '#kernel/state/commands/command.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import { introductionId } from '#kernel/state/sessions/group-copies.ts'
import { emptyState } from '#kernel/state/sessions/session-state.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { getMessage } from '#kernel/state/sessions/timelines.ts'
import { ChangeIds } from './change-ids.ts'
import { beginDeletion } from './group-deletion.ts'
import { type GroupRows, restatedPart } from './group-events.ts'
import { GroupParticipant } from './group-participant.ts'
import {
  creators,
  isCreatedByUser,
  labelsOf,
  nameTakenRefusal,
  reserveName,
  setLabels,
  updateListing
} from './group-records.ts'
import {
  decide,
  isBeingRestated,
  memberRefusal,
  retryLater,
  updateOutsiders
} from './group-rules.ts'
import { isPresent, type Member, mayRead } from './member.ts'
import { unpack } from './packed-members.ts'
import type { Replacement } from './replaced-buckets.ts'

/** The owners of some slots as of table epoch `epoch`. An empty set id denotes this set. */
const placement = { epoch: uint(), owners: list(struct({ slot: u16(), setId: name })) }
export interface SlotPlace {
  readonly slot: number
  readonly setId: string
}

export interface ChangeResult {
  readonly msgid: number
  readonly changed: boolean
}

const changeFields = {
  ...owned,
  ...placement,
  targetSets: list(name),
  session,
  uid,
  id: id48(),
  change: groupChange
}
const changeLayout = struct(changeFields)
const largeChangeFields = { ...changeFields, membersMax: uint(), largeAbove: uint() }
const keyedChangeFields = { ...largeChangeFields, digest: optional(id48()), keysMax: uint() }
const attributedChangeFields = { ...keyedChangeFields, caller: oneOf(creators) }
const attributedChangeLayout = struct(attributedChangeFields)
const compoundChangeLayout = struct({
  ...attributedChangeFields,
  extras: struct(groupExtrasFields)
})

/** The number of members whose slots one command examines. */
const introducedPerEntry = 1_024
/** The number of restatement parts that one command appends. */
const restatedPerEntry = 4
/** The fixed cost of reading a bucket, in members. Even an empty bucket takes time to read. */
const bucketCost = 4

/** The commands for groups: see docs/reference/rules.md. */
export const groupCommands = {
  /**
   * Changes a group. `owners` lists the sets of the users who may be joining. `targetSets` lists
   * those sets plus the sets of the existing members.
   */
  groupChange: ownerCommand({
    number: 162,
    isHousekeeping: false,
    names: namesIn.session,
    layout: changeLayout,
    apply: changeGroup
  }),

  /**
   * Like `groupChange`, with a higher member limit. With more than `largeAbove` members, a group
   * becomes large.
   */
  largeGroupChange: ownerCommand({
    number: 38,
    isHousekeeping: false,
    names: namesIn.session,
    layout: struct(largeChangeFields),
    apply: changeGroup
  }),

  /** Like `largeGroupChange`, but it keeps idempotency keys for a time: see `ChangeIds`. */
  keyedGroupChange: ownerCommand({
    number: 155,
    isHousekeeping: false,
    level: featureLevels.keptKeys,
    names: namesIn.session,
    layout: struct(keyedChangeFields),
    apply: changeGroup
  }),

  /**
   * Like `keyedGroupChange`, but it knows whether a user or a back end asks. A back end then cannot
   * mistake a user's group for one that it has created itself.
   */
  attributedGroupChange: ownerCommand({
    number: 165,
    isHousekeeping: false,
    level: featureLevels.applicationGroups,
    names: namesIn.session,
    layout: attributedChangeLayout,
    apply: changeGroup
  }),

  /** Like `attributedGroupChange`, but it also changes labels and members: see `groupExtras`. */
  compoundGroupChange: ownerCommand({
    number: 203,
    isHousekeeping: false,
    level: featureLevels.groupLabels,
    names: namesIn.session,
    layout: compoundChangeLayout,
    apply: changeGroup
  }),

  /**
   * Resends introductions for members whose slots have moved, because their former set may have
   * been lost.
   */
  introduceAgain: ownerCommand({
    number: 33,
    isHousekeeping: false,
    names: namesIn.session,
    layout: struct({ ...owned, ...placement, session }),
    apply(state, { slot, epoch, owners, session }, entry) {
      const { groups, sessions } = state
      const { rows } = entry
      const row = sessions.get(rows, slot, session)
      const home = groups.home(rows, row)
      if (home.introducedEpoch >= epoch) return { done: true }
      const done = introduceMoved(state, entry, row, [...groups.members(rows, row)], owners)
      if (done) groups.homes.touch(Object.assign(home, { introducedEpoch: epoch }))
      return { done }
    }
  }),

  /**
   * One step of `introduceAgain` for a large group. The leader continues at the bucket `next` of
   * the result.
   */
  introduceSome: ownerCommand({
    number: 39,
    isHousekeeping: false,
    names: namesIn.session,
    layout: struct({ ...owned, ...placement, session, from: u16() }),
    apply(state, { slot, epoch, owners, session, from }, entry) {
      const { groups, sessions } = state
      const { rows } = entry
      const row = sessions.get(rows, slot, session)
      const home = groups.home(rows, row)
      if (home.introducedEpoch >= epoch) return { done: true }
      const members: Member[] = []
      let next: number | undefined = from
      while (next !== undefined && members.length < introducedPerEntry) {
        const page = groups.page(rows, row, next)
        members.push(...page.members)
        next = page.next
      }
      if (!introduceMoved(state, entry, row, members, owners)) return { done: false }
      if (next === undefined) groups.homes.touch(Object.assign(home, { introducedEpoch: epoch }))
      return { done: true, next }
    }
  }),

  /**
   * Takes some buckets from the queue `Groups.replaced`, and corrects the other rows of their
   * members.
   */
  settleBuckets: command({
    number: 40,
    isHousekeeping: true,
    layout: struct({ members: uint() }),
    apply(state, { members }, entry) {
      for (let left = members; left > 0;) {
        const replaced = state.groups.takeReplaced(entry.rows)
        if (replaced === undefined) break
        left -= bucketCost + settleBucket(state, entry, replaced)
      }
      return { done: true }
    }
  }),

  /** Appends the next parts of the roster of a large group, after a break. */
  restateSome: ownerCommand({
    number: 41,
    isHousekeeping: false,
    names: namesIn.session,
    layout: struct({ ...owned, session, targetSets: list(name) }),
    apply(state, { slot, session, targetSets }, entry) {
      restateSome(state, entry, state.sessions.get(entry.rows, slot, session), targetSets)
      return { done: true }
    }
  }),

  /** Advances a member's read cursor. `slot` is the member's slot. */
  groupRead: ownerCommand({
    number: 34,
    isHousekeeping: false,
    names: namesIn.uid,
    layout: struct({ ...owned, homeSlot: u16(), session, uid, msgid: uint() }),
    apply(state, { slot, homeSlot, session, uid, msgid }, entry): ReadState {
      const { rows } = entry
      const row = state.sessions.get(rows, homeSlot, session)
      const reader = GroupParticipant.of(state, rows, row, { slot, uid })
      // The user's join may still be in flight to this set, so return an empty state, not an error.
      if (!reader?.isListed) {
        return { session, latest: 0, unread: 0, readTo: 0, peerReadTo: 0, peerDeliveredTo: 0 }
      }
      if (msgid <= reader.readTo || msgid > reader.latest) return readStateOf(reader)
      const listing = state.copies.listing(rows, slot, uid, session)
      state.copies.listings.touch(Object.assign(listing, { readTo: msgid }))
      state.ownChanged(row, uid)
      state.hooks.read?.(entry, slot, { session, uid, msgid })
      return readStateOf(reader)
    }
  }),

  /** Executes THREAD_MARK. `slot` is the member's slot. */
  markThread: ownerCommand({
    number: 45,
    isHousekeeping: false,
    names: namesIn.uid,
    layout: struct({
      ...owned,
      homeSlot: u16(),
      session,
      uid,
      root: uint(),
      readTo: uint(),
      version: uint(),
      following: optional(bool())
    }),
    apply(state, change, { rows }) {
      const row = state.sessions.get(rows, change.homeSlot, change.session)
      const isPair = !isGroup(row.session)
      const member = isPair ? pairMember(change.uid) : state.groups.member(rows, row, change.uid)
      if (member === undefined) return commandError('NOT_MEMBER')
      const threads = new FollowedThreads(state, rows, row, member, change.slot)
      // Replicas of version 1.1.0 store no mark, and such a cluster has no direct-chat threads.
      const mayMark = !isPair || state.groups.threads.hasAny(rows, row)
      if (mayMark && threads.mark(change)) state.ownChanged(row, change.uid)
      return threads.stateOf(threads.of(change.root))
    }
  }),

  /** Removes groups that the user no longer belongs to from their index. `slot` is the user's. */
  markLeftGroups: ownerCommand({
    number: 37,
    isHousekeeping: true,
    names: namesIn.uid,
    layout: struct({ ...owned, uid, left: list(struct({ slot: u16(), session })) }),
    apply({ groups, users }, { slot, uid, left }, { rows }) {
      const stillLeft = left.filter(group => !isPresent(groups.member(rows, group, uid)))
      users.markLeft(rows, slot, uid, new Set(stillLeft.map(group => group.session)))
      return { done: true }
    }
  })
}

type ChangeFields = ValueOf<typeof changeLayout> & Partial<ValueOf<typeof compoundChangeLayout>>

/** One action of a change, and its event, unless it has no effect. */
interface Part {
  readonly change: GroupChange
  readonly event: GroupEvent | undefined
}

function changeGroup(
  state: RouterState,
  fields: ChangeFields,
  entry: AppliedEntry
): ChangeResult | CommandError {
  const { slot, owners, targetSets, session, uid, id, change, caller } = fields
  const { groups, sessions } = state
  const { rows, wallMs } = entry
  const row = sessions.get(rows, slot, session)
  if (change.action === 'create' && isDeleted(groups.info(rows, row).settings)) {
    return commandError(nameTakenRefusal(caller))
  }
  const isBackEndCreation = caller === 'backend' && change.action === 'create'
  const exists = isBackEndCreation && groups.info(rows, row).version > 0
  if (exists && isCreatedByUser(state, entry, row, uid)) return commandError('GROUP_NAME_TAKEN')
  const clientMsgId = firstKeyId + id
  const ids = new ChangeIds(state, rows, row, fields)
  const before = ids.find()
  if (typeof before === 'string') return commandError(before)
  const at = { groups, rows, group: row }
  if (before > 0) return resultFor(at, uid, repeatedResult(entry, row, before, clientMsgId))
  const { ifVersion, labels } = fields.extras ?? {}
  if (ifVersion !== undefined && ifVersion !== versionOf(state, rows, row))
    return commandError(memberRefusal(at, uid) ?? 'GROUP_CHANGED')
  // All parts are decided before the first one is applied, so that a refusal changes nothing.
  const parts: Part[] = []
  for (const part of partsOf(change, fields.extras)) {
    const event = decide(at, { ...fields, change: part, wallMs })
    if (typeof event === 'string') return commandError(event)
    parts.push({ change: part, event })
  }
  if (ids.isFull()) return commandError('TOO_MANY_KEYS')
  const hasEvent = parts.some(({ event }) => event !== undefined)
  if (hasEvent && groups.info(rows, row).isLarge) {
    beginEra(state, entry, row, targetSets)
    if (isBeingRestated(at)) return commandError(retryLater)
  }
  const isFirst = hasEvent && groups.info(rows, row).version === 0
  if (isFirst && !reserveName(state, entry, row, caller)) {
    return commandError(change.action === 'create' ? nameTakenRefusal(caller) : 'GROUP_NOT_FOUND')
  }
  const joining = parts.find(({ event }) => joins(event))?.event
  if (joining && !introduce(state, entry, row, joining.uids, owners)) {
    return commandError('SLOT_SEALED')
  }
  let changed = false
  for (const part of parts) if (applyPart(state, entry, row, fields, part)) changed = true
  // A repeated creation must not undo the changes of labels since the first.
  const relabels = labels !== undefined && (isFirst || change.action === 'update')
  if (relabels && setLabels(state, entry, row, labels)) changed = true
  // The id is stored even if nothing has changed, because a late retry must not undo what has
  // happened since.
  ids.add(entry)
  return resultFor(at, uid, { msgid: row.latest, changed })
}

/** It grows with each event, and with each change of labels, which members do not see. */
function versionOf(state: RouterState, rows: RowReader, row: SessionRow): number {
  return state.groups.info(rows, row).version + (labelsOf(state, rows, row)?.labelChanges ?? 0)
}

/** The changes of members come first, because their events repeat the group's earlier title. */
function partsOf(change: GroupChange, extras: GroupExtras | undefined): GroupChange[] {
  const ofMembers = (['add', 'remove'] as const).flatMap(action =>
    extras?.[action].length ? { ...blankChange, action, uids: extras[action] } : []
  )
  return [...ofMembers, change]
}

const joins = (event: GroupEvent | undefined): boolean =>
  event !== undefined && ['create', 'add', 'join'].includes(event.action)

/** Applies a change that is known to succeed. Returns whether it has changed anything. */
function applyPart(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  { slot, epoch, targetSets, uid, id, largeAbove = Infinity }: ChangeFields,
  { change, event }: Part
): boolean {
  const { groups, copies } = state
  const { rows, wallMs } = entry
  const logRevocations = watchGroupChange(state, entry, row, change, event)
  updateOutsiders({ groups, rows, group: row }, { uid, change, wallMs }, event)
  let changed = event !== undefined
  if (event !== undefined) {
    if (groups.info(rows, row).version === 0) {
      copies.addSlot(rows, row, slot)
      groups.homes.touch(Object.assign(groups.home(rows, row), { introducedEpoch: epoch }))
    }
    beginEra(state, entry, row, targetSets)
    const { isLarge, memberCount } = groups.info(rows, row)
    const becomesLarge = joins(event) && memberCount + event.uids.length > largeAbove
    const body = encodeGroupEvent(event, isLarge || becomesLarge)
    const fields = { from: uid, clientMsgId: firstKeyId + id, type: messageTypes.bytes }
    const message = { ...fields, kind: messageKinds.membership, body }
    appendOwnMessage(state, entry, row, message, targetSets)
    if (change.action === 'delete') beginDeletion(state, entry, row)
  } else if (change.action === 'invite') changed = replaceInvitation(state, entry, row, change)
  logRevocations()
  if (setsListing(change, event)) updateListing(state, entry, row)
  return changed
}

const setsListing = ({ action }: GroupChange, event: GroupEvent | undefined): boolean =>
  action === 'create' ||
  action === 'update' ||
  event?.owner === '' ||
  event?.settings.status !== undefined

/** Introduces each member whose slot is listed in `owners`. See `introduce`. */
function introduceMoved(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  members: readonly Member[],
  owners: readonly SlotPlace[]
): boolean {
  const moved = new Set(owners.map(owner => owner.slot))
  const uids = members.map(({ uid }) => uid).filter(uid => moved.has(slotOfKey(uid, entry.space)))
  return introduce(state, entry, row, uids, owners)
}

/** Corrects the rows that depend on the members of a bucket. Returns the number of members. */
function settleBucket(state: RouterState, entry: AppliedEntry, replaced: Replacement): number {
  const { groups, sessions } = state
  const { rows } = entry
  const former = unpack(replaced.before)
  for (const { uid } of former) {
    if (!groups.member(rows, replaced, uid)) groups.forgetActivity(rows, replaced, uid)
  }
  if (!isGroup(replaced.session)) return former.length
  const row = sessions.get(rows, replaced.slot, replaced.session)
  const members = unpack(groups.bucket(rows, row, replaced.bucket))
  for (const member of members) {
    // If the group was marked as left, heartbeats have skipped it since, so the user's devices need
    // a change log entry to notice it again.
    if (state.indexMember(entry, row, member)) state.ownChanged(row, member.uid)
  }
  return Math.max(former.length, members.length)
}

/**
 * Returns the result of a change, limited to what the user may see. A msgid from outside the user's
 * membership period would reveal how active the group is.
 */
function resultFor(
  { groups, rows, group }: GroupRows,
  uid: string,
  result: ChangeResult
): ChangeResult {
  const member = groups.member(rows, group, uid)
  const isKnown = uid === '' || (member !== undefined && mayRead(member, result.msgid))
  return isKnown ? result : { ...result, msgid: 0 }
}

function repeatedResult(
  { rows }: AppliedEntry,
  { slot, session }: SessionRow,
  msgid: number,
  clientMsgId: number
): ChangeResult {
  const kept = getMessage(rows, slot, session, msgid)
  return { msgid, changed: kept !== undefined && decodeMessage(kept).clientMsgId === clientMsgId }
}

function replaceInvitation(
  { groups }: RouterState,
  { rows }: AppliedEntry,
  row: SessionRow,
  { invite, untilMs }: GroupChange
): boolean {
  const home = groups.home(rows, row)
  if (home.invite === invite && home.inviteUntilMs === untilMs) return false
  groups.homes.touch(Object.assign(home, { invite, inviteUntilMs: untilMs }))
  return true
}

/**
 * Tells these users' sets to list the group. Returns false, and does nothing, if a local user's
 * slot is moving away.
 */
function introduce(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  uids: readonly string[],
  owners: readonly SlotPlace[]
): boolean {
  const { rows, space } = entry
  const setOfSlot = new Map(owners.map(({ slot, setId }) => [slot, setId]))
  const users = uids.map(uid => ({ uid, setId: setOfSlot.get(slotOfKey(uid, space)) ?? '' }))
  if (users.some(({ uid, setId }) => setId === '' && !acceptsIntroductions(state, entry, uid))) {
    return false
  }
  for (const { uid, setId } of users) {
    const session = introductionId({ uid, session: row.session })
    if (setId === '') introduceMember(state, entry, row, uid)
    else state.queue(rows, { slot: row.slot, session }, 0, emptyState, [setId])
  }
  return true
}

/**
 * Begins the era of a session, and appends the next parts of its roster if it is a large group.
 * @returns whether the session accepts messages now.
 */
export function restateSome(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  targetSets: readonly string[]
): boolean {
  const { groups } = state
  const { rows } = entry
  beginEra(state, entry, row, targetSets)
  for (let i = 0; i < restatedPerEntry; i++) {
    const next = groups.restatements.next(rows, row)
    if (next === undefined) break
    const body = restatedPart({ groups, rows, group: row }, next)
    appendRosterPart(state, entry, row, body, targetSets)
  }
  return groups.restatements.next(rows, row) === undefined
}
