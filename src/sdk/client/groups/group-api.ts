import type { GroupData, GroupSettings } from '@ringset/protocol'
import type { CallOptions, Patch } from '../message-api.ts'

/** A group has exactly one owner. */
export type GroupRole = 'member' | 'admin' | 'owner'

/** The relation of a user to a group. `requested`: a request to join waits for approval. */
export type MemberState = 'none' | 'member' | 'left' | 'removed' | 'requested'

export type { GroupData, GroupSettings }

/** A group as one user sees it. Users who are not members get only settings and `memberCount`. */
export interface GroupInfo extends GroupSettings {
  readonly name: string
  readonly owner: string
  readonly memberCount: number
  /** Milliseconds since 1970, like the other times. */
  readonly createdAtMs: number
  readonly dissolved: boolean
  /** The msgid of the group's newest event. */
  readonly version: number
  /** The state, role and mute of this user. */
  readonly state: MemberState
  readonly role: GroupRole
  readonly mutedUntilMs: number
  /** The users awaiting approval. Visible only to admins. */
  readonly requests: readonly string[]
  /** The current invitation. Visible only to members who may add users. */
  readonly invitation: Invitation | undefined
}

/** A group invitation. Any user who knows the code can join the group. */
export interface Invitation {
  readonly code: string
  /** Undefined if it does not expire. */
  readonly expiresAtMs: number | undefined
}

/** A group in the conversation list. A former member gets the last title, and no count. */
export type GroupSummary = Pick<
  GroupInfo,
  'name' | 'title' | 'memberCount' | 'dissolved' | 'state' | 'role'
> & {
  /** The `joining` setting of the group; undefined for a former member. */
  readonly joining?: GroupInfo['joining'] | undefined
  /** The data that a back end has set; undefined for a former member. */
  readonly data?: GroupData | undefined
}

export interface GroupMember {
  readonly uid: string
  readonly role: GroupRole
  /** When the member joined, in ms since 1970. */
  readonly sinceMs: number
  /** When the member's mute expires. It is 0 or in the past if the member is not muted. */
  readonly mutedUntilMs: number
}

/** Selects members of a group. A member must meet all conditions. */
export interface MemberQuery extends CallOptions {
  /** A case-insensitive uid prefix. */
  readonly prefix?: string | undefined
  /** Restricts the result to these users; at most 200. */
  readonly uids?: readonly string[] | undefined
  /** `admins` includes the owner. */
  readonly only?: 'admins' | 'bots' | undefined
}

/** Some members of a group. A page may be short or empty even if more pages follow. */
export interface MemberPage {
  readonly members: readonly GroupMember[]
  /** Pass this as `after` to get the next page. Undefined on the last page. */
  readonly next: number | undefined
}

/** A group change. It has a msgid, so all members see the same order. */
export interface GroupEvent {
  readonly session: string
  readonly group: string
  readonly msgid: number
  /** The user who made the change; empty for a back end. */
  readonly from: string
  readonly atMs: number
  /** `request`: a user asks to join. `decline`: a request was refused or withdrawn. */
  readonly action:
    | 'create'
    | 'update'
    | 'add'
    | 'join'
    | 'leave'
    | 'remove'
    | 'role'
    | 'mute'
    | 'dissolve'
    | 'request'
    | 'decline'
  /** The users whose membership, role or mute has changed. */
  readonly uids: readonly string[]
  /** The settings that have changed. */
  readonly settings: Patch<GroupSettings>
  /** For `role`: the new role. */
  readonly role: GroupRole
  /** For `mute`: when it expires; 0 if the users may write again. */
  readonly untilMs: number
  /** The owner and the title after the change. */
  readonly owner: string
  readonly title: string
  /** For `dissolve`: true if the group was deleted, with all its messages. */
  readonly isDeleted?: true
}

/** The result of a change. `changed` is false if the group was already in that state. */
export interface GroupResult {
  /** The event's msgid, or the group's newest msgid if nothing changed. */
  readonly msgid: number
  readonly changed: boolean
}

/** Call options with an optional invitation code. */
export interface InvitedOptions extends CallOptions {
  readonly invitation?: string | undefined
}

/**
 * The operations on one group, which need not exist yet. Each can be retried safely. A change to
 * more than 200 users is applied in several steps, so an error can leave it partially applied.
 * Besides the codes that they list, calls reject with GROUP_NOT_FOUND, GROUP_DISSOLVED and
 * NOT_MEMBER.
 * @example
 * ```ts
 * const club = client.group('club')
 * await club.create({ title: 'Chess club', members: ['bob'] })
 * await club.setRole(['bob'], 'admin')
 * ```
 */
export interface Group {
  /** The group name, unique in the cluster; 1 to 64 bytes. It never changes, unlike the title. */
  readonly name: string
  readonly session: string

