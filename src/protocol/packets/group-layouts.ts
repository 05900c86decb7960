import { RingsetError } from '@ringset/base'
import {
  added,
  ByteReader,
  ByteWriter,
  bool,
  converted,
  type Field,
  list,
  oneOf,
  optional,
  platformBytes,
  record,
  struct,
  text,
  uint,
  type ValueOf
} from '@ringset/base/encoding'
import { parseJson } from '@ringset/base/input'
import type { GroupChoice, GroupData, GroupSettings } from '../group-settings.ts'
import { defaultGroupSettings, groupChoices } from '../group-settings.ts'

/** Limits on groups. */
export const groupLimits = {
  /** @limit Groups and rooms: members per group → `GROUP_FULL` */
  members: 100_000,
  /**
   * Maximum users per change.
   * @limit Groups and rooms: users in one change → `BAD_PACKET`; the SDK splits longer lists
   */
  changeUsers: 200,
  /**
   * Maximum pending join requests.
   * @limit Groups and rooms: pending join requests → `GROUP_FULL`
   */
  requests: 200,
  /** @limit Groups and rooms: size of a title (bytes) → `BAD_PACKET` */
  titleBytes: 128,
  /** @limit Groups and rooms: size of a description (bytes) → `BAD_PACKET` */
  descriptionBytes: 1_024,
  /** @limit Groups and rooms: size of a group's data as JSON (bytes) → `INVALID_ARGUMENT` */
  dataBytes: 1_024,
  /** @limit Groups and rooms: labels per group → `BAD_REQUEST` */
  labels: 16,
  /** @limit Groups and rooms: size of a label (bytes) → `BAD_REQUEST` */
  labelBytes: 96,
  inviteBytes: 64,
  /** The minimum invitation code length. Shorter codes could be guessed. */
  inviteMinBytes: 16,
  /** No more roster rows are read once a page has this many members. */
  pageMembers: 500,
  /**
   * A group that has ever exceeded this size is *large*: clients do not fetch all its members.
   * @limit Groups and rooms: members of an imported group, and of a group that is not large → the
   * import is refused; the group becomes large
   */
  listedMembers: 5_000,
  /** Maximum membership periods kept per user and group. */
  intervals: 8,
  /** Maximum unread mentions counted per member. */
  mentions: 256,
  /**
   * Maximum group size for listing who has read a message.
   * @limit Groups and rooms: largest group that reports who has read a message → `GROUP_TOO_LARGE`
   */
  readByMembers: 100,
  /**
   * Largest group that forwards signals, such as `typing`.
   * @limit Groups and rooms: largest group that forwards signals → signals are dropped
   */
  signalMembers: 50,
  /**
   * The cost of receipts grows with the square of a group's size.
   * @limit Groups and rooms: largest group with live read receipts and presence → they are not sent
   */
  receiptMembers: 10,
  /** @limit Groups and rooms: groups whose members a connection watches → `INVALID_ARGUMENT` */
  watchedGroups: 50,
  /**
   * Maximum groups that a passive device displays at once.
   * @limit Groups and rooms: groups that a passive device can display → `BAD_PACKET`; the SDK
   * reports the most recently opened groups
   */
  shownGroups: 32,
  /** A passive device further behind than this in a displayed large group gets a summary. */
  missedMessages: 1_000,
  /** Maximum unread mentions sent to a passive device when it catches up. */
  missedMentions: 20,
  /** Maximum items per INTEREST. */
  reportedInterests: 1_000
} as const

/** Duplicated from layouts.ts, which imports this file. */
const uid = text(64)
const title = text(groupLimits.titleBytes)
const description = text(groupLimits.descriptionBytes)
export const inviteCode = text(groupLimits.inviteBytes)

/**
 * The `owner` of a group whose owner lost that role when revocations were replayed. Such a group is
 * archived until a back end assigns an owner. An empty owner would mean that the group is
 * dissolved. A uid of this form cannot become an owner in any other way.
 */
export const noOwner = 'no-owner:bot'

/** A group has exactly one owner, or `noOwner`. */
export const groupRoles = ['member', 'admin', 'owner'] as const
export type GroupRole = (typeof groupRoles)[number]
export const groupRole = oneOf(groupRoles, 'member')

/** A user's membership state. `requested` means that a join request is awaiting approval. */
export const memberStates = ['none', 'member', 'left', 'removed', 'requested'] as const
export type MemberState = (typeof memberStates)[number]
export const memberState = oneOf(memberStates, 'none')

/** The settings to change. */
export type SettingsPatch = { [K in keyof GroupSettings]?: GroupSettings[K] | undefined }

const allowedTo = oneOf(['members', 'admins'])

/** The original settings, which are encoded by position. Later ones are encoded by name. */
const positional = {
  title,
  description,
  joining: oneOf(groupChoices.joining),
  history: oneOf(groupChoices.history),
  posting: allowedTo,
  adding: allowedTo
}

export const isPositional = (name: string): boolean => Object.hasOwn(positional, name)

/**
 * Whether a value can be a group's data. The size is that of the value's own encoding, which is
 * what gets stored, and may be longer than the text from which the value was parsed.
 */
export function isGroupData(value: unknown): value is GroupData {
  try {
    const json = JSON.stringify(value)
    return json.startsWith('{') && platformBytes.encodedLength(json) <= groupLimits.dataBytes
  } catch {
    // JSON has no form for undefined, a cycle or a BigInt.
    return false
  }
}

export const groupData = converted(
  text(groupLimits.dataBytes),
  (data: GroupData) => JSON.stringify(data),
  json => {
    const data = parseJson(json)
    if (isGroupData(data)) return data
    throw new RingsetError('BAD_PACKET', "a group's data must be a JSON object")
  }
)

/**
 * A trailing field that takes no bytes if it is undefined, so that the settings of a group that
 * does not use it have the same bytes in all versions.
 */
function omittable<T>(field: Field<T>): Field<T | undefined> {
  return {
    ...added<T | undefined>(field as Field<T | undefined>, undefined),
    write: (writer, value) => value !== undefined && field.write(writer, value)
  }
}

const namedList = list(struct({ name: text(32), value: text(32) }), 32)
const laterFields = { named: omittable(namedList), data: omittable(groupData) }

/** The list is omitted only if it is empty, and no data follows it. */
function namedIn(
  { data, ...settings }: SettingsPatch,
  defaults: SettingsPatch
): ValueOf<typeof namedList> | undefined {
  const named = Object.entries(settings).flatMap(([name, value]) =>
    isPositional(name) || value === undefined || value === defaults[name as GroupChoice]
      ? []
      : { name, value }
  )
  return named.length > 0 || data !== undefined ? named : undefined
}

/**
 * Builds a settings codec that preserves the settings that this version does not know, so that they
 * reach the leader.
 */
function settingsRecord<T extends SettingsPatch>(
  fields: object,
  name: string,
  defaults: T
): Field<T> {
  return converted(
    record({ ...fields, ...laterFields }, name),
    (settings: T) => ({ ...settings, named: namedIn(settings, defaults) }),
    ({ named = [], data, ...rest }) => ({
      ...defaults,
      ...Object.fromEntries(named.map(({ name, value }) => [name, value])),
      ...rest,
      ...(data && { data })
    })
  )
}

export const groupSettings = settingsRecord(positional, 'groupSettings', defaultGroupSettings)

export const settingsPatch = settingsRecord<SettingsPatch>(
  Object.fromEntries(
    Object.entries(positional).map(([name, field]) => [name, optional<string>(field)])
  ),
  'settingsPatch',
  {}
)

/**
 * | action | fields | effect |
 * |---|---|---|
 * | `create` | `uids`, `settings` | the caller is the owner; for a back end, the first of `uids` |
 * | `update` | `settings` | |
 * | `add` | `uids` | also approves their requests |
 * | `join` | `invite`, or none | in a group with approval and without an invitation: `request` |
 * | `leave` | | also withdraws a request, as `decline` |
 * | `remove` | `uids` | |
 * | `role` | `uids`, `role` | `owner` transfers the group; the former owner becomes an admin |
 * | `remove` of a back end | also `untilMs` | keeps even users out who never were members |
 * | `mute` | `uids`, `untilMs` | 0 ends it |
 * | `dissolve` | | |
 * | `delete` | | its event is a `dissolve` with `deletedSettings` |
 * | `delete` of a back end | also `untilMs` | if the group does not exist, retires its name |
 * | `decline` | `uids` | refuses their requests |
 * | `invite` | `invite`, `untilMs` | replaces the invitation; an empty code revokes it. No event |
 * | `request` | | only in events |
 */
const eventActions = [
  'create',
  'update',
  'add',
  'join',
  'leave',
  'remove',
  'role',
  'mute',
  'dissolve',
  'decline',
  'invite',
  'request'
] as const
export const groupActions = [...eventActions, 'delete'] as const

const changeFields = {
  uids: list(uid, groupLimits.changeUsers + 1),
  settings: settingsPatch,
  role: groupRole,
  /** A wall-clock expiry time. For `invite`, 0 means no expiry. */
  untilMs: uint()
}

/**
 * Stored logs may have a `+` after an action with settings. Append new actions after these values.
 */
const sentChange = record(
  {
    action: oneOf<string[]>([...eventActions, 'create+', 'update+', 'delete']),
    ...changeFields,
    invite: inviteCode
  },
  'groupChange'
)

/** A change that a user or a back end requests. */
export type GroupChange = ValueOf<typeof sentChange> & { action: (typeof groupActions)[number] }

export const groupChange = converted(
  sentChange,
  (change: GroupChange) => change,
  sent => ({ ...sent, action: sent.action.replace('+', '') }) as GroupChange
)

const labels = list(text(groupLimits.labelBytes), groupLimits.labels)