  /**
   * Creates the group. The caller becomes the owner or, if the caller is a back end, the first of
   * `members` does.
   * @throws GROUP_EXISTS, TOO_MANY_NEW_GROUPS, USER_UNKNOWN, MESSAGE_REFUSED. A back end gets
   * GROUP_NAME_TAKEN instead of GROUP_EXISTS if a user has created the group.
   */
  create(
    group?: Patch<GroupSettings> & { readonly members?: readonly string[] | undefined },
    options?: CallOptions
  ): Promise<GroupResult>
  /**
   * Returns the group's details. With an invitation, a user who is not a member can see a closed
   * group.
   * @throws INVITE_INVALID, MEMBER_REMOVED
   */
  info(options?: InvitedOptions): Promise<GroupInfo>
  /**
   * Lists the owner, the admins and then the other members, each sorted by uid. By default it
   * returns all matches. With `limit` it returns that many, but not necessarily the first in this
   * order.
   * @example
   * ```ts
   * const suggestions = await client.group('club').members({ prefix: 'bo', limit: 10 })
   * ```
   */
  members(query?: MemberQuery & { readonly limit?: number | undefined }): Promise<GroupMember[]>
  /**
   * Returns a page of members, in no particular order. The page ends soon after `enough` members,
   * or after 500. A user who stays a member throughout the listing appears on exactly one page.
   */
  memberPage(query?: MemberQuery & Patch<{ after: number; enough: number }>): Promise<MemberPage>
  /**
   * Changes the given settings.
   * @throws NOT_ADMIN, MESSAGE_REFUSED
   */
  update(settings: Patch<GroupSettings>, options?: CallOptions): Promise<GroupResult>
  /**
   * Adds members, which also approves their join requests.
   * @throws NOT_ADMIN, GROUP_FULL, USER_UNKNOWN
   */
  add(uids: readonly string[], options?: CallOptions): Promise<GroupResult>
  /**
   * Removes members. Only the owner can remove an admin.
   * @throws NOT_ADMIN, NOT_OWNER, TARGET_IS_OWNER
   */
  remove(uids: readonly string[], options?: CallOptions): Promise<GroupResult>
  /**
   * Joins the group. Resolves with `requested` if an admin must approve.
   * @throws GROUP_CLOSED, GROUP_FULL, INVITE_INVALID, MEMBER_REMOVED, REQUEST_TOO_SOON,
   *   TOO_MANY_JOINS
   */
  join(options?: InvitedOptions): Promise<'member' | 'requested'>
  /**
   * Leaves the group or withdraws a join request. If the owner leaves, ownership passes to another
   * member.
   */
  leave(options?: CallOptions): Promise<GroupResult>
  /**
   * Who would own the group if the user left it now. Empty if it would be dissolved. Undefined if
   * the user is not a member, or the cluster runs release 5.0.0.
   */
  successor(options?: CallOptions): Promise<string | undefined>
  /**
   * Declines these users' join requests.
   * @throws NOT_ADMIN
   */
  decline(uids: readonly string[], options?: CallOptions): Promise<GroupResult>
  /**
   * Makes members admins, or ordinary members again.
   * @throws NOT_OWNER, TARGET_NOT_MEMBER, TARGET_IS_OWNER
   */
  setRole(
    uids: readonly string[],
    role: 'member' | 'admin',
    options?: CallOptions
  ): Promise<GroupResult>
  /**
   * Makes a member the owner. The former owner becomes an admin.
   * @throws NOT_OWNER, TARGET_NOT_MEMBER, FORBIDDEN for a bot
   */
  setOwner(uid: string, options?: CallOptions): Promise<GroupResult>
  /**
   * Mutes the members until `untilMs` (since 1970; default: until `unmute`). To mute all but the
   * admins, set `posting`.
   * @throws NOT_ADMIN, NOT_OWNER, TARGET_NOT_MEMBER, TARGET_IS_OWNER
   */
  mute(
    uids: readonly string[],
    options?: CallOptions & { readonly untilMs?: number | undefined }
  ): Promise<GroupResult>
  /**
   * Lets muted members write again.
   * @throws NOT_ADMIN, NOT_OWNER
   */
  unmute(uids: readonly string[], options?: CallOptions): Promise<GroupResult>
  /**
   * Creates an invitation with a random code. The previous one becomes invalid.
   * @throws NOT_ADMIN
   */
  invite(options?: CallOptions & { readonly expiresAtMs?: number | undefined }): Promise<Invitation>
  /**
   * Revokes the current invitation.
   * @throws NOT_ADMIN
   */
  revokeInvitation(options?: CallOptions): Promise<GroupResult>
  /**
   * Dissolves the group for all members. They can still read their history.
   * @throws NOT_OWNER
   */
  dissolve(options?: CallOptions): Promise<GroupResult>
  /**
   * Deletes the group with all its messages and files, for all members. This cannot be undone, and
   * the name is never reused. A user must own the group, and needs the action `delete`, which
   * `permissions` does not allow by default.
   * @throws NOT_OWNER, FORBIDDEN
   */
  delete(options?: CallOptions): Promise<GroupResult>
  /** Returns which members have read a message. Available in groups of up to 100 members. */
  readBy(
    msgid: number,
    options?: CallOptions
  ): Promise<{ readonly read: readonly string[]; readonly unread: readonly string[] }>
  /**
   * Returns how far each member has read, in groups of up to 100 members. The members of a set that
   * is down are missing.
   */
  receipts(options?: CallOptions): Promise<readonly Receipt[]>
}

/** A member has read a group's messages up to `msgid`, which is 0 before the first. */
export interface Receipt {
  readonly uid: string
  readonly msgid: number
}