/** Whether a text can be a label: it has no spaces or control characters. */
export const isLabel = (text: string): boolean =>
  /^[^\s\p{Cc}\p{Cs}]+$/u.test(text) && platformBytes.encodedLength(text) <= groupLimits.labelBytes

/**
 * What a back end changes in the same step as an `update`; a `create` can have only `labels`, which
 * replace the earlier ones. Nothing changes unless `ifVersion`, if given, equals the group's
 * `version` plus its `labelChanges`.
 */
export const groupExtrasFields = {
  labels: optional(labels),
  add: list(uid, groupLimits.changeUsers),
  remove: list(uid, groupLimits.changeUsers),
  ifVersion: optional(uint())
}
export const groupExtras = record(groupExtrasFields)
export type GroupExtras = ValueOf<typeof groupExtras>

/** Default values for the fields that an action does not use. */
export const blankChange: Omit<GroupChange, 'action'> = {
  uids: [],
  settings: {},
  role: 'member',
  untilMs: 0,
  invite: ''
}

/**
 * The body of a `membership` message. Its sender made the change; the sender is empty for a back
 * end. `uids` and `settings` contain only what changed. `owner` and `title` are the values after
 * the change: the group passes to another member when its owner leaves, and has no owner after it
 * is dissolved.
 */
export const groupEvent = record(
  { action: oneOf(eventActions, 'update'), ...changeFields, owner: uid, title },
  'groupEvent'
)
export type GroupEvent = ValueOf<typeof groupEvent>

/** @param isLarge whether the group is large after the event. Encoded as a trailing byte. */
export function encodeGroupEvent(event: GroupEvent, isLarge = false): Buffer {
  const writer = new ByteWriter(256)
  groupEvent.write(writer, event)
  if (isLarge) writer.u8(1)
  return writer.finish()
}

export function isEventOfLargeGroup(body: Buffer): boolean {
  const reader = new ByteReader(body)
  reader.endSized(reader.beginSized())
  return reader.remaining > 0 && reader.u8() === 1
}

/** Decodes the body of a `membership` message. Throws BAD_PACKET. */
export function decodeGroupEvent(body: Buffer): GroupEvent {
  return groupEvent.read(new ByteReader(body))
}

/** The net change in member count caused by an event. */
export function memberCountChange(event: {
  readonly action: GroupEvent['action']
  readonly uids: readonly string[]
}): number {
  const { action, uids } = event
  if (action === 'create' || action === 'add' || action === 'join') return uids.length
  return action === 'leave' || action === 'remove' ? -uids.length : 0
}

/**
 * A connection's subscription level for a large group. `all` delivers every message. The other
 * levels are for passive devices, depending on whether they show the group.
 */
export const interest = oneOf(['all', 'shown', 'hidden'], 'all')
export type Interest = ValueOf<typeof interest>

/**
 * `sinceMs` is when the member joined. `mutedUntilMs` is a wall-clock time, which is 0 or in the
 * past unless the member is muted.
 */
export const groupMember = record(
  { uid, role: groupRole, sinceMs: uint(), mutedUntilMs: uint() },
  'groupMember'
)
export type GroupMember = ValueOf<typeof groupMember>

/** `admins` includes the owner. */
export const memberClasses = ['all', 'admins', 'bots'] as const

/** Filters members by a case-insensitive uid `prefix`, and by `uids` if that list is not empty. */
export const memberFilter = record(
  { prefix: uid, uids: list(uid, groupLimits.changeUsers), only: oneOf(memberClasses) },
  'memberFilter'
)
export type MemberFilter = ValueOf<typeof memberFilter>

export const anyMember: MemberFilter = { prefix: '', uids: [], only: 'all' }

/**
 * A group as one user sees it. `version` is the msgid of its newest event. Users who are not
 * members get only the settings without `data`, and the number of members. `requests` are only for
 * admins, `invite` only for those who may add users, and `labelled` only for back ends.
 */
export const groupInfo = record(
  {
    settings: groupSettings,
    owner: uid,
    memberCount: uint(),
    createdAtMs: uint(),
    dissolved: bool(),
    version: uint(),
    state: memberState,
    role: groupRole,
    mutedUntilMs: uint(),
    requests: list(uid, groupLimits.requests),
    invite: inviteCode,
    inviteUntilMs: uint(),
    labelled: omittable(record({ labels, labelChanges: uint() }))
  },
  'groupInfo'
)
export type GroupInfo = ValueOf<typeof groupInfo>

/**
 * A group in the conversation list. A former member gets the last title, but not the member
 * count, `joining` or `data`.
 */
export const groupSummary = record(
  {
    title,
    memberCount: uint(),
    dissolved: bool(),
    state: memberState,
    role: groupRole,
    joining: added(optional(oneOf(groupChoices.joining, 'closed')), undefined),
    data: omittable(groupData)
  },
  'groupSummary'
)
export type GroupSummary = ValueOf<typeof groupSummary>

/** An inclusive range of msgids. */
export const msgidRange = record({ from: uint(), to: uint() }, 'msgidRange')
export type MsgidRange = ValueOf<typeof msgidRange>
